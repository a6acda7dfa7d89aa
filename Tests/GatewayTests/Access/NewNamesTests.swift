import Ledger
import Records
import Testing

@testable import Gateway

/// Which names and addresses are stored, and what stays possible with those of earlier releases.
struct NewNamesTests {
    private func errors(_ request: TestRequest, _ gateway: inout TestGateway) throws -> [String] {
        let response = try TestAnswer(gateway.answer(request))
        #expect((response.code == 200) == response.errors.isEmpty, "\(response.text)")
        return response.errors
    }

    @Test(arguments: [
        "\u{80}", "\u{9B}", "\u{2028}", "\u{202A}", "\u{202E}", "\u{2066}", "\u{2069}",
    ])
    func `a new name has no control character`(character: String) throws {
        var gateway = TestGateway()
        let name: String = "\"a\(character)b\""
        let user: TestRequest = .post(
            "users/create",
            ["email": "\"a@b.c\"", "first_name": name, "last_name": name, "company_name": name])
        #expect(
            try errors(user, &gateway) == [
                "first_name not allowed", "last_name not allowed", "company_name not allowed",
            ])
        let requests: [TestRequest] = [
            .post("tokens/create", ["kind": "\"admin\"", "name": name]),
            .post("applications/create", ["slug": "\"new\"", "name": name]),
            .post("applications/update", ["slug": "\"planox2\"", "name": name]),
            .post("roles/create", ["application": "\"planox2\"", "slug": "\"new\"", "name": name]),
        ]
        for request in requests { #expect(try errors(request, &gateway) == ["name not allowed"]) }
    }

    @Test(arguments: [
        "x>y<z@example.com", "a,b@example.com", "a;b@example.com", "a(b)@example.com",
        "a@example.com>", "a\u{9B}@example.com", "a\u{202E}@example.com", "a@\u{301}b@example.com",
        "=?utf-8?Q?a?=@example.com", "a\u{200F}@example.com",
    ])
    func `an address that mail would read as something else is refused`(address: String) throws {
        var gateway = TestGateway()
        let request: TestRequest = .post("users/create", ["email": "\"\(address)\""])
        #expect(try errors(request, &gateway) == ["email not allowed"])
    }

    @Test(arguments: ["نامه\u{200C}ای", "👩\u{200D}💻", "שם\u{200F}", "O'Brien+é"])
    func `joiners, marks and letters of any script are allowed`(text: String) throws {
        var gateway = TestGateway()
        // Mail takes no directional mark in an address.
        let local: String = text.replacing("\u{200F}", with: "")
        let request: TestRequest = .post(
            "users/create", ["email": "\"\(local)@example.com\"", "first_name": "\"\(text)\""])
        #expect(try errors(request, &gateway).isEmpty)
    }

    @Test(
        arguments: [
            ("from = a@b.c\nalert = longer than 1 s -> a@b.c, a\u{202E}b@b.c", false),
            ("from = =?utf-8?Q?a?=@b.c\nwelcome = on", false),
            ("from = =?utf-8?Q?a?=@b.c", true),
            ("from = a@b\nalert = longer than 1 s -> a..b@b.c, \u{FC}@b.c", true),
        ] as [(String, Bool)])
    func `rules get no new address that mail gives up on`(source: String, isValid: Bool) throws {
        var gateway = TestGateway()
        let json: String = "\"\(source.replacing("\n", with: "\\n"))\\n# edited\""
        let request: TestRequest = .post("alerts/update", ["rules": json])
        #expect(try errors(request, &gateway) == (isValid ? [] : ["rules not allowed"]))
        gateway.make(.mail(.rules(source)), at: TestGateway.start)
        #expect(try errors(request, &gateway).isEmpty)
    }

    @Test func `a user that an earlier release stored can log in, be updated and be deleted`()
        throws
    {
        var gateway = TestGateway()
        var row = UserRow(id: UserID(70), email: "a,b\u{9B}@example.com")
        row.firstName = "Ada\u{202E}"
        row.records = .employee
        gateway.make(.createUser(row), at: TestGateway.start)
        let email: String = "\"\(row.email)\""
        let password: String = "\"correct horse\""
        let requests: [TestRequest] = [
            .post(
                "users/update",
                [
                    "id": email, "email": email, "first_name": "\"\(row.firstName)\"",
                    "password": password,
                ]),
            .post(
                "sessions/create",
                ["email": email, "password": password, "application": "\"planox2\""], token: nil),
            .post("users/read", ["email": email]), .post("users/delete", ["id": email]),
        ]
        for request in requests { #expect(try errors(request, &gateway).isEmpty) }
        #expect(gateway.core.state.directory?.user(row.id) == nil)
    }
}
