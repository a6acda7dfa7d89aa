import Bytes
import HTTPWire
import Ledger
import PeerWire
import Records
import Testing

@testable import Gateway

/// Events that the log remembers a reader to have taken.
@Suite struct SubscriptionTests {
    private struct Unexpected: Error { let admission: RequestPlan }

    private static let token = TestGateway.application.text

    private static func gateway() -> TestGateway {
        var gateway = TestGateway()
        gateway.make(
            .createSubscription(
                SubscriptionRow(
                    name: "siem", application: "planox2", reach: .own,
                    filters: ["host_name:fms-01"], term: "", maker: "1", position: Sequence(7))),
            at: gateway.wall)
        return gateway
    }

    private static func post(_ target: String, _ body: String) -> TestRequest {
        TestRequest(
            target: target, headers: [("Authorization", "Bearer \(token)")],
            body: Array(body.utf8))
    }

    private func read(
        _ gateway: inout TestGateway, _ query: String = ""
    ) throws -> ReplayPlan {
        let request = TestRequest.get("/v1/subscriptions/siem/events" + query, bearer: Self.token)
        var admission = gateway.admit(request).admission
        if case .awaitUse = admission {
            record(in: &gateway)
            admission = gateway.admit(request).admission
        }
        guard case .readLog(let replay as ReplayPlan) = admission else {
            throw Unexpected(admission: admission)
        }
        return replay
    }

    /// The leader writes down what readers did.
    private func record(in gateway: inout TestGateway) {
        let uses = gateway.core.features.subscriptionUses.take(
            at: Moment(now: gateway.now, wall: gateway.wall), gateway.core.state)
        gateway.make(.leases(uses.map(\.change)), at: gateway.wall)
    }

    private func told(_ admission: RequestPlan) -> (status: Int, body: String)? {
        guard case .respond(let answer) = admission else { return nil }
        return (answer.status, String(decoding: answer.body, as: UTF8.self))
    }

