import Bytes
import Ledger
import PeerWire
import Reading
import Records
import SegmentLog
import Testing

@testable import Replica
@testable import Simulation

/// A node with compressed and uncompressed archived segments. Events are called `e0`, `e1` and so on.
private struct ArchivedNode {
    var node: ScriptedNode

    init() throws {
        var founded = try ScriptedNode(members: 1, segmentBytes: 6_000)
        try founded.lead()
        for entry in 0..<36 {
            let events: [ScriptedNode.Event] = (5 * entry..<5 * entry + 5).map {
                ScriptedNode.Event(id: "e\($0)", note: $0)
            }
            try founded.submit(UInt64(entry + 1), events)
            founded.turn()
            try founded.write()
        }
        var settings: ReplicaSettings = founded.settings
        settings.uncompressedSegments = 1
        node = try ScriptedNode(on: founded.disk, settings: settings)
        try node.lead()
        node.turn()
        try node.write()
        let isCompressed: [Bool] = segments.map {
            node.disk.files.contents(of: $0.file)?.count != $0.byteCount
        }
        try #require(isCompressed.first == true && isCompressed.last == false)
    }

    var segments: [SegmentDescriptor] { node.replica.catalogue.archive.segments }
    var end: UInt64 { node.replica.catalogue.archive.nextSequence.value }

    static func request(_ range: Range<UInt64>) -> SliceRequest {
        var request = SliceRequest(
            from: Sequence(range.lowerBound), until: Sequence(range.upperBound), form: .rows,
            byteLimit: 1 << 20, filter: EventFilter())
        request.takesStored = true
        return request
    }

    mutating func run(_ request: SliceRequest) throws -> ReadJob.Ending {
        node.query(1, .slice(request))
        node.turn()
        let job: ReadJob? = node.reads.popLast()
        let source: ArchiveSource<SimulatedDisk> = node.source
        return try #require(job).run(source, leaf: &node.leaf)
    }

    mutating func payload(_ request: SliceRequest, _ kind: FrameKind) throws -> [UInt8] {
        var frames = FrameBuffer()
        frames.payloadLimit = Frame.payloadBytes
        if case .answered(let pieces) = try run(request) { frames.bytes = pieces.reduce([], +) }
        let next = try frames.next()
        let frame = try #require(next)
        try #require(frame.kind == kind)
        return Array(frames.bytes[frame.payload])
    }

    mutating func stored(_ request: SliceRequest) throws -> StoredSlice {
        let bytes: [UInt8] = try payload(request, .storedRows)
        return try StoredSlice(bytes.indices, bytes.span)
    }

    mutating func render(_ slice: StoredSlice, for request: SliceRequest) -> Slice? {
        slice.rendered(for: request, leaf: &node.leaf)
    }

    /// The node's own rows. A condition that always holds keeps it out of `UnfilteredRows`.
    mutating func rows(_ original: SliceRequest) throws -> Slice {
        var request: SliceRequest = original
        request.filter.recordedSince = Timestamp(microseconds: 1)
        let bytes: [UInt8] = try payload(request, .rows)
        var rows: Range<Int> = 0..<0
        let head = try RowsHead(bytes.indices, bytes.span, rows: &rows)
        return try Slice(head: head, rows, bytes.span)
    }
}

@Suite struct StoredSliceTests {
    @Test func `rows from stored entries equal the node's, with leaf hashes and erasures`() throws {
        var log = try ArchivedNode()
        let end: UInt64 = log.end
        log.node.command(1, .erase(uniqueID: Array("e17".utf8), reason: "asked for"))
        log.node.turn()
        try log.node.write()
        var random = RandomSource(seed: 5)
        for round in 0..<24 {
            let from: Int = round == 0 ? 0 : random.below(Int(end))
            let count: Int = round == 0 ? Int(end) : 1 + random.below(Int(end) - from)
            var request: SliceRequest = ArchivedNode.request(UInt64(from)..<UInt64(from + count))
            if round % 2 == 1 { request.fields = try RowFields(list: "posted") }
            if round % 4 == 3 { request.filter.resources = .all }
            if round % 3 == 2 { request.byteLimit = 2_000 }
            let stored: StoredSlice = try log.stored(request)
            let rendered: Slice? = log.render(stored, for: request)
            let slice: Slice = try #require(rendered)
            try #require(slice.head.next > request.from)
            request.until = slice.head.next
            #expect(try log.rows(request) == slice, "round \(round)")
            guard round == 0 else { continue }
            let text = String(decoding: slice.rows, as: UTF8.self)
            #expect(text.contains("\"erased\":true") && text.contains("leaf_hash"))
            #expect(!text.contains("\"e17\"") && slice.matchCount == end)
        }
    }

