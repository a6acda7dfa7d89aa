import Bytes
import HTTPWire
import Records
import Testing

@testable import Delivery

/// Tests of the requests that sinks send, and of how responses are interpreted.
@Suite struct SinkEncoderTests {
    private static let cluster = Identifier(high: 0x0706_0504_0302_0100, low: 0x0f0e_0d0c_0b0a_0908)
    private static let row =
        #"{"unique_id":"CASE-a1","script_name":"Startup","host_name":"fms-01","#
        + #""file_name":"PlanoX2.fmp12","start_time":"2026-11-24T03:11:25.123-07:00","#
        + #""stop_time":"2026-11-24T03:12:25-07:00","notes":["Übung",{"error":401}],"#
        + #""updated_in":"filemaker","start_time_utc":"2026-11-24T10:11:25.123000Z","#
        + #""stop_time_utc":"2026-11-24T10:12:25.000000Z","duration_seconds":59.877,"#
        + #""sequence":1,"revision":2,"recorded_at":"2026-11-24T10:12:25.410000Z","#
        + #""leaf_hash":"84007ff29436f2c1e48a045a8dcc672713ae4dac88408f5fbf586f4a11be24e1","#
        + #""application":"planox2","written_by":"00112233445566aa"}"#
    /// The row as Splunk and syslog get it.
    private static let namedRow = String(row.dropLast()) + #","daybook_log":"\#(cluster)"}"#
    private static let time = Timestamp(microseconds: 1_795_515_145_000_000)
    private static let key = "whsec_AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8="

    private func request(
        _ kind: Sink.Kind, _ secret: String, _ options: Sink.Options = [],
        rows: [String] = [SinkEncoderTests.row]
    ) throws -> SinkRequest {
        var form = SinkEncoder(
            Sink(kind, address: "", options: options), cluster: Self.cluster, version: "0.2")
        return form.request(
            Array(rows.map { $0 + "\n" }.joined().utf8),
            try SinkSecret(
                (kind.hasSecretURL ? "https://" : "") + "example.com"
                    + (kind == .ntfy ? "/topic\n" : "\n") + secret, of: kind),
            at: Self.time)
    }

