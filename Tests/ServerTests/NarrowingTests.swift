import Bytes
import Crypto
import Glibc
import Linux
import Server
import Testing

/// Tests of a stream whose reader may see less than when it began.
@Suite struct NarrowingTests {
    private func temporaryPath() -> String {
        "/tmp/daybook-narrowing-\(Process.identifier)-\(UInt64.random(in: 0...UInt64.max))"
    }

    private func remove(_ path: String) { _ = unsafe system("rm -rf '\(path)'") }

    private func create(
        _ id: String, for application: String, _ service: EmbeddedService
    ) throws {
        let event = EmbeddedService.event(id).dropLast() + ",\"application\":\"\(application)\"}"
        let answer = try service.post("/api/v1/audit_events_fmp/create", String(event))
        #expect(answer.contains("\"unique_id\":\"\(id)\""), "\(answer)")
    }

    /// The user's id and session: an employee of planox2 who replays the events of all by a role.
    private func auditor(_ service: EmbeddedService) throws -> (id: Substring, token: Substring) {
        _ = try service.post(
            "/api/v1/roles/create",
            "{\"application\":\"planox2\",\"slug\":\"auditor\",\"name\":\"A\",\"reach\":\"all\","
                + "\"permissions\":[\"events/replay\"]}")
        let made = try service.post(
            "/api/v1/users/create",
            "{\"email\":\"a@example.com\",\"password\":\"a long password\","
                + "\"records\":[\"employee\"],\"roles\":[\"planox2/auditor\"]}")
        let login =
            "{\"email\":\"a@example.com\",\"password\":\"a long password\","
            + "\"application\":\"planox2\"}"
        let session = try service.post(
            "/api/v1/sessions/create", Base64.encode(Array(login.utf8)), type: "text/plain")
        func value(_ name: String, _ answer: String) throws -> Substring {
            let rest = try #require(answer.split(separator: "\"\(name)\":\"").dropFirst().first)
            return rest.prefix { $0 != "\"" }
        }
        return (try value("id", made), try value("token", session))
    }

    private func follow(
        _ token: Substring, _ service: EmbeddedService
    ) throws -> KeptConnection {
        let stream = try service.connect()
        try stream.send(
            "GET /v1/events?follow=true HTTP/1.1\r\nHost: t\r\nAuthorization: Bearer \(token)\r\n\r\n"
        )
        return stream
    }

    @Test func `an open stream shows what its reader may see now, and ends with its route`() throws
    {
        let path = temporaryPath()
        defer { remove(path) }
        let service = try EmbeddedService(
            directory: path, secret: RandomBytes.make(count: 32))
        let reader = try auditor(service)
        let stream = try follow(reader.token, service)
        try create("of-others", for: "planoorder", service)
        #expect(try stream.read(until: "of-others").contains("200 OK"))

        let update = try service.post(
            "/api/v1/users/update", "{\"id\":\"\(reader.id)\",\"roles\":[]}")
        #expect(update.contains("200 OK"), "\(update)")
        try create("hidden", for: "planoorder", service)
        try create("own", for: "planox2", service)
        let rows = try stream.read(until: "\"own\"")
        #expect(rows.contains("\"own\"") && !rows.contains("hidden"))

        let withdrawn = try service.post(
            "/api/v1/routes/withdraw", "{\"route\":\"events/replay\"}")
        #expect(withdrawn.contains("200 OK"), "\(withdrawn)")
        let all = try stream.read(until: "\r\n0\r\n\r\n")
        #expect(!all.hasSuffix("\r\n0\r\n\r\n"), "the reader sees that it was cut off")
        #expect(service.stop() == nil)
    }

    @Test func `a bulk post takes no events when its route is withdrawn during the upload`() throws
    {
        let path = temporaryPath()
        defer { remove(path) }
        let service = try EmbeddedService(
            directory: path, secret: RandomBytes.make(count: 32))
        let client = try service.connect()
        try client.send(String(service.bulk("0\n0\n").dropLast()))
        let withdrawn = try service.post(
            "/api/v1/routes/withdraw", "{\"route\":\"audit_events_fmp/create\"}")
        #expect(withdrawn.contains("200 OK"), "\(withdrawn)")
        try client.send("\n")
        let all = try client.read(until: "}")
        #expect(all.contains("route-not-found") && !all.contains("no-params-decoded"), "\(all)")
        #expect(service.stop() == nil)
    }
}
