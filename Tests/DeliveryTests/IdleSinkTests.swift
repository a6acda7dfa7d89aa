import Ledger
import PeerWire
import Records
import Testing

@testable import Delivery

/// One gateway that holds many sinks, beside a log that gets an event every millisecond.
private struct ManySinks {
    var directory: Directory = .init()
    var scheduler: SinkScheduler = .init(gateway: Identifier(high: 1, low: 1))
    var now: Instant = .init(nanoseconds: 100_000_000_000)
    var end: UInt64 = 0
    /// Reads that were answered, by sink.
    var reads: [String: Int] = [:]

    init(count: Int, end: UInt64 = 0) {
        self.end = end
        make(.knowOwners)
        for number in 0..<count {
            let row = SubscriptionRow(
                name: "sink-\(number)", application: Sink.application, reach: .all, filters: [],
                term: "", maker: "1", position: .zero,
                sink: Sink(.splunk, address: "https://example.com"))
            scheduler.names.insert(row.name)
            make(.createSubscription(row))
        }
    }

    private var wall: Timestamp { Timestamp(microseconds: Int64(now.nanoseconds / 1_000)) }

    private mutating func make(_ change: DirectoryChange) {
        let fits: Bool = directory.apply(.directory(change), at: wall)
        precondition(fits, "\(change)")
    }

    /// Every read is answered at once: it passes up to `reach` events and selects none.
    mutating func pass(milliseconds: Int, reach: UInt64 = 1_000) {
        for _ in 0..<milliseconds {
            now = now.advanced(byNanoseconds: 1_000_000)
            end += 1
            scheduler.heardAt = now
            scheduler.advance(directory, at: Moment(now: now, wall: wall))
            for request in scheduler.leaseRequests {
                make(.leases([request.change]))
                scheduler.receive(LeaseGrant(for: request))
            }
            for question in scheduler.questions {
                var slice = Slice(head: RowsHead(id: 1, outcome: .found))
                slice.head.next = Sequence(min(question.from.value + reach, end))
                slice.head.end = Sequence(end)
                scheduler.take(slice, of: question.exchange, now: now)
                reads[question.row.name, default: 0] += 1
            }
            (scheduler.leaseRequests, scheduler.questions) = ([], [])
        }
    }
}

@Suite struct IdleSinkTests {
    @Test(arguments: [10, 100])
    func `sinks that select nothing read no more together than one alone`(count: Int) {
        var sinks = ManySinks(count: count)
        sinks.pass(milliseconds: 500)
        let total: Int = sinks.reads.values.reduce(0, +)
        #expect(total <= 800)
        #expect(sinks.reads.count == count)
        #expect(sinks.reads.values.allSatisfy { $0 >= 500 / count })
    }

    @Test func `a single sink never waits`() {
        var sinks = ManySinks(count: 1)
        sinks.pass(milliseconds: 10)
        sinks.reads = [:]
        sinks.pass(milliseconds: 100)
        #expect(sinks.reads == ["sink-0": 100])
    }

    @Test func `sinks that are behind never wait`() {
        var sinks = ManySinks(count: 10, end: 1_000_000)
        sinks.pass(milliseconds: 10)
        sinks.reads = [:]
        sinks.pass(milliseconds: 100)
        #expect(Array(sinks.reads.values) == [Int](repeating: 100, count: 10))
    }

    @Test func `a read that waits has a deadline, at which it begins`() throws {
        var sinks = ManySinks(count: 30)
        sinks.pass(milliseconds: 10)
        let deadline: Instant = try #require(sinks.scheduler.deadline)
        let remaining = Int(deadline.nanoseconds(since: sinks.now) / 1_000_000)
        try #require((1..<30).contains(remaining))
        sinks.reads = [:]
        sinks.pass(milliseconds: remaining - 1)
        #expect(sinks.reads.isEmpty)
        sinks.pass(milliseconds: 1)
        #expect(sinks.reads.count == 30 && sinks.scheduler.deadline == nil)
    }
}