    @Test func `a webhook is signed as the library of Standard Webhooks says`() throws {
        let body =
            #"{"type":"event.recorded","timestamp":"2026-11-24T10:12:25.410000Z","#
            + #""data":{"unique_id":"CASE-a1","sequence":1,"revision":2}}"#
        let secret = try SinkSecret("example.com\n" + Self.key, of: .webhook)
        #expect(
            WebhookEncoder.signatures(
                "evt_000102030405060708090a0b0c0d0e0f_1", 1_795_515_145, Array(body.utf8),
                secret.keys) == ["v1,A5isz84qH7RFA6diT7By6zqyqh3Rmasqm8v2WphgBFU="])
    }

    @Test func `a webhook gets one event, or several where it takes batches`() throws {
        let one = try request(.webhook, Self.key)
        #expect(one.headers[0] == "Content-Type: application/cloudevents+json")
        #expect(one.headers[1] == "webhook-id: evt_\(Self.cluster)_1")
        #expect(one.headers[2] == "webhook-timestamp: 1795515145")
        let text = String(decoding: one.body, as: UTF8.self)
        #expect(text.hasPrefix(#"{"specversion":"1.0","id":"1","#))
        #expect(text.hasSuffix(#","data":\#(Self.row)}"#))
        let second = Self.row.replacing(#""sequence":1"#, with: #""sequence":4"#)
        let both = try request(
            .webhook, Self.key + "\n" + Self.key, [.batches, .withoutNotes],
            rows: [Self.row, second])
        #expect(both.headers[0] == "Content-Type: application/cloudevents-batch+json")
        #expect(both.headers[1] == "webhook-id: evt_\(Self.cluster)_1_4")
        // One signature for each secret.
        #expect(both.headers[3].split(separator: " ").count == 3)
        let batch = String(decoding: both.body, as: UTF8.self)
        #expect(batch.hasPrefix("[{") && batch.hasSuffix("}]") && batch.contains(#"},{"specv"#))
        #expect(!batch.contains("notes") && batch.contains(#"-07:00","updated_in":"filemaker""#))
    }

    @Test func `Splunk gets events one behind the other`() throws {
        let request = try request(.splunk, "T-1", rows: [Self.row, Self.row])
        #expect(request.headers.contains("Authorization: Splunk T-1"))
        let event =
            #"{"time":1795515145.410,"host":"fms-01","source":"daybook:planox2","#
            + #""sourcetype":"daybook:event","event":\#(Self.namedRow),"#
            + #""fields":{"unique_id":"CASE-a1"}}"#
        #expect(String(decoding: request.body, as: UTF8.self) == event + event)
    }

    @Test func `OTLP is what Google's library writes`() throws {
        let request = try request(.otlp, "X-Key: k")
        #expect(request.headers == ["Content-Type: application/x-protobuf", "X-Key: k"])
        #expect(Hex.encode(request.body) == Self.protobuf.filter { $0 != "\n" })
    }

    @Test(arguments: [0, 1, 110, 125, 126, 127, 128, 16_370, 16_381, 16_383, 16_384, 3_000_000])
    func `an attribute written in place equals nested messages`(length: Int) {
        let text = String(repeating: "x", count: length)
        var (value, pair) = (ProtobufWriter(), ProtobufWriter())
        value.append(1, text)
        pair.append(1, "daybook.notes")
        pair.append(2, value)
        var (nested, direct) = (ProtobufWriter(), ProtobufWriter())
        nested.append(6, pair)
        direct.append(attribute: "daybook.notes", text, 6)
        #expect(direct.bytes == nested.bytes)
    }

    @Test func `a run of one application and host is one resource`() throws {
        let other = Self.row.replacing("fms-01", with: "fms-02")
        let body = try request(.otlp, "", rows: [Self.row, Self.row, other, Self.row]).body
        var reader = ProtobufReader(body[...])
        var records: [Int] = []
        while let field = reader.next() {
            guard case .bytes(let resourceLogs) = field.value else { continue }
            var parts = ProtobufReader(resourceLogs)
            while let part = parts.next() {
                guard part.number == 2, case .bytes(let scopeLogs) = part.value else { continue }
                var inner = ProtobufReader(scopeLogs)
                var count = 0
                while let field = inner.next() { count += field.number == 2 ? 1 : 0 }
                records.append(count)
            }
        }
        #expect(records == [2, 1, 1])
    }

    @Test func `a syslog message has its length in front, and leaves out notes that are too long`()
        throws
    {
        let message =
            "<110>1 2026-11-24T10:12:25.410000Z fms-01 daybook - event - \(Self.namedRow)"
        let short = try request(.syslog, "")
        #expect(String(decoding: short.body, as: UTF8.self) == "\(message.utf8.count) \(message)")
        let long = Self.row.replacing("Übung", with: String(repeating: "ü", count: 4_096))
            .replacing("fms-01", with: "a host")
        let cut = String(decoding: try request(.syslog, "", rows: [long]).body, as: UTF8.self)
        #expect(cut.hasSuffix(#"66aa","daybook_log":"\#(Self.cluster)","notes_cut":true}"#))
        #expect(cut.contains("Z - daybook - event - {") && !cut.contains("ü"))
        #expect(cut.utf8.count < SyslogEncoder.messageBytes)
    }

    @Test func `rows that nobody can read are passed on`() throws {
        let rows = ["{\"sequence\":7", "[]", "{\"erased\":true,\"sequence\":9}"]
        for kind in Sink.Kind.allCases {
            let token =
                kind == .splunk || kind == .pagerduty ? String(repeating: "t", count: 32) : ""
            let secret = kind == .webhook ? Self.key : token
            #expect(try !request(kind, secret, .batches, rows: rows).body.isEmpty)
            #expect(try !request(kind, secret, .withoutNotes, rows: [rows[1]]).body.isEmpty)
        }
    }

    @Test(arguments: [
        (200, "", SinkOutcome.taken), (204, "", .taken),
        (302, "", .later("HTTP 302: redirects are not followed")),
        (400, "", .refused("HTTP 400")), (413, "", .refused("HTTP 413")),
        (401, "", .paused("HTTP 401")), (410, "", .paused("HTTP 410")),
        (422, "", .refused("HTTP 422")), (404, "", .later("HTTP 404")),
        (402, "", .later("HTTP 402")), (415, "", .later("HTTP 415")),
        (429, "7", .later("HTTP 429", seconds: 7)), (503, "soon", .later("HTTP 503")),
    ])
    func `an answer means what its status says`(
        _ status: Int, _ patience: String, _ outcome: SinkOutcome
    ) {
        var head = HTTPResponseHead(status: status)
        if !patience.isEmpty { head.headers = [("retry-after", patience)] }
        for kind in [Sink.Kind.webhook, .splunk, .otlp] where status != 204 || kind == .webhook {
            let form = SinkEncoder(Sink(kind, address: ""), cluster: Self.cluster, version: "")
            #expect(form.outcome(head, []) == outcome)
        }
    }

    @Test(arguments: 0..<20 as Range<UInt64>)
    func `a date in Retry-After counts from the response's date`(seed: UInt64) {
        var random = RandomSource(seed: seed)
        let start: Int64 = random.below(4_000_000_000)
        let seconds: Int64 = 1 + random.below(100_000)
        var date = HTTPDate()
        var head = HTTPResponseHead(status: 503)
        for (name, time) in [("date", start), ("retry-after", start + seconds)] {
            date.advance(to: Timestamp(microseconds: time * 1_000_000))
            head.headers.append((name, date.text))
        }
        let form = SinkEncoder(
            Sink(.webhook, address: ""), cluster: Self.cluster, version: "")
        #expect(form.outcome(head, []) == .later("HTTP 503", seconds: UInt64(seconds)))
        for _ in 0..<200 {
            var damaged: [UInt8] = Array(date.text.utf8)
            damaged[random.below(damaged.count)] = UInt8(32 + random.below(95 as Int))
            let text = String(decoding: damaged, as: UTF8.self)
            guard let time = HTTPDate.timestamp(text), time.microseconds >= 0 else { continue }
            var again = HTTPDate()
            again.advance(to: time)
            #expect(again.text.dropFirst(5) == text.suffix(24))
        }
    }

    @Test func `Splunk and OTLP say more in the body`() {
        func outcome(_ kind: Sink.Kind, _ status: Int, _ body: [UInt8]) -> SinkOutcome {
            SinkEncoder(Sink(kind, address: ""), cluster: Self.cluster, version: "")
                .outcome(HTTPResponseHead(status: status), body)
        }
        func splunk(_ body: String) -> SinkOutcome { outcome(.splunk, 400, Array(body.utf8)) }
        #expect(
            splunk(#"{"text":"Invalid data format","code":6,"invalid-event-number":3}"#)
                == .refused("HTTP 400 with Splunk's code 6", event: 3))
        // A wrong index would refuse every event, so the sink pauses.
        #expect(
            splunk(#"{"text":"Incorrect index","code":7,"invalid-event-number":0}"#)
                == .paused("HTTP 400 with Splunk's code 7"))
        #expect(outcome(.otlp, 200, [0x0A, 0]) == .taken)
        #expect(
            outcome(.otlp, 200, [0x0A, 5, 8, 2, 0x12, 1, 0x78])
                == .takenInPart("2 of the events were rejected", rejected: 2, message: "x"))
        // A response that was cut, and one in JSON.
        #expect(outcome(.otlp, 200, [0x0A, 90, 8, 2, 0x12, 86, 0x78]).receiverMessage == "x")
        let json: String = #"{"partialSuccess":{"rejectedLogRecords":"3"}}"#
        #expect(outcome(.otlp, 202, Array(json.utf8)).reason == "3 of the events were rejected")
        for kind in [Sink.Kind.otlp, .splunk] {
            #expect(outcome(kind, 200, Array("\n<HTML><p>Log in".utf8)).reason != nil)
            #expect(outcome(kind, 200, Array(#"{"text":"Success","code":0}"#.utf8)) == .taken)
        }
        #expect(outcome(.splunk, 200, Array(#"{"code":17}"#.utf8)).reason != nil)
        #expect(outcome(.otlp, 200, [0x0A, 0xFF, 0xFF]) == .taken)
    }

    @Test func `a secret names its host, and is what its receiver needs`() throws {
        #expect(try SinkSecret("  Example.com \r\n\r\n t \n", of: .splunk).host == "example.com")
        for (text, kind) in [
            ("", .syslog), ("a b\n", .syslog), ("a.b\n", .webhook), ("a.b\nwhsec_AAAA", .webhook),
            ("a.b", .splunk), ("a.b\nt\nu", .splunk), ("a.b\nno header", .otlp),
            ("a.b\nx: \u{1}", .otlp), ("a.b\n: x", .otlp),
        ] as [(String, Sink.Kind)] {
            #expect(throws: SinkSecret.Defect.self) { try SinkSecret(text, of: kind) }
        }
    }

    /// The request for `row`, as opentelemetry-proto of PyPI serialises it.
    private static let protobuf = """
        0aa8060a520a190a0c736572766963652e6e616d6512090a07706c616e6f78320a1e0a11736572766963652e
        6e616d65737061636512090a07646179626f6f6b0a150a09686f73742e6e616d6512080a06666d732d303112
        d1050a0e0a07646179626f6f6b1203302e3212be05098034fffe82f3ea1810091a04494e464f2a3d0a3b5374
        6172747570206f6e20666d732d303120696e20506c616e6f58322e666d7031323a2066696e69736865642061
        667465722035392e3837372073321d0a0e6c6f672e7265636f72642e756964120b0a09434153452d61312f32
        321e0a11646179626f6f6b2e756e697175655f696412090a07434153452d613132200a13646179626f6f6b2e
        7363726970745f6e616d6512090a075374617274757032240a11646179626f6f6b2e66696c655f6e616d6512
        0f0a0d506c616e6f58322e666d70313232350a12646179626f6f6b2e73746172745f74696d65121f0a1d3230
        32362d31312d32345430333a31313a32352e3132332d30373a303032300a11646179626f6f6b2e73746f705f
        74696d65121b0a19323032362d31312d32345430333a31323a32352d30373a3030322b0a0d646179626f6f6b
        2e6e6f746573121a0a185b22c39c62756e67222c7b226572726f72223a3430317d5d32210a12646179626f6f
        6b2e757064617465645f696e120b0a0966696c656d616b657232160a10646179626f6f6b2e73657175656e63
        651202180132160a10646179626f6f6b2e7265766973696f6e1202180232280a12646179626f6f6b2e777269
        7474656e5f627912120a103030313132323333343435353636616132570a11646179626f6f6b2e6c6561665f
        6861736812420a40383430303766663239343336663263316534386130343561386463633637323731336165
        3464616338383430386635666266353836663461313162653234653132310a0b646179626f6f6b2e6c6f6712
        220a20303030313032303330343035303630373038303930613062306330643065306632250a18646179626f
        6f6b2e6475726174696f6e5f7365636f6e6473120921c74b378941f04d40598034fffe82f3ea186216646179
        626f6f6b2e6576656e742e7265636f72646564
        """
}

