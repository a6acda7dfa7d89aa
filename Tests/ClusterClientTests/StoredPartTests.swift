import Bytes
import PeerWire
import Records
import Testing

@testable import ClusterClient

/// A replay whose first part was answered with rows, so that two further parts are requested.
private struct StoredRead {
    static let leader: NodeID = .init(1)

    var cluster: ScriptedCluster = .init(open: [])
    var open: [(id: UInt64, request: SliceRequest)] = []
    private var request: SliceRequest = .init(
        from: .zero, until: Sequence(600), form: .rows, byteLimit: 160, filter: EventFilter())

    init(
        versions: ClosedRange<UInt16> = PeerVersion.spoken, matches: UInt32 = 20,
        isFiltered: Bool = false
    ) throws {
        cluster.client.opened(Self.leader, speaking: versions)
        if isFiltered { request.filter.state = .finished }
        announce(erasedThrough: 0)
        try ask(from: 0)
        var slice = Slice(head: head(next: 20))
        slice.matchCount = matches
        var payload: [UInt8] = []
        slice.append(to: &payload)
        try cluster.client.rows(payload.indices, payload.span, from: Self.leader)
        try turn()
        cluster.client.deliveries.removeAll()
        try ask(from: 20)
    }

    mutating func announce(erasedThrough: UInt64) {
        var status = NodeStatus(node: Self.leader)
        (status.role, status.term, status.serves, status.readerCount) = (.leader, Term(1), true, 2)
        (status.applied, status.erasedThrough) = (LogIndex(erasedThrough), LogIndex(erasedThrough))
        cluster.client.heard(status)
    }

    private mutating func ask(from: UInt64) throws {
        request.from = Sequence(from)
        cluster.client.query(
            .after(Sequence(600)), .slice(request), readsAhead: true, exchange: ExchangeID(1),
            now: cluster.now)
        try turn()
    }

    private mutating func head(next: UInt64? = nil) -> RowsHead {
        let (id, asked) = open.removeFirst()
        var head = RowsHead(id: id, outcome: .found)
        (head.next, head.end) = (next.map { Sequence($0) } ?? asked.until ?? .zero, Sequence(600))
        return head
    }

    /// Answers the oldest request with stored entries, and returns the head of the answer.
    mutating func answerStored(entryStarts: [Sequence] = []) throws -> RowsHead {
        var slice = StoredSlice(head: head())
        slice.entryStarts = entryStarts
        var payload: [UInt8] = []
        slice.append(to: &payload)
        let part: StoredPart? = try cluster.client.storedRows(
            payload.indices, payload.span, from: Self.leader)
        #expect(part?.slice == slice)
        try turn()
        return slice.head
    }

    mutating func turn() throws {
        for (_, kind, payload) in cluster.turn(after: 0) where kind == .query {
            let query = try Query(payload.indices, payload.span)
            if case .slice(let slice) = query.subject { open.append((query.id, slice)) }
        }
    }
}

@Suite struct StoredPartTests {
    @Test func `only a dense, unfiltered replay from a node of protocol 11 takes stored entries`()
        throws
    {
        #expect(try StoredRead().open.map(\.request.takesStored) == [true, true])
        for read in [
            try StoredRead(versions: 10...10), try StoredRead(matches: 3),
            try StoredRead(isFiltered: true),
        ] {
            #expect(read.open.map(\.request.takesStored) == [false, false])
        }
    }

    @Test func `the reader gets a part once it is rendered, and later parts end with entries`()
        throws
    {
        var read = try StoredRead()
        let start: Sequence = try #require(read.open[1].request.until).advanced(by: 7)
        let head: RowsHead = try read.answerStored(entryStarts: [start])
        #expect(read.cluster.client.deliveries.isEmpty && read.open.last?.request.until == start)
        read.cluster.client.rendered(Slice(head: head), of: head.id)
        try read.turn()
        #expect(read.cluster.client.deliveries.count == 1)
    }

    @Test(arguments: [true, false])
    func `after damage or an erasure the node is asked for the part's rows`(isDamaged: Bool) throws
    {
        var read = try StoredRead()
        let head: RowsHead = try read.answerStored()
        if !isDamaged { read.announce(erasedThrough: 1) }
        read.cluster.client.rendered(isDamaged ? nil : Slice(head: head), of: head.id)
        // The node needs a free reader for it.
        _ = try read.answerStored()
        let again: SliceRequest? = read.open.last?.request
        #expect(again?.from == Sequence(20) && again?.takesStored == false)
        #expect(read.cluster.client.deliveries.isEmpty)
    }
}
