import Ledger
import Records
import Testing

@testable import Gateway

/// Users named by e-mail address where routes take an id.
struct NamedUserTests {
    private func answer(
        _ route: String, _ members: KeyValuePairs<String, String>, _ gateway: inout TestGateway
    ) throws -> TestAnswer { try TestAnswer(gateway.answer(.post(route, members))) }

    @Test func `an address is as good as the id, whatever its case`() throws {
        var gateway = TestGateway()
        for name in ["000000000000000a", "eve@example.com", "EVE@Example.com"] {
            #expect(try answer("users/read", ["id": "\"\(name)\""], &gateway).code == 200)
        }
        let moved = try answer(
            "users/update", ["id": "\"Eve@example.com\"", "email": "\"eve@new.example\""],
            &gateway)
        #expect(moved.text.contains("eve@new.example"))
        #expect(gateway.core.state.directory?.user(UserID(10))?.email == "eve@new.example")
        #expect(
            try answer("users/delete", ["id": "\"eve@new.example\""], &gateway).code == 200)
        #expect(gateway.core.state.directory?.user(UserID(10)) == nil)
    }

    @Test(arguments: ["nobody@example.com", "00000000000000ff", "eve"])
    func `whom the gateway does not know, the leader judges`(name: String) throws {
        var gateway = TestGateway()
        for route in ["users/update", "users/delete"] {
            // It may be a repeated command, which the leader knows.
            let request = TestRequest.post(route, ["id": "\"\(name)\""])
            guard case .command = gateway.admit(request).admission else {
                Issue.record("\(route) is refused at once")
                continue
            }
            let refused = try answer(route, ["id": "\"\(name)\""], &gateway)
            #expect(refused.errors == ["id unknown id"])
        }
        let both = try answer("users/update", ["id": "\"\(name)\"", "email": "\"x\""], &gateway)
        #expect(both.errors == ["id unknown id", "email not allowed"])
    }
}
