import HTTPWire
import Ledger
import PeerWire
import Records
import Testing

@testable import Gateway

/// Tests of read access in a log whose events have owners.
struct EventAccessTests {
    /// A gateway of a log whose events have owners. Tokens reach everything, roles the events of their
    /// application.
    private func gateway() -> TestGateway {
        var gateway = TestGateway()
        for role in ["administrator", "employee"] {
            gateway.make(
                .updateRole(
                    RoleAssignment(application: "planox2", role: role), name: nil,
                    permissions: nil, reach: .own), at: gateway.wall)
        }
        return gateway
    }

    private static let own = EventReach(
        auditEvents: .own, administration: .own, application: Array("planox2".utf8), number: 3)

    private struct Refused: Error { let text: String }

    /// The query that the request sends to nodes, and its reach.
    private func subject(
        _ request: TestRequest, _ gateway: inout TestGateway
    ) throws -> (subject: Query.Subject, reach: EventReach) {
        switch gateway.admit(request).admission {
        case .read(let read): return (read.subject, read.access.reach)
        case .readLog(let replay as ReplayPlan):
            return (.slice(replay.slice), replay.slice.filter.reach)
        case .readLog(let search as SearchRun): return (search.question, search.filter.reach)
        case .respond(let answer):
            throw Refused(text: String(decoding: answer.body, as: UTF8.self))
        case let other: preconditionFailure("\(other)")
        }
    }

    private static let ways: [@Sendable (String) -> TestRequest] = [
        { .get("/v1/events", bearer: $0) },
        { .get("/v1/events?follow=true&stale=true", bearer: $0) },
        { .get("/v1/events/u", bearer: $0) },
        { .get("/v1/events/u?history=true", bearer: $0) },
        { .get("/v1/events/u?revision=1&after=3", bearer: $0) },
        { .post("audit_events_fmp/read", ["unique_id": "\"u\""], token: $0) },
        { .post("audit_events_fmp/read", ["unique_id": "\"u\"", "revision": "1"], token: $0) },
        { .post("audit_events_fmp/history", ["unique_id": "\"u\""], token: $0) },
        { .post("audit_events_fmp/index", ["count": "\"true\""], token: $0) },
    ]

    @Test(arguments: ways.indices)
    func `every way of reading is bounded by the reader's reach`(way: Int) throws {
        let request = Self.ways[way]
        var gateway = gateway()
        #expect(try subject(request(TestGateway.employee.text), &gateway).reach == Self.own)
        #expect(try subject(request(TestGateway.application.text), &gateway).reach == .all)
        #expect(try subject(request(TestGateway.administrator.text), &gateway).reach == .all)
    }

    // MARK: Administrative events

