import Ledger
import PeerWire
import Records
import Testing

@testable import Gateway

/// Tests of a replay's queries and output when nothing fails.
@Suite struct ReplayTests {
    private static let eventStream: [(String, String)] = [("Accept", "text/event-stream")]

    @Test func `a replay ends where the log ended at its first slice`() throws {
        var driver = try ReplayDriver("/v1/events")
        #expect(driver.start() == ["query"])
        #expect(driver.query?.consistency == .linearizable)
        #expect(driver.reply([0, 1], next: 2, end: 4) == ["begin", "write"])
        #expect(driver.step(.outputDrained) == ["query"])
        #expect(driver.query?.consistency == .after(Sequence(4)))
        #expect(driver.query?.slice.from == Sequence(2) && driver.query?.slice.until == Sequence(4))
        #expect(driver.reply([2, 3], next: 4, end: 9) == ["write", "end"])
        #expect(driver.body == (0..<4).map(ReplayDriver.row).joined())
        #expect(driver.logEnd == Sequence(9))
    }

    @Test func `only room for output asks for the next slice, and only once`() throws {
        var driver = try ReplayDriver("/v1/events")
        driver.start()
        #expect(driver.step(.outputDrained) == [])
        driver.reply([0], next: 1, end: 4)
        #expect(driver.step(.tick) == [])
        #expect(driver.step(.outputDrained) == ["query"])
        #expect(driver.step(.outputDrained) == [])
    }

    @Test func `a HEAD reads nothing`() throws {
        var driver = try ReplayDriver("/v1/events?follow=true")
        #expect(driver.step(.start(isHead: true)) == ["begin", "end"])
        #expect(driver.headers == ["Cache-Control: no-store"])
    }

    @Test func `slices without rows hold the response back for a second`() throws {
        var driver = try ReplayDriver("/v1/events")
        driver.start()
        driver.wait(Replay.holdBackNanoseconds - 1)
        #expect(driver.reply([], next: 10, end: 90) == [])
        driver.step(.outputDrained)
        driver.wait(1)
        #expect(driver.reply([], next: 20, end: 90) == ["begin"])
    }

