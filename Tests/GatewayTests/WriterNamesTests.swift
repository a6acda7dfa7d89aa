import Ledger
import PeerWire
import Records
import Testing

@testable import Gateway

/// Tests of which names each reader sees beside `written_by`.
struct WriterNamesTests {
    private static let token = "0000000000000001"
    private static let eve = "0000000000000014/000000000000000a"
    private static let max = "0000000000000017/000000000000000c"

    private func row(_ writer: String, notes: String = "[]") -> String {
        "{\"unique_id\":\"u\",\"notes\":\(notes),\"revision\":1,\"written_by\":\"\(writer)\"}\n"
    }

    private func names(
        of rows: [String], for reader: TestGateway.Session, _ gateway: TestGateway
    ) throws -> [String?] {
        try names(of: rows, id: reader.row.id, gateway)
    }

    /// The name in each row, of which everything else is as before.
    private func names(
        of rows: [String], id: TokenID, _ gateway: TestGateway
    ) throws -> [String?] {
        let authority = try #require(
            gateway.core.state.directory?.authority(of: id, application: ""))
        let bytes = WriterNames.named(
            Array(rows.joined().utf8), for: Credential(authority), now: gateway.now,
            gateway.core.state)
        let lines = String(decoding: bytes, as: UTF8.self).split(separator: "\n")
        #expect(lines.count == rows.count)
        return zip(lines, rows).map { line, row in
            let parts = line.split(separator: ",\"written_by_name\":", maxSplits: 1)
            let rest = parts.count == 2 ? parts[1].drop { $0 != "}" } : ""
            #expect(parts[0] + rest + "\n" == row)
            return parts.count == 2 ? String(parts[1].dropLast()) : nil
        }
    }

    private func gateway() -> TestGateway {
        var gateway = TestGateway()
        var change = UserChange(id: UserID(10))
        change.firstName = "Eve \"E\""
        change.lastName = "Müller"
        gateway.make(.updateUser(change), at: gateway.wall)
        return gateway
    }

    @Test func `tokens and people have their names, everything else stays`() throws {
        let rows = [
            row(Self.token), row(Self.eve), row("00000000000000ff"),
            row("w", notes: "[{\"a\":1,\"written_by\":\"\(Self.eve)\"}]"),
            row(Self.token, notes: "[{\"a\":1,\"written_by\":\"\(Self.eve)\"}]"),
            "{\"erased\":true,\"sequence\":7}\n", row(Self.eve),
        ]
        let eve = "\"Eve \\\"E\\\" Müller\""
        #expect(
            try names(of: rows, id: TestGateway.application.row.id, gateway())
                == ["\"token 1\"", eve, nil, nil, "\"token 1\"", nil, eve])
    }

    @Test func `an address stands in for a name where the reader may read users`() throws {
        let rows = [row(Self.max)]
        #expect(try names(of: rows, id: TestGateway.application.row.id, gateway()) == [nil])
        #expect(try names(of: rows, for: TestGateway.employee, gateway()) == [nil])
        #expect(
            try names(of: rows, for: TestGateway.manager, gateway()) == ["\"max@example.com\""])
        #expect(
            try names(of: rows, id: TestGateway.administrator.row.id, gateway())
                == ["\"max@example.com\""])
    }

    @Test func `whoever may not see histories sees no names`() throws {
        #expect(try names(of: [row(Self.eve)], id: TestGateway.creator.row.id, gateway()) == [nil])
        var gateway = gateway()
        #expect(try names(of: [row(Self.token)], for: TestGateway.employee, gateway) != [nil])
        gateway.make(
            .updateRole(
                RoleAssignment(application: "planox2", role: "employee"), name: nil,
                permissions: ["audit_events_fmp/read", "events/replay"], reach: nil),
            at: gateway.wall)
        #expect(try names(of: [row(Self.token)], for: TestGateway.employee, gateway) == [nil])
    }

    @Test func `a deleted user's name is gone, and nobody is named without a leader`() throws {
        var gateway = gateway()
        let reader = TestGateway.application.row.id
        gateway.now = gateway.now.advanced(byNanoseconds: GatewayState.silenceNanoseconds + 1)
        _ = gateway.admit(.get("/v1/events?stale=true"))
        #expect(try names(of: [row(Self.eve)], id: reader, gateway) == [nil])
        gateway.core.state.heardAt = gateway.now
        #expect(try names(of: [row(Self.eve)], id: reader, gateway) != [nil])
        gateway.make(.deleteUser(UserID(10)), at: gateway.wall)
        #expect(try names(of: [row(Self.eve)], id: reader, gateway) == [nil])
    }
}
