import Bytes
import PeerWire
import Records
import Testing

@testable import ClusterClient

/// One read of a log whose rows are their sequences, with nodes that answer as the test says.
private struct SpreadRead {
    static let end: UInt64 = 600

    var cluster: ScriptedCluster = .init()
    var request: SliceRequest = .init(
        from: .zero, until: Sequence(end), form: .rows, byteLimit: 160, filter: EventFilter())
    var logEnd: UInt64 = end
    /// The number of erasures, which each slice reports in its `matchCount`.
    var erasures: UInt32 = 0
    var open: [(id: UInt64, request: SliceRequest)] = []
    var seen: [UInt64] = []
    var isAsking: Bool = false
    var failures: Int = 0
    private var erasuresWhenAsked: UInt32 = 0
    private var term: UInt64 = 1

    init(readers: Int) { announce(readers: readers) }

    var leader: NodeID { NodeID(UInt32(term % 3) + 1) }

    mutating func announce(readers: Int) {
        var status = NodeStatus(node: leader)
        (status.role, status.term, status.serves) = (.leader, Term(term), true)
        status.readerCount = readers
        status.applied = LogIndex(UInt64(erasures))
        status.erasedThrough = status.applied
        cluster.client.heard(status)
    }

    mutating func replaceLeader(readers: Int, losesLink: Bool) {
        if losesLink {
            cluster.client.lost(leader)
            cluster.client.opened(leader)
        }
        term += 1
        open = []
        announce(readers: readers)
    }

    mutating func ask(readsAhead: Bool = true) throws {
        (isAsking, erasuresWhenAsked) = (true, erasures)
        cluster.client.query(
            .after(Sequence(logEnd)), .slice(request), readsAhead: readsAhead,
            exchange: ExchangeID(1), now: cluster.now)
        try turn()
    }

    mutating func answer(_ index: Int = 0, rows: UInt64 = 20, isDamaged: Bool = false) throws {
        let (id, asked) = open.remove(at: index)
        var slice = Slice(head: RowsHead(id: id, outcome: isDamaged ? .damaged : .found))
        slice.head.end = Sequence(logEnd)
        slice.head.next = min(Sequence(asked.from.value + rows), asked.until ?? slice.head.end)
        slice.matchCount = erasures
        for row in asked.from.value..<slice.head.next.value { slice.rows.append(littleEndian: row) }
        var payload: [UInt8] = []
        slice.append(to: &payload)
        try cluster.client.rows(0..<payload.count, payload.span, from: leader)
        try turn()
    }

    mutating func turn(after nanoseconds: UInt64 = 0) throws {
        for (_, kind, payload) in cluster.turn(after: nanoseconds) where kind == .query {
            let query = try Query(0..<payload.count, payload.span)
            if case .slice(let slice) = query.subject { open.append((query.id, slice)) }
        }
        for delivery in cluster.client.deliveries {
            #expect(isAsking, "a result that nobody asked for")
            isAsking = false
            guard case .slice(_, let slice) = delivery, slice.head.outcome == .found else {
                failures += 1
                continue
            }
            #expect(slice.matchCount >= erasuresWhenAsked, "rows from before an erasure")
            let rows = slice.rows
            for offset in stride(from: 0, to: rows.count, by: 8) {
                seen.append(rows.span.littleEndian(UInt64.self, at: offset))
            }
            request.from = slice.head.next
        }
        cluster.client.deliveries.removeAll()
    }
}

@Suite struct ReadAheadTests {
    @Test(arguments: [1, 2, 8])
    func `every row arrives once and in order, however slices end`(readers: Int) throws {
        var widest = 0
        for seed in UInt64(1)...30 {
            var state = seed
            func draw(_ bound: Int) -> Int {
                state = state &* 6_364_136_223_846_793_005 &+ 1_442_695_040_888_963_407
                return Int(state >> 33) % bound
            }
            var read = SpreadRead(readers: readers)
            if seed % 2 == 0 { read.request.form = .aggregate }
            for _ in 0..<5_000 where read.request.from.value < SpreadRead.end {
                switch draw(100) {
                case 0, 1:
                    read.replaceLeader(readers: draw(4) == 0 ? 1 : readers, losesLink: draw(2) == 0)
                case 2:
                    read.erasures += 1
                    read.announce(readers: readers)
                case 3: read.logEnd += 1
                case 4:
                    read.open = []
                    try read.turn(after: 10 * ScriptedCluster.deadline)
                case 5..<50 where !read.isAsking: try read.ask(readsAhead: draw(20) > 0)
                case 50... where !read.open.isEmpty:
                    try read.answer(
                        draw(read.open.count), rows: UInt64(draw(30)), isDamaged: draw(40) == 0)
                default: try read.turn()
                }
                widest = max(widest, read.open.count)
            }
            #expect(read.seen == Array(0..<SpreadRead.end), "seed \(seed)")
            #expect(read.cluster.client.readAhead == nil, "seed \(seed)")
        }
        #expect(widest == readers)
    }

    @Test func `an idle reader causes a few slices, which are dropped after a second`() throws {
        var read = SpreadRead(readers: 2)
        try read.ask()
        try read.answer()
        for _ in 0..<4 { try read.answer() }
        #expect(read.open.isEmpty && read.seen.count == 20)
        try read.turn(after: ReadAhead.idleNanoseconds)
        #expect(read.cluster.client.readAhead == nil && read.cluster.client.nextDeadline() == nil)
    }

    @Test func `damage is reported only after the rows before it`() throws {
        var read = SpreadRead(readers: 2)
        try read.ask()
        try read.answer()
        let damaged = read.open[1].request.from
        try read.answer(1, isDamaged: true)
        try read.ask()
        try read.answer()
        #expect(read.failures == 0 && read.request.from == damaged)
        try read.ask()
        #expect(read.failures == 1 && read.cluster.client.isIdle)
    }

    @Test func `a new leader goes unnoticed`() throws {
        var read = SpreadRead(readers: 8)
        try read.ask()
        try read.answer()
        read.replaceLeader(readers: 1, losesLink: true)
        while read.request.from.value < SpreadRead.end {
            if read.isAsking { try read.answer() } else { try read.ask() }
        }
        #expect(read.failures == 0 && read.seen == Array(0..<SpreadRead.end))
    }

    @Test func `nothing is read early while the log grows`() throws {
        var read = SpreadRead(readers: 8)
        for _ in 0..<3 {
            try read.ask()
            read.logEnd += 1
            try read.answer()
            #expect(read.open.isEmpty)
        }
    }

    @Test func `a count is divided among the readers at once`() throws {
        var read = SpreadRead(readers: 4)
        (read.request.form, read.request.until) = (.aggregate, Sequence(400_000))
        read.logEnd = 400_000
        try read.ask()
        let starts = read.open.map(\.request.from.value)
        #expect(starts == [0, 100_000, 200_000, 300_000])
    }
}