    @Test func `newest reads backwards until it has enough`() throws {
        var driver = try ReplayDriver("/v1/events?newest=3")
        driver.start()
        #expect(driver.query?.slice.isFalling == true && driver.query?.slice.matchLimit == 3)
        #expect(driver.reply([8], next: 6, end: 10) == [])
        driver.step(.outputDrained)
        #expect(driver.query?.slice.matchLimit == 2 && driver.query?.slice.until == Sequence(6))
        driver.reply([5, 4], next: 4, end: 11)
        driver.step(.outputDrained)
        #expect(driver.query?.slice.isFalling == false)
        #expect(
            driver.query?.slice.from == Sequence(4) && driver.query?.slice.until == Sequence(10))
    }

    @Test func `a replay from the end searches for no match, and then applies its filter`() throws {
        var plain = try ReplayDriver("/v1/events?newest=0&follow=true")
        var driver = try ReplayDriver("/v1/events?newest=0&follow=true&host_name=a")
        plain.start()
        driver.start()
        let unfiltered: EventFilter = try #require(plain.query?.slice.filter)
        #expect(driver.query?.slice.filter == unfiltered && driver.query?.slice.matchLimit == 1)
        #expect(driver.query?.slice.until == Sequence(0))
        #expect(driver.reply([], next: 0, end: 7) == ["begin"])
        driver.step(.outputDrained)
        #expect(driver.query?.slice.from == Sequence(7) && driver.query?.slice.filter != unfiltered)
    }

    @Test func `an event stream from the end says where it is`() throws {
        var driver = try ReplayDriver(
            "/v1/events?newest=0&follow=true", headers: Self.eventStream)
        driver.start()
        #expect(driver.reply([], next: 0, end: 7) == ["begin", "write"])
        #expect(driver.body == "id: 6\n\n")
        driver.step(.outputDrained)
        #expect(driver.query?.slice.waits == true)
    }

    @Test func `an EventSource that has everything gets 204, and an unknown id is refused`() throws
    {
        let headers: [(String, String)] = Self.eventStream + [("Last-Event-ID", "4")]
        var driver = try ReplayDriver("/v1/events", headers: headers)
        driver.start()
        var restored: ReplayDriver = driver
        #expect(driver.reply([], next: 5, end: 5) == ["respond 204"])
        #expect(restored.reply([], next: 5, end: 4) == ["cancel", "refuse invalidParam"])
    }

    @Test func `after may be answered by any node, which must have that event`() throws {
        var driver = try ReplayDriver("/v1/events?after=4")
        driver.start()
        #expect(driver.query?.consistency == .after(Sequence(5)) && driver.query?.anywhere == true)
        var early: ReplayDriver = driver
        #expect(early.reply([], next: 4, end: 4) == ["cancel", "refuse invalidParam"])
        driver.reply([0], next: 1, end: 6)
        driver.step(.outputDrained)
        #expect(driver.query?.anywhere == false)
    }

    @Test(arguments: [false, true])
    func `only a current read says that it starts beyond the end`(isStale: Bool) throws {
        var driver = try ReplayDriver("/v1/events?from=9&stale=\(isStale)")
        driver.start()
        #expect(driver.reply([], next: 9, end: 5) == ["begin", "end"])
        #expect(driver.headers.contains("Daybook-End: 5") == !isStale)
        #expect(driver.headers.contains("Daybook-Stale-Age: 0.0") == isStale)
    }

    @Test func `a silent event stream sends its position and a comment`() throws {
        var driver = try ReplayDriver(
            "/v1/events?follow=true", headers: Self.eventStream)
        driver.start()
        driver.reply([], next: 3, end: 3)
        driver.wait(StreamForm.aliveNanoseconds - 1)
        #expect(driver.step(.tick) == [])
        driver.wait(1)
        #expect(driver.step(.tick) == ["write"])
        #expect(driver.step(.tick) == [])
        driver.wait(StreamForm.aliveNanoseconds)
        driver.step(.tick)
        #expect(driver.body == "id: 2\n\n:\n\n:\n\n")
    }

    @Test(arguments: [false, true])
    func `lines get keep-alives only on request`(keepsAlive: Bool) throws {
        var driver = try ReplayDriver(
            "/v1/events?follow=true&keep_alive=\(keepsAlive)")
        driver.start()
        driver.reply([], next: 3, end: 3)
        driver.wait(StreamForm.aliveNanoseconds)
        driver.step(.tick)
        #expect(driver.body == (keepsAlive ? "\n" : ""))
    }

    @Test func `a page ends with its first events, or when its time to wait is over`() throws {
        var gateway = TestGateway()
        let planned: RequestPlan = gateway.admit(.get("/v1/events")).admission
        guard case .readLog(let plan as ReplayPlan) = planned else {
            throw ReplayDriver.NoReplay(plan: planned)
        }
        let page = EventPage(
            reader: Identifier(high: 0, low: 0), generation: .permanent, size: 5,
            waiting: 3 * ReplayDriver.second,
            now: .zero)
        var driver = ReplayDriver(
            ReplayPlan(
                access: plan.access, slice: plan.slice, newest: nil, form: StreamForm(page),
                follow: true, stale: false, after: nil), gateway)
        driver.start()
        #expect(driver.reply([], next: 7, end: 7) == ["begin", "write"])
        driver.step(.outputDrained)
        var busy: ReplayDriver = driver
        #expect(busy.reply([7], next: 8, end: 8) == ["write", "write", "end"])
        #expect(busy.body.contains("],\"sequence\":7,"))
        driver.wait(3 * ReplayDriver.second - 1)
        #expect(driver.step(.tick) == [])
        driver.wait(1)
        #expect(driver.step(.tick) == ["cancel", "write", "end"])
        #expect(driver.body.hasPrefix("{\"events\":[\n],\"sequence\":6,"))
    }

    @Test(arguments: ["/v1/export?format=ndjson", "/v1/events"])
    func `a read that the leader's release does not know is refused`(target: String) throws {
        var driver = try ReplayDriver(target)
        driver.start()
        #expect(driver.step(.sliceUnsupported) == ["cancel", "refuse notReady"])
    }

    @Test(arguments: ["/v1/export?format=ndjson", "/v1/events?include_removed=true"])
    func `a malformed slice is an error, not an empty result`(target: String) throws {
        var driver = try ReplayDriver(target)
        driver.start()
        let actions: [String] = driver.reply([], next: 4, end: 4)
        #expect(actions == ["log malformed", "cancel", "refuse applicationCrash"])
    }
}
