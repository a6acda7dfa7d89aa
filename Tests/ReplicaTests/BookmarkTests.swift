import Bytes
import Columns
import Ledger
import PeerWire
import Reading
import Records
import RevisionTables
import SegmentLog
import Testing

@testable import Replica
@testable import Simulation

/// Notes which entries are read.
private final class CountingSource: EntrySource {
    let source: ArchiveSource<SimulatedDisk>
    var reads: [LogIndex] = []
    var isFailing: Bool = false

    init(_ source: ArchiveSource<SimulatedDisk>) { self.source = source }

    var columns: ColumnStore? { nil }

    func entry(at place: Place) throws(ReadFailure) -> Entry {
        reads.append(place.header.index)
        guard !isFailing else {
            throw .disk(DiskError(operation: "read", file: place.file, code: 5))
        }
        return try source.entry(at: place)
    }

    func places(of place: Int, in manifest: Manifest) throws(ReadFailure) -> SegmentCatalogue {
        try source.places(of: place, in: manifest)
    }

    func summary(of place: Int, in manifest: Manifest) throws(ReadFailure) -> SegmentSummary? {
        try source.summary(of: place, in: manifest)
    }

    var stubs: StubCache { source.stubs }

    func horizon(of manifest: Manifest) -> ExpiryHorizon? { source.horizon(of: manifest) }

    func digests(of place: Int, in manifest: Manifest) throws(ReadFailure) -> ChunkDigests {
        try source.digests(of: place, in: manifest)
    }

    func contents(of file: String, range: Range<Int>?) throws(ReadFailure) -> [UInt8]? {
        try source.contents(of: file, range: range)
    }

    func byteCount(of file: String) throws(ReadFailure) -> Int? { try source.byteCount(of: file) }

    func isFollowed(
        _ key: RevisionKey, _ sequence: Sequence, before end: Sequence, _ tables: IndexTables
    ) throws(IndexFailure) -> Bool {
        try source.isFollowed(key, sequence, before: end, tables)
    }
}

/// A node with archived entries, whose slices are read with bookmarks and compared with those without.
private struct BookmarkedNode {
    var node: ScriptedNode
    let source: CountingSource
    let bookmarks: Bookmarks = .init()

    /// Events are called `e0`, `e1` and so on.
    init(entries: Int, of count: Int, segmentBytes: Int) throws {
        var node = try ScriptedNode(members: 1, segmentBytes: segmentBytes)
        try node.lead()
        for entry in 0..<entries {
            let numbers: Range<Int> = (entry * count)..<((entry + 1) * count)
            let events: [ScriptedNode.Event] = numbers.map {
                ScriptedNode.Event(id: "e\($0)", note: $0)
            }
            try node.submit(UInt64(entry + 1), events)
            node.turn()
            try node.write()
        }
        self.node = node
        source = CountingSource(node.source)
    }

    var archiveEnd: Sequence { node.replica.catalogue.archive.nextSequence }

    @discardableResult
    mutating func read(from: Sequence, byteLimit: Int) throws -> Slice {
        let request = SliceRequest(
            from: from, until: nil, form: .rows, byteLimit: UInt32(byteLimit),
            filter: EventFilter())
        node.query(1, .slice(request))
        node.turn()
        let planned: ReadJob? = node.reads.popLast()
        let job: ReadJob = try #require(planned)
        func frame(_ ending: ReadJob.Ending) -> [UInt8] {
            if case .answered(let pieces) = ending { pieces.reduce([], +) } else { [] }
        }
        let plain: ArchiveSource<SimulatedDisk> = node.source
        let bytes = frame(job.run(source, bookmarks: bookmarks, leaf: &node.leaf))
        let expected = frame(job.run(plain, leaf: &node.leaf))
        try #require(!bytes.isEmpty && bytes == expected)
        var rows: Range<Int> = 0..<0
        let head = try RowsHead(
            Frame.headerByteCount..<bytes.count, bytes.span, rows: &rows)
        return try Slice(head: head, rows, bytes.span)
    }
}

@Suite struct BookmarkTests {
    @Test func `a replay in small slices reads each entry once`() throws {
        var node = try BookmarkedNode(entries: 20, of: 10, segmentBytes: 8_192)
        try #require(node.archiveEnd >= Sequence(50))
        var next: Sequence = .zero
        var sliceCount: Int = 0
        while next < node.archiveEnd {
            next = try node.read(from: next, byteLimit: 1_000).head.next
            node.bookmarks.readAhead(node.source)
            sliceCount += 1
        }
        let reads: [LogIndex] = node.source.reads
        #expect(reads.count >= 5 && sliceCount > 2 * reads.count)
        #expect(Set(reads).count == reads.count)
    }

    @Test func `an event that is erased between two slices is hidden in the kept entry`() throws {
        var node = try BookmarkedNode(entries: 20, of: 10, segmentBytes: 8_192)
        let next: Sequence = try node.read(from: .zero, byteLimit: 1).head.next
        try #require(node.bookmarks.heldBytes > 0)
        node.node.command(1, .erase(uniqueID: Array("e5".utf8), reason: "asked for"))
        node.node.turn()
        try node.node.write()
        let rows: [UInt8] = try node.read(from: next, byteLimit: 10_000).rows
        let text = String(decoding: rows, as: UTF8.self)
        #expect(text.contains("\"erased\":true") && text.contains("\"e6\""))
        #expect(!text.contains("\"e5\""))
    }

    @Test func `abandoned replays leave only a few entries`() throws {
        var node = try BookmarkedNode(entries: 20, of: 10, segmentBytes: 8_192)
        try node.read(from: .zero, byteLimit: 1)
        let entryBytes: Int = node.bookmarks.heldBytes
        try #require(entryBytes > 0)
        for _ in 0..<(3 * Bookmarks.limit) { try node.read(from: .zero, byteLimit: 1) }
        #expect(node.bookmarks.heldBytes == Bookmarks.limit * entryBytes)
        node.bookmarks.removeAll()
        #expect(node.bookmarks.heldBytes == 0)
    }

    @Test(arguments: [false, true])
    func `a large slice is read ahead, and a failure there changes no response`(
        isFailing: Bool
    ) throws {
        var node = try BookmarkedNode(entries: 60, of: 100, segmentBytes: 512 << 10)
        try #require(node.archiveEnd > .zero)
        let limit: Int = Bookmarks.largeSliceBytes
        let next: Sequence = try node.read(from: .zero, byteLimit: limit).head.next
        node.source.isFailing = isFailing
        node.bookmarks.readAhead(node.source)
        #expect(node.bookmarks.heldBytes < 2 * limit)
        node.source.isFailing = false
        node.source.reads = []
        try node.read(from: next, byteLimit: limit)
        #expect(node.source.reads.isEmpty == !isFailing)
    }
}
