import Records
import Testing

@testable import ClientCommands
@testable import CommandLine
@testable import StoreCommands

/// Which dated backups stay, and which gateways a command tries.
struct BackupTests {
    private func generation(_ day: Int) throws -> Generation { try generation(day, hour: 2) }

    private func generation(_ day: Int, hour: Int) throws -> Generation {
        let time = try #require(EventTimes.moment("2026-12-\(day)T0\(hour):30:00Z"))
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

    @Test func `repeated runs do not push out earlier days`() throws {
        let nights = try (10...12).map(generation)
        let runs = try (1...6).map { try generation(13, hour: $0) }
        let now = try #require(EventTimes.moment("2026-12-13T12:00:00Z"))
        #expect(try Keeping("3").superfluous(nights + runs, now: now) == [nights[0]] + runs[..<3])
        #expect(try Keeping("1").superfluous(nights + runs, now: now) == nights + runs[..<5])
    }

    @Test func `a run without --keep never keeps less than the run before`() throws {
        #expect(try Keeping(continuing: [], in: "b") == .newest(14))
        let old = try generation(10)
        #expect(throws: CommandFailure.self) { try Keeping(continuing: [old], in: "b") }
        for (last, next) in [("365", "365"), ("1", "14"), ("90d", "90d")] {
            var marker = old.marker
            marker.keeping = try Keeping(last)
            let made = Generation(
                name: old.name, marker: try #require(BackupMarker(marker.encoded)))
            #expect(try Keeping(continuing: [made], in: "b").text == next)
        }
    }

    private func record(_ file: BucketBackup.File) throws -> BucketBackup {
        let made = try generation(10)
        return BucketBackup(name: made.name, marker: made.marker, files: [file])
    }

    @Test
    func `a bucket's record keeps its format, and is refused with any byte changed or cut off`()
        throws
    {
        let backup = try record(.init(name: "tree", byteCount: 3, digests: ["ab"]))
        let lines = """
            {"format":1,"name":"2026-12-10T023000Z","files":[{"name":"tree","bytes":3,"parts":["ab"]}]}
            {"format":1,"cluster_id":"\(backup.marker.clusterID)","created_at":"2026-12-10T02:30:00.000000Z","last_index":10,"next_sequence":10}

            """
        let bytes = Array("\(lines)\(BucketBackup.digest(of: Array(lines.utf8)))\n".utf8)
        #expect(backup.encoded == bytes)
        #expect(try BucketBackup(bytes) == backup)
        for index in bytes.indices {
            var changed = bytes
            changed[index] ^= 1
            #expect(try BucketBackup(changed) == nil)
            #expect(try BucketBackup(Array(bytes[..<index])) == nil)
        }
    }

    @Test func `a record is refused if a file has a foreign name, or a size that its parts lack`()
        throws
    {
        let part = BucketBackup.File.partBytes
        let cases: [(name: String, bytes: Int, parts: Int, isValid: Bool)] = [
            ("tree", 0, 0, true), ("tree", part, 1, true), ("tree", part + 1, 2, true),
            ("tree", 1, 0, false), ("tree", 0, 1, false), ("tree", part, 2, false),
            ("tree", -1, 0, false), ("tree", .max, 1, false), ("../tree", 1, 1, false),
            ("tree.0/../x", 1, 1, false), ("backup", 1, 1, false), ("identity", 1, 1, false),
        ]
        for (name, byteCount, count, isValid) in cases {
            let digests = Array(repeating: "ab", count: count)
            let backup = try record(.init(name: name, byteCount: byteCount, digests: digests))
            #expect(try BucketBackup(backup.encoded) == (isValid ? backup : nil), "\(name)")
        }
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
