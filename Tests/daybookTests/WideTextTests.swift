import Testing

@testable import CommandLine

@Suite struct WideTextTests {
    @Test func `columns line up after wide characters`() {
        var table = Table([("NAME", .left), ("RUNS", .right)])
        table.append(["夜間取込", "1"])
        table.append(["Müller", "22"])
        #expect(table.text(width: .max) == "NAME      RUNS\n夜間取込     1\nMüller      22\n")
        #expect(Table.shorten("夜間取込", to: 6) == "夜間…")
    }
}
