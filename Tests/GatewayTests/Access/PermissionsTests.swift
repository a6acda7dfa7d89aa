import Diagnosis
import JSON
import Ledger
import Records
import Testing

@testable import Gateway

/// `GET /v1/permissions`, and what administrators are told with the cluster's state.
struct PermissionsTests {
    private func ask(_ query: String, as name: String) throws -> TestAnswer {
        var gateway = TestGateway(hasDirectory: false)
        gateway.core.state.directory = AccessDirectory.directory()
        let asker = try #require(AccessDirectory.credentials.first { $0.name == name })
        return try TestAnswer(
            gateway.answer(.get("/v1/permissions?\(query)", bearer: asker.bearer)))
    }

    /// `reach`, or why not.
    private func may(_ query: String, as name: String = "root") throws -> String {
        let answer = try ask(query, as: name)
        #expect(answer.code == 200, "\(answer.text)")
        for name in ["\"reach\":\"", "\"why\":\""] {
            let parts = answer.text.split(separator: name, maxSplits: 1)
            if parts.count == 2 { return String(parts[1].prefix { $0 != "\"" }) }
        }
        return answer.text.contains("\"may\":true") ? "yes" : answer.text
    }

    @Test(arguments: [
        ("who=planox2/employee&route=audit_events_fmp/read", "own"),
        ("who=planox2/auditor&route=audit_events_fmp/read", "all"),
        ("who=planox2/client&route=users/delete", "The token does not hold users/delete."),
        ("who=planox2/administrator&route=users/update", "own"),
        ("who=planox2/administrator&route=users/delete", "The token does not hold users/delete."),
        ("who=000000000000000a&application=planox2&route=sessions/index", "self"),
        ("who=000000000000000f&route=users/delete", "all"),
        ("who=client@example.com&application=planox2&route=/v1/events/%7Bunique_id%7D", "own"),
        ("who=0000000000000001&route=GET%20/v1/holds", "all"),
        (
            "who=0000000000000004&route=tokens/create",
            "Only an administrator's token or a session may have tokens/create."
        ),
        ("who=0000000000000004&route=/health/live", "yes"),
        ("who=0000000000000004&route=audit_events_fmp/revise", "own"),
        ("who=planox2/client&route=audit_events_fmp/revise", "self"),
        ("who=planox2/employee&route=audit_events_fmp/revise", "own"),
        (
            "who=planox2/liaison&route=audit_events_fmp/revise",
            "The token does not hold audit_events_fmp/create."
        ),
        (
            "who=employee@example.com&application=planox2&route=users/client_register",
            "This user has an account type already. A cluster administrator gives another."
        ),
    ]) func `somebody may do what a request of theirs would get`(
        query: String, expected: String
    ) throws {
        #expect(try may(query) == expected)
    }

    @Test func `whoever has no record, or was revoked, may do nothing`() throws {
        let reading = "&application=planox2&route=audit_events_fmp/read"
        #expect(
            try may("who=suspended@example.com" + reading).hasPrefix("This user has no access."))
        #expect(try may("who=newcomer@example.com" + reading).contains("Register"))
        #expect(
            try may("who=newcomer@example.com&application=planox2&route=users/client_register")
                == "self")
        #expect(try may("who=0000000000000008&route=audit_events_fmp/read").contains("revoked"))
    }

    @Test func `people ask about themselves, and else about whom the indexes show them`() throws {
        #expect(try ask("", as: "client").string("email") == "client@example.com")
        #expect(try ask("", as: "app").string("who") == "0000000000000004")
        #expect(try ask("who=chief@example.com", as: "client").code == 403)
        #expect(try ask("who=\(AccessDirectory.imports)", as: "app").code == 403)
        #expect(try ask("who=\(AccessDirectory.imports)", as: "app-admin").code == 200)
        #expect(try ask("who=\(AccessDirectory.orders)", as: "app-admin").code == 400)
        #expect(try ask("who=planoorder/client", as: "app-admin").code == 400)
        #expect(try ask("who=clerk@example.com", as: "app-admin").code == 400)
    }

    @Test func `without an application a user is answered for each with a role`() throws {
        func applications(_ who: String, as name: String) throws -> [String] {
            let answer = try ask("who=\(who)@example.com&route=roles/create", as: name)
            #expect(answer.code == 200)
            return answer.text.split(separator: "{\"application\":\"").dropFirst().map { part in
                part.prefix { $0 != "\"" } + (part.contains("\"may\":true") ? " may" : "")
            }
        }
        #expect(
            try applications("app-admin", as: "root")
                == ["planoauth", "planoorder", "planox2 may", "empty"])
        #expect(try applications("newcomer", as: "root") == [])
        #expect(try ask("who=app-admin@example.com", as: "app-admin").string("application") != nil)
        #expect(try ask("who=chief@example.com", as: "root").string("application") == "")
    }

    @Test func `a question that cannot be answered says what is wrong`() throws {
        #expect(try ask("who=nobody@example.com", as: "root").errors == ["who unknown id"])
        #expect(try ask("who=x", as: "root").errors == ["who unknown id"])
        #expect(try ask("application=blue", as: "client").errors == ["application unrecognized"])
        #expect(try ask("route=holds/forget", as: "client").errors == ["route unknown id"])
        #expect(
            try ask("who=\(AccessDirectory.imports)&application=planoorder", as: "root").code == 403
        )
    }

    @Test func `administrators are told who reaches the cluster, in a short form`() {
        var directory = AccessDirectory.directory()
        for number in 1...12 {
            var user = UserRow(id: UserID(UInt64(1_000 + number)), email: "u\(number)@example.com")
            user.standing = .mayRegister
            let fits = directory.apply(.directory(.createUser(user)), at: TestGateway.start)
            #expect(fits)
        }
        let output = AccessStatus.view(directory).jsonBytes
        let text = String(decoding: output, as: UTF8.self)
        for part in [
            "\"administrators\":{\"count\":2,\"first\":[\"cluster-admin@example.com\",\"chief@example.com\"]}",
            "\"0000000000000005 (app-all)\"",
            "\"roles_reaching_all\":{\"count\":1,\"first\":[\"planox2/auditor\"]}",
            "\"may_register\":{\"count\":13,\"first\":[\"newcomer@example.com\",\"u1@example.com\"",
            "\"u9@example.com\"]}",
        ] {
            #expect(text.contains(part), "\(part) in \(text)")
        }
        #expect(!text.contains("revoked"))
    }
}
