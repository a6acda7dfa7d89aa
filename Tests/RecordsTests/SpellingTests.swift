import Records
import Testing

@Suite struct SpellingTests {
    @Test(arguments: [
        ("kitten", "sitting", 3), ("", "abc", 3), ("jsno", "json", 1), ("same", "same", 0),
    ])
    func `distance counts edits and swaps`(left: String, right: String, count: Int) {
        #expect(Spelling.distance(Array(left), Array(right)) == count)
    }

    @Test func `the nearest word may be a third longer or shorter`() {
        #expect(Spelling.nearest(to: "export", among: ["ex", "expo"]) == "expo")
        #expect(Spelling.nearest(to: "export", among: ["exporters", "exporter"]) == "exporter")
        #expect(Spelling.nearest(to: String(repeating: "9", count: 70_000), among: ["9"]) == nil)
    }
}
