import Bytes
import Sampling
import Testing

@testable import EventFiles

/// One oversized or broken event, anywhere in any layout, loses no other event.
struct RecoveryTests {
    /// How the events of a JSON file are written.
    struct Layout: CustomTestStringConvertible {
        let testDescription: String
        let open: String
        let between: String
        let close: String
        /// The white space before a member, before an object in notes, and before the last brace.
        var breaks = (member: "", note: "", last: "")

        init(_ name: String, _ open: String, _ between: String, _ close: String) {
            (testDescription, self.open, self.between, self.close) = (name, open, between, close)
        }

        func indented(_ member: String, _ note: String, _ last: String) -> Layout {
            var layout = self
            layout.breaks = (member, note, last)
            return layout
        }

        func event(_ id: Int, text: String = "a}, {\\\"b\\\":[", notes: String? = nil) -> String {
            let notes = notes ?? "{\"k\":1},\(breaks.note){\"k\":\"]\"}"
            let members = [
                "\"unique_id\":\"e\(id)\"", "\"text\":\"\(text)\"",
                "\"notes\":[\(breaks.note)\(notes)]",
            ]
            return "{" + members.map { breaks.member + $0 }.joined(separator: ",")
                + breaks.last + "}"
        }
    }

    /// The most common layouts come first, because a small sample takes only those.
    private static let layouts = [
        Layout("lines", "", "\n", "\n"), Layout("one line", "[", ",", "]"),
        Layout("indented", "[\n  ", ",\n  ", "\n]").indented("\n    ", "\n      ", "\n  "),
        Layout("CRLF", "", "\r\n", ""), Layout("CR", "", ",\r", "\r"),
        Layout("one line with spaces", "[ ", ", ", " ]\n"),
        Layout("no separators", "", "", ""), Layout("array of lines", "[\n  ", ",\n  ", "\n]"),
        Layout("leading commas", "[ ", "\n, ", "\n]"),
        Layout("shared lines", "[", ", ", "]").indented("\n\t", "\n\t\t", "\n"),
        Layout("not indented", "[\n", ",\n", "\n]").indented("\n", "\n", "\n"),
    ]

    /// Reads a file whose event number `position` is `bad`, and expects the other five.
    private func check(_ layout: Layout, bad: String, at position: Int, steps: [Int]) throws {
        let events = (0..<6).map { $0 == position ? bad : layout.event($0) }
        let bytes = Array(
            (layout.open + events.joined(separator: layout.between) + layout.close).utf8)
        let others = try (0..<6).filter { $0 != position }
            .map { try ReadFile(layout.event($0)).events[0].content }
        for step in steps {
            let found = try ReadFile(bytes, step: step).events.map(\.content)
            let comment: Comment =
                "\(bad.prefix(200).debugDescription) at \(position), step \(step)"
            #expect(found.compactMap(others.firstIndex) == Array(0..<5), comment)
            #expect(found.contains { if case .fault = $0 { true } else { false } }, comment)
            if bad.utf8.count > EventFile.eventBytes { #expect(found.count == 6, comment) }
        }
    }

    @Test(arguments: layouts.prefix(sampleSize(layouts.count)))
    func `an oversized event loses no other`(_ layout: Layout) throws {
        var random = RandomSource(
            seed: UInt64(layout.testDescription.utf8.reduce(0) { $0 + Int($1) }))
        let length = EventFile.eventBytes + 1 + random.below(400_000)
        // Notes that look like events stay notes.
        let note = "{\"unique_id\":\"\(String(repeating: "n", count: 1_000))\"}"
        let notes = Array(repeating: note, count: length / 1_000)
            .joined(separator: "," + layout.breaks.note)
        let text = String(repeating: "x", count: length)
        for bad in [layout.event(9, text: text), layout.event(9, notes: notes)] {
            try check(
                layout, bad: bad, at: random.below(6), steps: [200_000 + random.below(99_999)])
        }
    }

    @Test(arguments: layouts) func `a broken event loses no other`(_ layout: Layout) throws {
        var random = RandomSource(seed: 3)
        for _ in 0..<sampleSize(150) {
            var bytes = Array(layout.event(9, text: "plain").utf8)
            let syntax = bytes.indices.filter { "{}[]\":,".utf8.contains(bytes[$0]) }
            let offset = syntax[random.below(syntax.count)]
            if random.below(2) == 0 {
                bytes.remove(at: offset)
            } else {
                bytes.insert(Array("{}]\"\\x".utf8)[random.below(6)], at: max(offset, 1))
            }
            let bad = String(decoding: bytes, as: UTF8.self)
            // Some changes leave it well-formed.
            guard try ReadFile("{}\n" + bad).lines.contains(where: { $0.contains(" ! ") }) else {
                continue
            }
            try check(
                layout, bad: bad, at: 1 + random.below(5), steps: [1 + random.below(9), .max])
        }
    }

    @Test func `values that are no events lose none on their line`() throws {
        #expect(
            try ReadFile("[{\"a\":1},null,{\"a\":2},7]").lines.map { $0.prefix(9) }
                == ["1 {\"a\":1}", "1 ! expec", "1 {\"a\":2}", "1 ! expec"])
        #expect(try ReadFile("{}\n// {\"a\":1},{\"a\":2}\r{}\n").events.count == 2)
    }