    @Test func `a hidden event is rendered as erased`() throws {
        var log = try ArchivedNode()
        log.node.command(1, .erase(uniqueID: Array("e3".utf8), reason: "asked for"))
        log.node.turn()
        // One round applies the erasure, and leaves its content in the segment.
        _ = try log.node.round()
        let request: SliceRequest = ArchivedNode.request(0..<10)
        let stored: StoredSlice = try log.stored(request)
        #expect(stored.hidden == [Sequence(3)])
        let text = String(decoding: log.render(stored, for: request)?.rows ?? [], as: UTF8.self)
        #expect(text.contains("{\"erased\":true,\"sequence\":3,") && !text.contains("\"e3\""))
    }

    @Test func `stored entries give no rows outside the reader's reach`() throws {
        var log = try ArchivedNode()
        var request: SliceRequest = ArchivedNode.request(0..<log.end)
        request.filter.reach = EventReach(
            auditEvents: .own, administration: .own, application: Array("other".utf8), number: 9)
        let stored: StoredSlice = try log.stored(request)
        let slice: Slice? = log.render(stored, for: request)
        #expect(slice?.rows == [] && slice?.head.next == Sequence(log.end))
    }

    @Test func `the node renders administrative events for a reader of only its own`() throws {
        var log = try ArchivedNode()
        var request: SliceRequest = ArchivedNode.request(0..<log.end)
        request.filter.resources = .all
        request.filter.reach = EventReach(
            auditEvents: .own, administration: .own, application: Array("other".utf8), number: 9)
        #expect(try !log.payload(request, .rows).isEmpty)
    }

    @Test(arguments: [true, false])
    func `a flipped bit never changes a row`(isCompressed: Bool) throws {
        var log = try ArchivedNode()
        let from: UInt64 = isCompressed ? 1 : log.end - 2
        let request: SliceRequest = ArchivedNode.request(from..<from + 1)
        let stored: StoredSlice = try log.stored(request)
        let expected: Slice = try log.rows(request)
        // The checksum of the frame, and the term in the entry's place.
        let checked: [Int] = isCompressed ? [32, 52] : [40]
        for offset in stored.entries.indices where offset < 100 || offset % 7 == 0 {
            var flipped: StoredSlice = stored
            flipped.entries[offset] ^= 1 << UInt8(offset % 8)
            let slice: Slice? = log.render(flipped, for: request)
            #expect(
                slice == nil || slice == expected && !checked.contains(offset), "byte \(offset)")
        }
    }

    @Test func `entries that leave out a sequence give no slice`() throws {
        var log = try ArchivedNode()
        var stored: StoredSlice = try log.stored(ArchivedNode.request(5..<10))
        let early: Slice? = log.render(stored, for: ArchivedNode.request(4..<10))
        stored.head.next = Sequence(11)
        let late: Slice? = log.render(stored, for: ArchivedNode.request(5..<11))
        #expect(early == nil && late == nil)
    }

    @Test func `the announced starts are those of entries`() throws {
        var log = try ArchivedNode()
        let starts: [Sequence] = try log.stored(ArchivedNode.request(0..<3)).entryStarts
        #expect(starts.first == Sequence(5) && starts.last == log.segments[0].nextSequence)
        #expect(starts.allSatisfy { $0.value % 5 == 0 })
    }

    @Test func `the tail is rendered by the node`() throws {
        var log = try ArchivedNode()
        try log.node.submit(99, [.init(id: "last", note: 0)])
        log.node.turn()
        try log.node.write()
        let end: UInt64 = log.node.replica.catalogue.lastHeader?.nextSequence.value ?? 0
        try #require(end > log.end)
        #expect(try !log.payload(ArchivedNode.request(log.end..<end), .rows).isEmpty)
    }
}
