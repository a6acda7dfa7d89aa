import Monitoring
import Records
import Testing

struct RunRecordTests {
    private static func record(_ notes: String?) throws -> RunRecord {
        let bytes: [UInt8] = ListedLog.Run(start: 1_000_000, notes: notes).record
        let view = try RecordView(decoding: bytes.span, at: 0, end: bytes.count)
        return RunRecord(view, in: bytes.span, sequence: .zero)
    }

    private static let messages: [(String, String?)] = [
        (#"["started","Fehler 301: \u00fc\n"]"#, "Fehler 301: ü\n"),
        (#"[{"outcome":"failed","error":301,"message":"In use"}]"#, "error 301: In use"),
        (#"["error",{"Last_Error":"401","errors":[]}]"#, "Last_Error 401"),
        (#"[{"error":"Disk full","exit_code":0}]"#, "Disk full"),
        (#"[{"success":false,"rows":1.50}]"#, #"{"success":false,"rows":1.50}"#),
        (#"["error",{"outcome":"ok"}]"#, nil), ("[]", nil),
    ]

    @Test func `the message is what decided the outcome`() throws {
        for (notes, message) in Self.messages {
            #expect(try Self.record(notes).failureMessage == message, "\(notes)")
        }
    }

    @Test func `long texts are cut between characters`() throws {
        let record: RunRecord = try Self.record(
            "[\"error " + String(repeating: "€", count: 900) + "\"]")
        #expect(record.failureMessage == "error " + String(repeating: "€", count: 164) + "…")
        #expect(record.notesExcerpt == "error " + String(repeating: "€", count: 331) + "…")
        #expect(try Self.record(#"["a\"",{"b":1}]"#).notesExcerpt == "a\"\n{\"b\":1}")
        #expect(try Self.record(nil).notesExcerpt == "")
    }

    @Test func `next_due counts if it is an exact time after the start`() throws {
        let valid: String = #"{"next_due":"1970-01-01T00:00:02Z"}"#
        for other in [#""1970-01-01T00:00:01Z""#, #""1970-01-02 00:00:00""#, "5", "null", "[]"] {
            let note: String = "{\"next_due\":\(other)}"
            #expect(try Self.record("[\(note)]").nextDue == nil)
            #expect(try Self.record("[\(valid),\(note)]").nextDue?.microseconds == 2_000_000)
        }
        #expect(try Self.record("[[\(valid)]]").nextDue == nil)
    }
}