/// Where a gateway hands events to. Nothing here is connected to.
@Suite struct SinkReachTests {
    @Test(arguments: [
        ("93.184.216.34", true), ("10.1.2.3", false), ("100.64.0.1", false), ("127.0.0.1", false),
        ("169.254.169.254", false), ("172.31.0.1", false), ("172.32.0.1", true),
        ("192.168.0.1", false), ("192.0.2.1", false), ("198.19.0.1", false), ("0.0.0.0", false),
        ("224.0.0.1", false), ("255.255.255.255", false), ("2606:2800:220:1::1", true),
        ("::1", false), ("::", false), ("fe80::1", false), ("fd00::1", false), ("ff02::1", false),
        ("::ffff:10.0.0.1", false), ("::ffff:93.184.216.34", true), ("64:ff9b::a00:1", false),
        ("2002:a00:1::1", false), ("2001::1", false), ("2001:db8::1", false), ("3fff::1", false),
    ])
    func `public addresses get events by TLS, and no others`(_ text: String, _ isPublic: Bool)
        throws
    {
        let address = try #require(ClientAddress(text.utf8))
        func refuses(_ allowed: [String], isSecure: Bool) -> Bool {
            SinkReach(allowed: allowed)
                .refusal(of: address, host: "Hooks.example.com", isSecure: isSecure) != nil
        }
        #expect(refuses([], isSecure: true) != isPublic)
        #expect(refuses([], isSecure: false))
        #expect(refuses(["10.0.0.0/32", "example.com"], isSecure: true) != isPublic)
        #expect(!refuses([text], isSecure: false))
        #expect(!refuses(["hooks.example.com"], isSecure: false))
    }

    @Test func `an address is a URL of its kind, without a user`() throws {
        let hook = try ServiceAddress("https://example.com/a/?b=c")
        #expect(hook.authority == "example.com:443" && hook.target == "/a/?b=c" && hook.isSecure)
        #expect(try ServiceAddress("http://[::1]:80?x").target == "/?x")
        #expect(try ServiceAddress("tls://h", [.tls, .tcp]).authority == "h:6514")
        for text in [
            "example.com", "https://", "https://a@b", "https://a#b", "https://a b", "https://a:0",
            "https://a:x", "https://:1", "tls://h", "https://a/\"",
        ] {
            #expect(throws: ServiceAddress.Defect.self) { try ServiceAddress(text) }
        }
        #expect(throws: ServiceAddress.Defect.self) { try ServiceAddress("tls://h/x", [.tls]) }
    }
}
