import ClusterClient
import Monitoring
import PeerWire
import Records
import Testing
import Times

@testable import Delivery
@testable import Ledger

struct MonitorSchedulerTests {
    private static let gateway: Identifier = .init(high: 1, low: 1)

    private static func moment(_ seconds: Int) -> Moment {
        Moment(
            now: Instant(nanoseconds: UInt64(seconds) * 1_000_000_000),
            wall: Timestamp(microseconds: Int64(1_800_000_000 + seconds) * 1_000_000))
    }

    private func advance(_ scheduler: inout MonitorScheduler, _ book: MonitorBook, at seconds: Int)
    {
        scheduler.advance(
            book, MonitorEnvironment(applications: [], zones: .utc), logEnd: .zero,
            takesEvents: true,
            at: Self.moment(seconds))
    }

    @Test func `it claims only for monitors, and reports only with a grant`() throws {
        var scheduler = MonitorScheduler(gateway: Self.gateway)
        var book = MonitorBook()
        advance(&scheduler, book, at: 1)
        #expect(scheduler.leaseRequests.isEmpty && scheduler.deadline == nil)
        _ = book.apply(
            .create(MonitorDefinition(name: "m", rule: MonitorRule())), at: Self.moment(1).wall,
            logTime: Self.moment(1).wall)
        advance(&scheduler, book, at: 2)
        #expect(scheduler.leaseRequests.count == 1 && scheduler.questions.isEmpty)
        book.holder = Self.gateway
        advance(&scheduler, book, at: 3)
        let question: MonitorScheduler.Question = try #require(scheduler.questions.first)
        scheduler.take(Slice(head: RowsHead(id: 0, outcome: .found)), of: question.exchange)
        advance(&scheduler, book, at: 4)
        #expect(scheduler.reports.isEmpty)
        scheduler.receive(LeaseGrant(for: try #require(scheduler.leaseRequests.last)))
        advance(&scheduler, book, at: 5)
        #expect(scheduler.reports.count == 1 && !scheduler.isCurrent(at: Self.moment(5)))
        book.holder = Identifier(high: 2, low: 2)
        advance(&scheduler, book, at: 6)
        #expect(scheduler.engine == nil && !scheduler.holdsLease(now: Self.moment(6).now))
    }

    @Test func `an election and a takeover are no outage, but a long time without a leader is`() {
        var watch = OutageWatch()
        func observe(_ seconds: ClosedRange<Int>, hasLeader: Bool = true, isHeld: Bool) {
            for second in seconds {
                watch.observe(
                    takesEvents: hasLeader, isHeldByAnother: isHeld, at: Self.moment(second))
            }
        }
        observe(1...25, isHeld: true)
        #expect(watch.resumedAt == Self.moment(1).wall)
        observe(26...40, isHeld: true)
        observe(41...45, hasLeader: false, isHeld: true)
        observe(46...50, isHeld: false)
        #expect(watch.resumedAt == .absent)
        observe(51...70, hasLeader: false, isHeld: false)
        observe(71...200, isHeld: true)
        #expect(
            watch.resumedAt == Self.moment(71).wall && watch.interruptedAt == Self.moment(50).wall)
    }

    @Test func `a jump of the clock forwards is an outage, and one backwards only moves the last`()
    {
        var watch = OutageWatch()
        for second in 1...100 {
            let wall = Self.moment((20..<60).contains(second) ? second + 3_600 : second).wall
            let moment = Moment(now: Self.moment(second).now, wall: wall)
            watch.observe(takesEvents: true, isHeldByAnother: false, at: moment)
            if second == 59 { #expect(watch.resumedAt == Self.moment(3_620).wall) }
        }
        #expect(watch.resumedAt == Self.moment(21).wall)
    }
}