    @Test(arguments: ["administration", "all"])
    func `administrative events need a permission of their own`(resource: String) throws {
        var gateway = gateway()
        let request = { TestRequest.get("/v1/events?resource=\(resource)", bearer: $0) }
        for reader in [TestGateway.application.text, TestGateway.employee.text] {
            let refused = #expect(throws: Refused.self) {
                try subject(request(reader), &gateway)
            }
            #expect(refused?.text.contains("permission-denied") ?? false)
            #expect(refused?.text.contains("administration/replay") ?? false, "it is named")
        }
        #expect(try subject(request(TestGateway.administrator.text), &gateway).reach == .all)
        // An application's administrator sees what was done for that application.
        var change = UserChange(id: UserID(12))
        change.administersCluster = false
        gateway.make(.updateUser(change), at: gateway.wall)
        #expect(try subject(request(TestGateway.manager.text), &gateway).reach == Self.own)
    }

    // MARK: History

    private func answer(
        _ request: TestRequest, revision: Int?, _ gateway: inout TestGateway
    ) throws -> (Response, Query.Subject) {
        guard case .read(let read) = gateway.admit(request).admission else {
            throw Refused(text: "not admitted")
        }
        var head = RowsHead(id: 1, outcome: .found)
        head.end = Sequence(4)
        head.next = head.end
        let row = revision.map { "{\"unique_id\":\"u\",\"revision\":\($0)}\n" } ?? ""
        return (
            ReadResponse.response(
                head, rows: Array(row.utf8), read, requestID: "r", now: gateway.now,
                gateway.core.state), read.subject
        )
    }

    @Test func `older revisions need the permission of the history, by their number too`() throws {
        var gateway = gateway()
        gateway.make(
            .updateRole(
                RoleAssignment(application: "planox2", role: "employee"), name: nil,
                permissions: ["audit_events_fmp/read"], reach: nil), at: gateway.wall)
        let reader = TestGateway.employee.text
        let refused = #expect(throws: Refused.self) {
            try subject(.get("/v1/events/u?history=true", bearer: reader), &gateway)
        }
        #expect(refused?.text.contains("audit_events_fmp/history") ?? false)
        let ways: [TestRequest] = [
            .get("/v1/events/u?revision=3", bearer: reader),
            .post(
                "audit_events_fmp/read", ["unique_id": "\"u\"", "revision": "3"], token: reader),
        ]
        for way in ways {
            let newest = Query.Subject.event(
                uniqueID: Array("u".utf8), revision: nil, history: false, reach: Self.own)
            let (answered, asked) = try answer(way, revision: 3, &gateway)
            #expect(asked == newest, "the node tells which is the newest")
            #expect(answered.status == 200)
            for other in [2, 4] {
                let (refused, _) = try answer(way, revision: other, &gateway)
                #expect(refused.status == 403)
                let text = String(decoding: refused.body, as: UTF8.self)
                #expect(text.contains("audit_events_fmp/history"))
                #expect(!text.contains("\"revision\""))
            }
        }
    }

    @Test func `an event out of reach is answered as one that is not there`() throws {
        var gateway = gateway()
        let way = TestRequest.get("/v1/events/u", bearer: TestGateway.employee.text)
        let (answered, _) = try answer(way, revision: nil, &gateway)
        #expect(answered.status == 404)
        let compatible = TestRequest.post(
            "audit_events_fmp/read", ["unique_id": "\"u\""], token: TestGateway.employee.text)
        let refused = try TestAnswer(try answer(compatible, revision: nil, &gateway).0)
        #expect(refused.errors == ["unique_id unknown id"])
    }

    // MARK: What goes on

    private func index(
        _ gateway: inout TestGateway, _ reader: String, after cursor: String? = nil
    ) throws -> SearchRun {
        let request =
            cursor.map {
                TestRequest.post(
                    "audit_events_fmp/index", ["page.after": "\"\($0)\""], token: reader)
            } ?? .post("audit_events_fmp/index", ["count": "\"true\""], token: reader)
        switch gateway.admit(request).admission {
        case .readLog(let search as SearchRun): return search
        case .respond(let answer): throw Refused(text: String(decoding: answer.body, as: UTF8.self))
        case let other: preconditionFailure("\(other)")
        }
    }

    @Test func `a cursor is of no use to whoever reaches other events`() throws {
        var gateway = gateway()
        let position = SearchPosition(end: Sequence(9), place: Sequence(4), counted: .zero)
        let wide = try index(&gateway, TestGateway.application.text).binding.cursor(position)
        let narrow = try index(&gateway, TestGateway.employee.text).binding.cursor(position)
        #expect(
            try index(&gateway, TestGateway.employee.text, after: narrow).filter.reach
                == Self.own)
        for (reader, cursor) in [
            (TestGateway.employee.text, wide), (TestGateway.application.text, narrow),
        ] {
            let refused = #expect(throws: Refused.self) {
                try index(&gateway, reader, after: cursor)
            }
            #expect(refused?.text.contains("page.after") ?? false)
        }
    }

    @Test func `what goes on is narrowed, and ends with its route`() throws {
        var gateway = gateway()
        let other = RoleAssignment(application: "planox2", role: "auditor")
        var role = RoleRow(
            application: "planox2", slug: other.role, name: "A", permissions: ["events/replay"])
        role.reach = .all
        gateway.make(.createRole(role), at: gateway.wall)
        func assign(_ roles: [RoleAssignment]) {
            var change = UserChange(id: TestGateway.employee.row.user)
            change.roles = roles
            gateway.make(.updateUser(change), at: gateway.wall)
        }
        assign([other])
        let request = TestRequest.get("/v1/events?follow=true", bearer: TestGateway.employee.text)
        guard case .readLog(let replay as ReplayPlan) = gateway.admit(request).admission else {
            throw Refused(text: "not admitted")
        }
        func now() -> (reach: EventReach?, refusal: Status?) {
            do throws(Refusal) {
                let reach = try replay.access.renewedReach(
                    isStale: false, at: Moment(now: gateway.now, wall: gateway.wall),
                    gateway.core.state)
                return (reach, nil)
            } catch {
                return (nil, error.status)
            }
        }
        #expect(replay.access.reach == .all)
        #expect(now() == (.all, nil))
        assign([])
        #expect(now() == (Self.own, nil))
        gateway.make(.deployRoute("events/replay", false), at: gateway.wall)
        #expect(now() == (nil, .routeNotFound))
        gateway.make(.deployRoute("events/replay", true), at: gateway.wall)
        #expect(now() == (Self.own, nil))
        gateway.make(.deployService("events", false), at: gateway.wall)
        #expect(now() == (nil, .serviceNotFound))
    }

    // MARK: The cluster

    @Test func `where nodes are reached is told to administrators`() {
        func shows(_ reader: String, _ gateway: TestGateway) -> Bool? {
            var gateway = gateway
            guard
                case .clusterStatus(let shows, _, _, _) = gateway.admit(
                    .get("/v1/cluster", bearer: reader)
                ).admission
            else { return nil }
            return shows
        }
        #expect(shows(TestGateway.administrator.text, gateway()) == true)
        #expect(shows(TestGateway.application.text, gateway()) == false)
        #expect(shows(TestGateway.employee.text, gateway()) == false)
    }
}
