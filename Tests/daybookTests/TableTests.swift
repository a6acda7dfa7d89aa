import Testing

@testable import CommandLine

struct TableTests {
    @Test func `columns without room follow below, and no line is too long`() {
        var table = Table([("ID", .right), ("ADDRESS", .left), ("ROLE", .left)])
        table.append(["1", "db1:7401", "follower"])
        #expect(table.text(width: 22) == "ID  ADDRESS   ROLE\n 1  db1:7401  follower\n")
        #expect(table.text(width: 21) == "ID  ADDRESS\n 1  db1:7401\n\nID  ROLE\n 1  follower\n")
        table.append([50, 60, 70].map { String(repeating: "x", count: $0) })
        for width in 0...200 {
            let lines = table.text(width: width).split(separator: "\n")
            #expect(lines.allSatisfy { $0.count <= max(width, 5) }, "\(width)")
        }
    }

    @Test func `a table in parts has its titles once, and its columns only widen`() {
        var table = Table([("ID", .right), ("HOST", .left), ("ROLE", .left)])
        table.append(["1", "zürich\t", "leader"])
        #expect(table.drain() == "ID  HOST     ROLE\n 1  zürich\u{FFFD}  leader\n")
        table.append(["100", "a", ""])
        table.append(["2", "b", "\u{7F}"])
        #expect(table.drain() == "100  a\n  2  b        \u{FFFD}\n")
        #expect(table.drain() == "")
    }
}