    @Test func `events that cannot be told from a broken one are mentioned`() throws {
        let lines = try ReadFile("[{\"unique_id\":1,\"notes\":[1,{\"unique_id\":2}]").lines
        #expect(lines.count == 1 && lines[0].hasSuffix("were not read, and may hold more events"))
    }

    @Test func `columns are counted across pieces of one line`() throws {
        let bytes = Array(("[" + String(repeating: "{\"é\":x},", count: 1_000) + "\n]").utf8)
        let expected = (0..<1_000).map { "1 ! invalid JSON at “x” (column \(7 + 8 * $0))" }
        for step in [13, .max] { #expect(try ReadFile(bytes, step: step).lines == expected) }
    }

    @Test func `an event does not wait for endless white space`() throws {
        let bytes = Array(("{}\n{}" + String(repeating: " ", count: 5_000)).utf8)
        #expect(try ReadFile(bytes, step: 1_000, isPipe: true).lines == ["1 {}", "2 {}"])
    }

    // MARK: Tables

    private static let names = ["unique_id", "script_name", "host_name", "file_name", "start_time"]

    private func ids(_ file: ReadFile) -> [String] {
        file.lines.map { $0.contains(" ! ") ? "!" : String($0.split(separator: "\"")[3]) }
    }

    @Test(arguments: [",", ";", "\t"].prefix(sampleSize(3)))
    func `the lines of an oversized cell are no rows`(_ separator: String) throws {
        var random = RandomSource(seed: UInt64(separator.utf8.first ?? 0))
        func row(_ id: String, _ last: String = "t") -> String {
            [id, "s", "h", "f", last].joined(separator: separator)
        }
        let end = ["\n", "\r\n"][random.below(2)]
        let inner = row("inner", "\"\"" + String(repeating: "t", count: 1_000)) + end
        let cell = "\"" + String(repeating: inner, count: 1_100 + random.below(1_500)) + "\""
        // Alone, and with a second defect after it.
        for last in [cell, cell + separator + "surplus"] {
            var rows = ["a", "b", "c"].map { row($0) }
            var expected = ["a", "b", "c"]
            let position = random.below(4)
            rows.insert(row("long", last), at: position)
            expected.insert("!", at: position)
            let text = ([Self.names.joined(separator: separator)] + rows).joined(separator: end)
            #expect(ids(try ReadFile(Array(text.utf8), step: 262_144)) == expected)
        }
    }

    @Test func `a stray quote loses one row, however much follows`() throws {
        let row = "r,s,h,f,\(String(repeating: "t", count: 1_000))\n"
        for last in ["", "r,\"s\",h,f,t\n"] {
            let text =
                Self.names.joined(separator: ",") + "\nx,\"s,h,f,t\n"
                + String(repeating: row, count: 1_500) + last
            let found = ids(try ReadFile(Array(text.utf8), step: 262_144))
            #expect(found == ["!"] + Array(repeating: "r", count: last.isEmpty ? 1_500 : 1_501))
        }
    }

    @Test func `each row may end in its own way`() throws {
        var random = RandomSource(seed: 4)
        for round in 0..<sampleSize(200) {
            let quote = ["", "\""][random.below(2)]
            let expected = (0..<1 + random.below(6)).map { "r\($0)" }
            let text = ([Self.names] + expected.map { [$0, "s", "h", "f", "t"] }).map { cells in
                cells.map { quote + $0 + quote }.joined(separator: ",")
                    + ["\n", "\r\n", "\r"][random.below(3)]
            }.joined()
            #expect(ids(try ReadFile(text)) == expected, "round \(round): \(text.debugDescription)")
        }
    }
}
