import Bytes
import Ledger
import PeerWire
import Records
import SegmentLog
import Simulation
import Testing

@testable import Columns
@testable import Reading
@testable import Replica

/// Two readers take turns in the middle of their slices.
struct SharedColumnsTests {
    private var node: ColumnNode
    private let first: ColumnStore
    private let second: ColumnStore

    init() throws {
        var node = try ColumnNode(seed: 1)
        try node.post((0..<6).map { "id \($0)" })
        while node.files.count < 2 { try node.post(entries: 1, ids: 0..<6) }
        let shared = SharedColumns(ColumnSettings())
        first = ColumnStore(disk: node.node.disk, sharing: shared)
        second = ColumnStore(disk: node.node.disk, sharing: shared)
        self.node = node
    }

    private mutating func currentView() throws -> ColumnView {
        node.node.query(1, .slice(node.count))
        node.node.turn()
        let view = node.node.reads.popLast()?.columns?.view
        return try #require(view)
    }

    /// Counts the newest revisions in one slice.
    private func count(_ view: ColumnView, by store: ColumnStore) throws -> Int {
        var rest = Sequence.zero..<view.nextSequence
        try #require(store.begin(view, counting: rest))
        let links = try #require(store.supersession(from: .zero, before: rest.upperBound, view))
        var count = 0
        while !rest.isEmpty {
            let part = try #require(store.part(of: rest, isFalling: false, view, mayEncode: true))
            rest = rest.after(part.sequences, isFalling: false)
            guard let block = part.block else { continue }
            let events = try block.rows(with: .event).intersection(block.rowSet(of: part.sequences))
            count += try events.subtracting(links.superseded(in: block)).count
        }
        return count
    }

    @Test mutating func `a reader with a shorter tail uses another's columns and links`() throws {
        let earlier = try currentView()
        try node.post(["id 1", "new"])
        #expect(try count(currentView(), by: first) == 7)
        #expect(try count(earlier, by: second) == 6)
        #expect(second.statistics.encodedEntries == 0 && second.statistics.loadedSections <= 1)
    }

    @Test mutating func `a slice ends when another reader gives up the blocks of its links`() throws
    {
        let view = try currentView()
        let all = Sequence.zero..<view.nextSequence
        #expect(try count(view, by: first) == 6)
        second.noteDamage(in: all, view)
        #expect(first.part(of: all, isFalling: false, view, mayEncode: true) == nil)
        #expect(try count(view, by: first) == 6)
    }

    @Test mutating func `a slice under way brings no erased content back`() throws {
        try node.post(["secret"])
        let view = try currentView()
        let all = Sequence.zero..<view.nextSequence
        try #require(first.begin(view, counting: all))
        let block = try #require(first.part(of: all, isFalling: true, view, mayEncode: true)?.block)
        try node.run(.erase(uniqueID: Array("secret".utf8), reason: "asked for"))
        second.follow(node.archive)
        _ = try block.rows(with: .event)
        #expect(first.part(of: all, isFalling: true, view, mayEncode: true) == nil)
        #expect(second.heldBytes == 0)
    }
}
