import Records
import Testing

@testable import ClientCommands
@testable import CommandLine
@testable import StoreCommands

/// Which dated backups stay, and which gateways a command tries.
struct BackupTests {
    private func generation(_ day: Int) throws -> Generation {
        let time = try #require(EventTimes.moment("2026-12-\(day)T02:30:00Z"))
        let json =
            "{\"format\":1,\"cluster_id\":\"\(String(repeating: "0", count: 31))1\","
            + "\"created_at\":\"\(RFC3339.text(time))\",\"last_index\":\(day),\"next_sequence\":\(day)}"
        return Generation(
            name: Generations.name(at: time),
            marker: try #require(BackupMarker(Array(json.utf8))))
    }

    @Test func `the newest backups stay, or those of some days, and always the last one`() throws {
        let all = try (10...20).map(generation)
        let now = try #require(EventTimes.moment("2026-12-21T00:00:00Z"))
        #expect(try Keeping("3").superfluous(all, now: now) == Array(all.prefix(8)))
        #expect(try Keeping("30").superfluous(all, now: now).isEmpty)
        #expect(try Keeping("2d").superfluous(all, now: now) == Array(all.prefix(9)))
        let later = now.advanced(byMicroseconds: 400 * 86_400 * 1_000_000)
        #expect(try Keeping("30d").superfluous(all, now: later) == Array(all.dropLast()))
        #expect(try Keeping("1").superfluous([], now: now).isEmpty)
    }

    @Test(arguments: ["0", "", "d", "-3", "1.5", "10001", "7w"])
    func `what says neither a number nor days is refused`(text: String) {
        #expect(throws: UsageError.self) { try Keeping(text) }
    }

    @Test func `a marker keeps its series, and one with any byte changed is refused or reads back`()
        throws
    {
        #expect(try generation(10).marker.series == .first)
        let series = #","series":4294967295,"series_began_at":"2026-12-09T00:00:00.000000Z"}"#
        let bytes = Array(try generation(10).marker.encoded.dropLast(2)) + Array(series.utf8)
        #expect(BackupMarker(bytes)?.series.number == .max)
        for index in bytes.indices {
            for byte in "09-\"x".utf8 {
                var changed = bytes
                changed[index] = byte
                guard let marker = BackupMarker(changed) else { continue }
                #expect(marker.series != .first && BackupMarker(marker.encoded) == marker)
            }
        }
    }

    @Test func `a backup is named by its time`() throws {
        #expect(try generation(21).name == "2026-12-21T023000Z")
    }

    @Test func `several gateways are separated by commas, each once`() throws {
        let list = try Endpoint.list("http://a,https://b:1, http://a:7400/")
        #expect(list.map(\.url) == ["http://a:7400", "https://b:1"])
        #expect(throws: UsageError.self) { try Endpoint.list("http://a,") }
        let many = Array(repeating: "http://a", count: Endpoint.limit + 1)
        #expect(throws: UsageError.self) { try Endpoint.list(many.joined(separator: ",")) }
    }

    @Test func `only an HTTPS address that implies port 7400 has a hint about 443`() throws {
        let list = try Endpoint.list("https://a,https://a:7400,https://b:7400,http://c,https://d/p")
        #expect(list.map { $0.portHint?.hasSuffix(" https://a:443") } == [true, nil, nil, nil])
    }

    @Test func `of events that match, each unique_id counts once, and erased ones do not`() {
        let matched = MatchedEvents()
        for row in [
            "{\"unique_id\":\"a\",\"revision\":1}", "{\"unique_id\":\"b\"}",
            "{\"unique_id\":\"a\",\"revision\":2}", "{\"sequence\":4,\"erased\":true}", "{",
        ] { matched.take(Array(row.utf8)) }
        #expect(matched.ids == ["a", "b"])
        #expect(matched.text(ErasedQuotes()).contains("2 unique_ids with 3 revisions that match"))
    }

    @Test func `saved connections are read as they were written, and other lines are named`() throws
    {
        let connections = [
            SavedConnection(name: "a b", to: "http://a,http://b", token: "t", authority: nil),
            SavedConnection(name: "\"", to: "https://c", token: "u", authority: "/ca.pem"),
        ]
        let bytes = SavedConnections.encoded(connections)
        #expect(try SavedConnections.read(bytes, "f") == connections)
        #expect(
            throws: CommandFailure(.local, "line 3 of f is not a valid login: remove that line")
        ) {
            try SavedConnections.read(bytes + Array("{}\n".utf8), "f")
        }
    }
}