    @Test func `a reader gets the lease, then events from the position on`() throws {
        var gateway = Self.gateway()
        let replay = try read(&gateway, "?limit=2")
        #expect(replay.slice.from == Sequence(7) && replay.follow)
        #expect(replay.slice.filter.hostName == Array("fms-01".utf8))
        #expect(replay.access.reach.auditEvents == .own)
        // Another reader has to wait, and is told for how long.
        let other = TestRequest.get(
            "/v1/subscriptions/siem/events?lease=" + String(repeating: "ab", count: 16),
            bearer: Self.token)
        let refusal = try #require(told(gateway.admit(other).admission))
        #expect(refusal.status == 409 && refusal.body.contains("subscription-in-use"))
        let lease = try #require(
            gateway.core.state.directory?.lease(
                of: .subscription(SubscriptionID("siem", of: "planox2"))))
        gateway.make(.leases([lease.change(.release, by: lease.holder)]), at: gateway.wall)
        guard case .awaitUse = gateway.admit(other).admission else {
            Issue.record("the lease is over, and nobody else may read")
            return
        }
    }

    @Test func `each read renews the lease, which no wall clock ends`() throws {
        var gateway = Self.gateway()
        let own: String = "?lease=" + String(repeating: "cd", count: 16)
        _ = try read(&gateway, own)
        for _ in 0..<3 {
            gateway.now = gateway.now.advanced(byNanoseconds: 2_000_000_000)
            gateway.core.state.heardAt = gateway.now
            let moment = Moment(now: gateway.now, wall: gateway.wall)
            let idle: [LeaseRequest] = gateway.core.features.subscriptionUses.take(
                at: moment, gateway.core.state)
            _ = try read(&gateway, own)
            let renewals: [LeaseRequest] = gateway.core.features.subscriptionUses.take(
                at: moment, gateway.core.state)
            #expect(idle.isEmpty && renewals.map(\.change.action) == [.hold])
        }
        gateway.wall = gateway.wall.advanced(byMicroseconds: 10 * SubscriptionRow.lease)
        let other = TestRequest.get("/v1/subscriptions/siem/events", bearer: Self.token)
        #expect(told(gateway.admit(other).admission)?.status == 409)
    }

    @Test func `a use that the leader never records is repeated only until the deadline`() {
        var gateway = Self.gateway()
        _ = gateway.admit(TestRequest.get("/v1/subscriptions/siem/events", bearer: Self.token))
        var counts: [Int] = []
        for seconds: UInt64 in [0, 2, 4, 6, 8] {
            let now = gateway.now.advanced(byNanoseconds: seconds * 1_000_000_000)
            let uses = gateway.core.features.subscriptionUses.take(
                at: Moment(now: now, wall: gateway.wall), gateway.core.state)
            counts.append(uses.count)
        }
        #expect(counts == [1, 1, 1, 0, 0])
    }

    @Test func `what is acknowledged is recorded before it is answered, by the reader alone`()
        throws
    {
        var gateway = Self.gateway()
        _ = try read(&gateway)
        let reader = try #require(
            gateway.core.state.directory?.subscription("siem", of: "planox2")?.reader)
        func request(_ sequence: Int, _ lease: String) -> TestRequest {
            Self.post(
                "/v1/subscriptions/siem/acknowledge",
                "{\"sequence\":\(sequence),\"lease\":\"\(lease)\"}")
        }
        guard
            case .readLog(let check as PositionCheck) = gateway.admit(request(11, "\(reader)"))
                .admission
        else {
            Issue.record("accepted beyond the known end of the log")
            return
        }
        #expect(check.refusal(logEnd: Sequence(11)) != nil)
        #expect(check.refusal(logEnd: Sequence(12)) == nil)
        gateway.core.state.logEnd = Sequence(12)
        guard case .awaitUse = gateway.admit(request(11, "\(reader)")).admission else {
            Issue.record("answered before it is recorded")
            return
        }
        record(in: &gateway)
        guard
            case .subscription("siem", "planox2", nil) = gateway.admit(request(11, "\(reader)"))
                .admission
        else {
            Issue.record("recorded, and not answered")
            return
        }
        #expect(
            gateway.core.state.directory?.subscription("siem", of: "planox2")?.position
                == Sequence(12))
        let stranger = String(repeating: "ab", count: 16)
        #expect(told(gateway.admit(request(20, stranger)).admission)?.status == 409)
        #expect(try read(&gateway, "?lease=\(reader)").slice.from == Sequence(12))
    }

    @Test func `an acknowledgement that waits through a reset and the next page moves nothing`()
        throws
    {
        var gateway = Self.gateway()
        gateway.core.state.logEnd = Sequence(20)
        let lease = String(repeating: "cd", count: 16)
        _ = try read(&gateway, "?lease=\(lease)")
        var request = Self.post(
            "/v1/subscriptions/siem/acknowledge", "{\"sequence\":11,\"lease\":\"\(lease)\"}")
        #expect(told(gateway.admit(request).admission) == nil)
        request.memo = gateway.core.memo
        gateway.make(
            .resetSubscription(SubscriptionID("siem", of: "planox2"), to: Sequence(3)),
            at: gateway.wall.advanced(byMicroseconds: 1))
        _ = try read(&gateway, "?lease=\(lease)")
        #expect(told(gateway.admit(request).admission)?.status == 409)
        record(in: &gateway)
        #expect(try read(&gateway, "?lease=\(lease)").slice.from == Sequence(3))
    }

    @Test(arguments: [LogRules.v8, .v9])
    func `an acknowledgement of the present generation needs no lease, and takes none`(
        rules: LogRules
    ) throws {
        var gateway = Self.gateway()
        (gateway.core.state.logEnd, gateway.core.state.logRules) = (Sequence(20), rules)
        let standby = String(repeating: "cd", count: 16)
        let before = try #require(try read(&gateway, "?lease=\(standby)").lease)
        let request = Self.post(
            "/v1/subscriptions/siem/acknowledge",
            "{\"sequence\":11,\"lease\":\"\(String(repeating: "ab", count: 16))\","
                + "\"generation\":\(before.generation.number)}")
        #expect(told(gateway.admit(request).admission)?.status == (rules == .v8 ? 409 : nil))
        record(in: &gateway)
        let after = try #require(try read(&gateway, "?lease=\(standby)").lease)
        #expect(after.position == Sequence(rules == .v8 ? 7 : 12) && after.holder == before.holder)
    }

    @Test(arguments: [false, true])
    func `a page begins again if its first slice brings a newer position`(hasMoved: Bool) throws {
        var gateway = Self.gateway()
        let plan = try read(&gateway, "?limit=2")
        let lease = try #require(plan.lease)
        var replay = Replay(plan, cluster: Identifier(high: 0, low: 0), now: gateway.now)
        let context = ReaderContext(
            time: Moment(now: gateway.now, wall: gateway.wall), wasPaused: false, leaderEnd: nil)
        var actions: [ExchangeAction] = []
        replay.step(.start(isHead: false), context, gateway.core.state, into: &actions)
        guard case .query(.linearizable, let asked, _)? = actions.popLast() else {
            Issue.record("the first slice is not linearizable")
            return
        }
        #expect(asked.matchLimit == 3)
        if hasMoved {
            gateway.make(.leases([lease.acknowledgement(before: Sequence(9))]), at: gateway.wall)
        }
        var head = RowsHead(id: 1, outcome: .found)
        (head.next, head.end) = (Sequence(9), Sequence(9))
        replay.step(.slice(Slice(head: head)), context, gateway.core.state, into: &actions)
        #expect(actions.contains { if case .planAgain = $0 { true } else { false } } == hasMoved)
        #expect(actions.contains { if case .begin = $0 { true } else { false } } != hasMoved)
    }

    @Test(arguments: [
        ("{\"name\":\"SIEM\"}", "name"), ("{\"name\":\"a/b\"}", "name"), ("{\"from\":1}", "name"),
        ("{\"name\":\"a\",\"filters\":[\"hosts:x\"]}", "filters"),
        ("{\"name\":\"a\",\"from\":-1}", "from"), ("{\"name\":\"siem\"}", "name"),
    ])
    func `what is no subscription is refused by its parameter`(body: String, name: String) throws {
        var gateway = Self.gateway()
        let refusal = try #require(
            told(gateway.admit(Self.post("/v1/subscriptions", body)).admission))
        #expect(refusal.status == 400 && refusal.body.contains("\"\(name)\""))
    }

    @Test func `one that nobody made is not there`() {
        var gateway = Self.gateway()
        for (method, path) in [("GET", "/events"), ("DELETE", "")] {
            var request = TestRequest(
                method: method, target: "/v1/subscriptions/other" + path, contentType: nil,
                headers: [("Authorization", "Bearer \(Self.token)")])
            // Only a page asks the leader first.
            #expect((told(gateway.admit(request).admission) == nil) == (method == "GET"))
            request.memo.isDirectoryCurrent = true
            #expect(told(gateway.admit(request).admission)?.status == 404)
        }
    }

    // MARK: Pages

    private func page(_ rows: [Int], size: Int, through place: UInt64) -> String {
        var page = EventPage(
            reader: Identifier(high: 0, low: 0),
            generation: RowGeneration(createdAt: Timestamp(microseconds: 4), round: 0), size: size,
            waiting: 0, now: .zero)
        var text: [UInt8] = []
        for row in rows {
            page.append(Array("{\"a\":1,\"sequence\":\(row)}\n".utf8).span, to: &text)
        }
        page.finish(before: Sequence(place), isAtEnd: true, &text)
        return String(decoding: text, as: UTF8.self)
    }

    @Test func `a page says what to acknowledge: all that was looked at, or up to its last event`()
    {
        let lease =
            "\"lease\":\"\(String(repeating: "0", count: 32))\",\"generation\":4,\"caught_up\":"
        let rows = [3, 5, 8].map { "{\"a\":1,\"sequence\":\($0)}" }
        #expect(
            page([3, 5, 8], size: 9, through: 20)
                == "{\"events\":[\n\(rows.joined(separator: ",\n"))\n],\"sequence\":19,\(lease)true}\n"
        )
        #expect(
            page([3, 5, 8], size: 2, through: 20)
                == "{\"events\":[\n\(rows[0]),\n\(rows[1])\n],\"sequence\":7,\(lease)false}\n")
        #expect(page([], size: 2, through: 0) == "{\"events\":[\n],\(lease)true}\n")
    }

    @Test func `a restart row has its own page, and a page ends before its limit of bytes`() {
        func ending(_ rows: [UInt8], canRestart: Bool = true) -> String {
            var page = EventPage(
                reader: Identifier(high: 0, low: 0), generation: .permanent, size: 9, waiting: 0,
                now: .zero)
            page.canRestart = canRestart
            var text: [UInt8] = []
            page.append(rows.span, to: &text)
            #expect(page.isOver(isAtEnd: false, now: .zero))
            text = []
            page.finish(before: Sequence(20), isAtEnd: true, &text)
            return String(decoding: text, as: UTF8.self)
        }
        var rows: [UInt8] = []
        RemovalRow.append(
            restart: .restored, sequence: Sequence(4), recordedAt: Timestamp(microseconds: 1),
            to: &rows)
        rows += "{\"a\":1,\"sequence\":8}\n".utf8
        #expect(ending(rows).contains("\"sequence\":4,") && ending(rows).hasSuffix("false}\n"))
        #expect(ending(rows, canRestart: false).contains("\"sequence\":3,"))
        #expect(ending(Array("{\"a\":1,\"sequence\":1}\n".utf8) + rows).contains("\"sequence\":3,"))
        let half = [UInt8](repeating: 0x20, count: EventPage.byteLimit / 2)
        rows = [3, 6].flatMap { half + Array(",\"sequence\":\($0)}\n".utf8) }
        #expect(ending(rows).contains("\"sequence\":5,"))
    }

    @Test func `a page ends when it is full, when there is something, or when its time is over`() {
        func page(_ rows: Int, waiting seconds: UInt64) -> EventPage {
            var page = EventPage(
                reader: Identifier(high: 0, low: 0), generation: .permanent, size: 2,
                waiting: seconds * 1_000_000_000,
                now: .zero)
            var text: [UInt8] = []
            for row in 0..<rows {
                page.append(Array("{\"a\":1,\"sequence\":\(row)}\n".utf8).span, to: &text)
            }
            return page
        }
        func time(_ seconds: UInt64) -> Instant { Instant(nanoseconds: seconds * 1_000_000_000) }
        #expect(page(3, waiting: 20).isOver(isAtEnd: false, now: .zero))
        #expect(page(1, waiting: 20).isOver(isAtEnd: true, now: .zero))
        #expect(!page(1, waiting: 20).isOver(isAtEnd: false, now: .zero))
        #expect(!page(0, waiting: 20).isOver(isAtEnd: true, now: time(19)))
        #expect(page(0, waiting: 20).isOver(isAtEnd: true, now: time(20)))
        #expect(page(0, waiting: 0).isOver(isAtEnd: true, now: .zero))
        // Among many others it is looked for a little longer.
        #expect(!page(0, waiting: 0).isOver(isAtEnd: false, now: time(1)))
        #expect(page(0, waiting: 0).isOver(isAtEnd: false, now: time(2)))
    }
}
