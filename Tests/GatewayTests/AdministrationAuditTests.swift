import Bytes
import HTTPWire
import Ledger
import PeerWire
import Records
import Testing

@testable import Gateway

/// Every administrative change is an event with its author: walked over the route table, so that a
/// route which is added later is judged too.
@Suite struct AdministrationAuditTests {
    /// Verbs that change nothing.
    private static let reads = ["read", "index", "history"]
    /// Changes that are no administrative event, each with where it is recorded instead.
    private static let exceptions = [
        // An audit event, which is what it records.
        "audit_events_fmp/create",
        // A sign-in is recorded once the provider has responded: test_sso_flow.py checks that.
        "sessions/begin_sso", "sessions/create_sso",
    ]

    static let changes = Router.standard.routes.filter { route in
        guard route.surface == .compatible, let verb = route.permission?.action else {
            return false
        }
        return !reads.contains(verb) && !exceptions.contains(route.label)
    }

    /// Parameters that some route needs, good for all of them.
    private static let values: [String: String] = [
        "email": "\"one@example.com\"", "password": "\"a long password\"",
        "new_password": "\"a long password\"",
        "first_name": "\"Ada\"", "last_name": "\"Byron\"", "application": "\"planox2\"",
        "unique_id": "\"u\"", "reason": "\"asked for\"", "service": "\"users\"",
        "route": "\"users/create\"", "slug": "\"other\"",
        "rules": "\"from = Daybook <a@example.com>\\nwelcome = on\"",
    ]

    private func parameters(of route: Route) -> [(String, String)] {
        var parameters: [(String, String)] = []
        for parameter in route.parameters where parameter.isRequired {
            let name = "\(parameter.name.text)"
            guard name != "token" else { continue }
            var value = Self.values[name] ?? "\"x\""
            if name == "id" {
                value = "\"000000000000000\(route === TokenRoutes.revoke ? "2" : "b")\""
            }
            if name == "slug", route.permission?.resource == "roles", route !== RoleRoutes.create {
                value = "\"client\""
            }
            if name == "slug",
                route === ApplicationRoutes.update || route === ApplicationRoutes.delete
            {
                value = "\"planoorder\""
            }
            parameters.append((name, value))
        }
        // Optional in the table, because the route that makes one has it so.
        if route === ApplicationRoutes.update { parameters.append(("name", "\"New\"")) }
        if route.permission?.resource == "roles" || route === TokenRoutes.create {
            parameters.append(("application", "\"planox2\""))
        }
        return parameters
    }

    private func request(_ route: Route, token: String) -> TestRequest {
        var values = parameters(of: route)
        if route.access != .open { values.append(("token", "\"\(token)\"")) }
        let json = "{" + values.map { "\"\($0.0)\":\($0.1)" }.joined(separator: ",") + "}"
        var request = TestRequest(target: route.path.template)
        request.body = Array(json.utf8)
        if route.body == .sensitive {
            request.contentType = "text/plain"
            request.body = Array(Base64.encode(request.body).utf8)
        }
        return request
    }

    @Test(arguments: changes.map(\.label))
    func `a change is admitted with a record of who makes it`(_ label: String) throws {
        let route = try #require(Self.changes.first { $0.label == label })
        var gateway = TestGateway()
        let isOwn = route.access == .anySession
        let session =
            route.label == "users/client_register" ? TestGateway.newcomer : TestGateway.employee
        let token = isOwn ? session.text : TestGateway.administrator.text
        if route === SessionRoutes.create {
            var user = UserRow(id: UserID(13), email: "one@example.com")
            user.records = .employee
            user.password = password
            gateway.make(.createUser(user), at: gateway.wall)
        }
        if route === UserRoutes.changePassword {
            var change = UserChange(id: TestGateway.employee.row.user)
            change.password = password
            gateway.make(.updateUser(change), at: gateway.wall)
            gateway.make(.createSession(TestGateway.employee.row), at: gateway.wall)
        }
        var (admission, _) = gateway.admit(request(route, token: token))
        if case .awaitUse = admission {
            gateway.make(
                .useSessions(gateway.core.sessionUses.take(now: gateway.now, gateway.core.state)),
                at: gateway.wall)
            (admission, _) = gateway.admit(request(route, token: token))
        }
        while case .hash(let work) = admission {
            admission = work.resume(
                digest: password.digest, at: Moment(now: .zero, wall: gateway.wall),
                requestID: "r-1", gateway.core.state, &gateway.core.features.rateLimits)
        }
        if case .readLog(let search as SlugSearch) = admission { admission = try search.then([]) }
        guard case .command(let command) = admission else {
            if case .respond(let answer) = admission {
                Issue.record("\(label): \(String(decoding: answer.body, as: UTF8.self))")
            }
            return
        }
        let record = try RecordView(
            decoding: command.record.span, at: 0, end: command.record.count)
        #expect(record.resource == .administration)
        let text = String(decoding: command.record, as: UTF8.self)
        #expect(text.contains(label), "what was done")
        if route !== SessionRoutes.create {
            let author = isOwn ? session.row.id : TestGateway.administrator.row.id
            #expect(text.contains(author.description), "who did it")
            #expect(command.command.author == author)
        }
        #expect(!text.contains("a long password") && !text.contains("dbk_"))
    }

    private var password: PasswordHash {
        PasswordHash(
            cost: PasswordHash.Cost(logN: 4, r: 1, p: 1),
            salt: [UInt8](repeating: 1, count: PasswordHash.saltByteCount),
            digest: [UInt8](repeating: 2, count: PasswordHash.digestByteCount))
    }

    @Test func `a key names a command on one route with one body`() {
        var gateway = TestGateway()
        func name(_ route: String, _ key: String, slug: String = "other") -> Identifier {
            let isUser = route == "users/create"
            let member: KeyValuePairs<String, String> =
                isUser ? ["email": "\"\(slug)@example.com\""] : ["slug": "\"\(slug)\""]
            var request = TestRequest.post(route, member)
            request.headers = [("Idempotency-Key", key)]
            guard case .command(let command) = gateway.admit(request).admission else {
                preconditionFailure("\(route) is no command")
            }
            return command.command.request
        }
        let first = name("users/create", "k")
        #expect(name("users/create", "k") == first)
        #expect(name("users/create", "l") != first)
        #expect(name("applications/create", "k") != first)
        #expect(name("users/create", "k", slug: "another") != first)
    }

    @Test func `the table has changes to walk`() { #expect(Self.changes.count >= 19) }
}
