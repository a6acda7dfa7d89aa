import Ledger
import Records
import Testing

@testable import Gateway

@Suite struct BulkReadingTests {
    /// A word for each event of the body, `unique_id` or what was refused, in order.
    private func read(
        _ body: String, isArray: Bool = false, token: TestGateway.Token = TestGateway.application
    ) throws -> [String] {
        var gateway = TestGateway()
        let authority = try #require(
            gateway.core.state.directory?.authority(of: token.row.id, application: ""))
        // Between a head and the next request, as in a connection's buffer.
        let (head, next) = (Array("POST {[\n".utf8), Array("\n[{]}".utf8))
        var bulk = try BulkParsing(
            head + Array(body.utf8) + next, in: head.count..<head.count + body.utf8.count,
            isArray: isArray, credential: Credential(authority))
        // In many steps, as a gateway does.
        while try !bulk.check(byteCount: 3) {}
        var words: [String] = []
        var draftBytes = 0
        while true {
            let offset = bulk.offset
            let next = bulk.nextEvent(in: &gateway.core)
            // An escape or a character at the end of a turn is read whole.
            #expect(bulk.offset - offset < GatewayLimits.searchedBytes + 16)
            switch next {
            case .end: return words
            case .unfinished: continue
            case .refused(let refusal):
                words.append(Self.text(refusal))
                #expect(
                    gateway.core.features.events.draft.count == draftBytes,
                    "a refused event left a draft")
            case .event(let uniqueID, let expected, let refusalOfNew):
                words.append(
                    String(decoding: uniqueID, as: UTF8.self)
                        + (refusalOfNew.map { " or \(Self.text($0))" }
                            ?? expected.map { " expects \($0)" } ?? ""))
                let draft = gateway.core.features.events.draft
                let view = try RecordView(decoding: draft.span, at: draftBytes, end: draft.count)
                #expect(Array(draft[view.uniqueID]) == uniqueID)
                draftBytes = draft.count
                #expect(view.range.upperBound == draftBytes)
            }
        }
    }

    private static func text(_ refusal: Refusal) -> String {
        "\(refusal.status.slug)"
            + refusal.faults.map { " \($0.parameter) \($0.kind.rawValue)" }.joined()
    }

    private func event(_ id: String, _ more: String = "") -> String {
        "{\"unique_id\":\"\(id)\",\"script_name\":\"s\",\"host_name\":\"h\",\"file_name\":\"f\","
            + "\"start_time\":\"2026-11-24\"\(more)}"
    }

    @Test func `lines come out in order, blank ones skipped, the last with or without its end`()
        throws
    {
        let lines = [event("a"), "", " \t\r", event("b", ",\"expected_revision\":2"), event("c")]
        let expected = ["a", "b expects 2", "c"]
        #expect(try read(lines.joined(separator: "\n")) == expected)
        #expect(try read(lines.joined(separator: "\r\n") + "\n\n") == expected)
        #expect(try read("") == [])
        #expect(try read("\n \n") == [])
    }

    @Test func `a lone carriage return ends a line between two objects, and is white space else`()
        throws
    {
        let lines = [event("a"), event("b"), event("c")]
        #expect(try read(lines.joined(separator: "\r") + "\r") == ["a", "b", "c"])
        #expect(try read(lines.joined(separator: "\r\r \r")) == ["a", "b", "c"])
        let pretty = event("a", ",\r\"notes\":[\r{},\r{}\r]\r").replacing("{\"", with: "{\r\"")
        #expect(try read(pretty + "\r\n" + pretty) == ["a", "a"])
        #expect(try read("7\r" + lines[0] + "\n" + lines[1]) == ["invalid-encoded-params", "b"])
    }

    @Test func `a byte order mark in front of the body is passed over`() throws {
        let mark = "\u{FEFF}"
        #expect(try read(mark + event("a") + "\n" + event("b")) == ["a", "b"])
        #expect(try read(mark + "[\(event("a"))]", isArray: true) == ["a"])
    }

    @Test func `no body is read for longer than a turn, whatever it has between events`() throws {
        let long = String(repeating: " \n", count: GatewayLimits.searchedBytes)
        let wide = String(repeating: " ", count: 2 * GatewayLimits.searchedBytes)
        let notes = ",\"notes\":[\"\(String(repeating: "n", count: 60_000))\"]"
        let fill = String(repeating: "x", count: GatewayLimits.bodyBytes + 1)
        #expect(
            try read(long + event("a", notes) + "\n" + wide + event("b") + wide + "\n" + fill)
                == ["a", "b", "payload-too-large"])
        #expect(try read(long) == [] && read(wide) == [])
    }

    @Test func `a faulty line is refused alone`() throws {
        let lines = [
            event("a"), "{", "[]", "7", "{}", "{\"a\":1,\"a\":2}", "{\"unique_id\":\"x\"}",
            event("b", ",\"notes\":\"n\""), event("c", ",\"application\":\"planoblue\""),
            event("d", ",\"application\":\"planoorder\""), event("e", ",\"application\":4"),
            event("f") + event("g"), event("h"),
        ]
        #expect(
            try read(lines.joined(separator: "\n")) == [
                "a", "invalid-encoded-params", "no-params-decoded", "no-params-decoded",
                "no-params-decoded", "invalid-encoded-params",
                "missing-param script_name missing host_name missing file_name missing"
                    + " start_time missing",
                "invalid-param notes wrong type", "invalid-param application unrecognized",
                "permission-denied", "invalid-param application wrong type",
                "invalid-encoded-params", "h",
            ])
    }

    @Test func `the elements of an array are judged like lines`() throws {
        let noted: String = event("b", ",\"notes\":[1]")
        let reversed: String = event("c", ",\"stop_time\":\"2026-11-23\"")
        let body: String =
            "[ " + event("a") + ", 7, [], {},\n\(noted), {\"unique_id\":null}, \(reversed)]"
        #expect(
            try read(body, isArray: true) == [
                "a", "no-params-decoded", "no-params-decoded", "no-params-decoded", "b",
                "missing-param unique_id missing script_name missing host_name missing"
                    + " file_name missing start_time missing",
                "c or invalid-param stop_time before start_time",
            ])
        #expect(try read("[]", isArray: true) == [])
        let faulty = ["{\"a\":1,\"a\":1}", "nope", "{\"a\":[}]", event("a") + event("b")]
        #expect(
            try read("[" + (faulty + [event("c")]).joined(separator: ",") + "]", isArray: true)
                == faulty.map { _ in "invalid-encoded-params" } + ["c"])
    }

    @Test(arguments: ["", "{", "[1", "[1]]", "[1}", "[\"a]", "[\"\n\"]", "[[1]", "[1,,2]"])
    func `an array that has no end, or another one, is refused whole`(body: String) {
        #expect(throws: Refusal.self) { _ = try read(body, isArray: true) }
    }

    @Test func `a defect's place is counted from the start of the body`() {
        let refusal = #expect(throws: Refusal.self) { _ = try read("[1]]", isArray: true) }
        #expect(refusal?.message.hasSuffix(" at byte 3.") == true)
    }

    @Test func `a defect is named in words`() {
        let refusal = #expect(throws: Refusal.self) { _ = try read("[,1]", isArray: true) }
        #expect(refusal?.message.hasSuffix(": unexpected character at byte 1.") == true)
    }

    @Test(arguments: ["{}", "7", "null", "\"x\""])
    func `JSON that is no array is refused whole`(body: String) {
        let refusal = #expect(throws: Refusal.self) { _ = try read(body, isArray: true) }
        #expect(refusal?.status == .noParamsDecoded)
    }

    @Test func `an event that is longer than a body of its own may be is refused alone`() throws {
        let limit = GatewayLimits.bodyBytes
        let fits = event("b", String(repeating: " ", count: limit - event("b").utf8.count))
        let long = "[" + String(repeating: "0,", count: limit / 2) + "0]"
        let events = [event("a"), long, fits, event("c")]
        let expected = ["a", "payload-too-large", "b", "c"]
        #expect(try read(events.joined(separator: "\n")) == expected)
        #expect(try read("[" + events.joined(separator: ",") + "]", isArray: true) == expected)
    }

    @Test func `an administrator's events may name any application, or none`() throws {
        let lines = [event("a", ",\"application\":\"planoorder\""), event("b")]
        #expect(
            try read(lines.joined(separator: "\n"), token: TestGateway.administrator)
                == ["a", "b"])
    }

    @Test func `an application that is deleted during a bulk post takes no further event`() throws {
        var gateway = TestGateway()
        gateway.make(.createApplication(slug: "brief", name: "Brief"), at: gateway.wall)
        let authority: Authority = try #require(
            gateway.core.state.directory?.authority(
                of: TestGateway.administrator.row.id, application: ""))
        let line: String = event("a", ",\"application\":\"brief\"") + "\n"
        let body: [UInt8] = Array((line + line).utf8)
        var bulk = try BulkParsing(
            body, in: 0..<body.count, isArray: false, credential: Credential(authority))
        guard case .event = bulk.nextEvent(in: &gateway.core) else {
            Issue.record("the first event was refused")
            return
        }
        gateway.make(.deleteApplication(slug: "brief"), at: gateway.wall)
        guard case .refused(let refusal) = bulk.nextEvent(in: &gateway.core) else {
            Issue.record("the second event was accepted")
            return
        }
        #expect(refusal.faults.map(\.parameter) == ["application"])
    }
}
