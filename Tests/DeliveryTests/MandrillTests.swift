import Bytes
import JSON
import Ledger
import PeerWire
import Records
import Testing

@testable import ClusterClient
@testable import Delivery

@Suite struct MandrillTests {
    private static func foreign(_ status: Int, _ kind: MailFailure.Kind) -> MailFailure {
        MailFailure(kind, "HTTP \(status), and no answer of Mandrill's in it")
    }

    private static func event(_ script: String = "Nightly\u{7}") throws -> MailOrder {
        var bytes: [UInt8] = []
        bytes.append(counted: "longer than 1 s -> a@b.c")
        bytes.append(littleEndian: UInt64(5))
        bytes.append(littleEndian: UInt32(2))
        for text in ["planox2", "id-1", script, "fms-01", "2026-11-24", ""] {
            bytes.append(counted: text)
        }
        var cursor = ByteCursor(0..<bytes.count)
        return MailOrder(
            recipient: "a@b.c", subject: .alert(try AlertedEvent(&cursor, bytes.span)))
    }

    @Test func `a rejected sender is not the recipient's fault`() {
        #expect(MailFailure.isUnknownAddress("rejected: hard-bounce"))
        #expect(!MailFailure.concernsAddress("rejected: unsigned"))
    }

    @Test func `a mail has Mandrill's form, and one name in all its attempts`() throws {
        let rules = try MailRules("from = The Daybook <audit@b.c>")
        let name = Mandrill.name(of: 7, cluster: Identifier(high: 1, low: 2))
        let letter = try MailLetter(
            name: name, recipient: "a@b.c", text: MailText(try Self.event(), user: nil),
            rules: rules)
        let body: [UInt8] = Mandrill.body(key: Array("secret".utf8), letter)
        #expect(
            String(decoding: body, as: UTF8.self) == #"""
                {"key":"secret","message":{"subject":"Daybook: Nightly  on fms-01","text":"An event matches the rule\u000a\u000a    longer than 1 s -> a@b.c\u000a\u000ascript_name: Nightly \u000ahost_name: fms-01\u000astart_time: 2026-11-24\u000astop_time: none yet\u000aunique_id: id-1\u000aapplication: planox2\u000arevision: 2\u000asequence: 5\u000a","from_email":"audit@b.c","from_name":"The Daybook","to":[{"email":"a@b.c","type":"to"}],"headers":{"X-Daybook-Mail":"\#(name)"},"important":false,"track_opens":false,"track_clicks":false,"merge":false,"tags":["daybook-alert"],"metadata":{"daybook_mail":"\#(name)"}},"async":false}
                """#)
    }

    @Test func `nothing in an event looks like another line of the mail`() throws {
        let script = "x\nunique_id: forged\r\u{85}\u{2028}y"
        let text = MailText(try Self.event(script), user: nil)
        #expect(text.subject.split(whereSeparator: \.isNewline).count == 1)
        let lines = text.body.split(whereSeparator: \.isNewline)
        #expect(lines.filter { $0.hasPrefix("unique_id:") } == ["unique_id: id-1"])
        #expect(lines.contains("script_name: x unique_id: forged   y"), "\(text.body)")
    }

    @Test(
        arguments: [
            ("queued", ["attachments", "multiple-recipients", "sending-backlogged"], nil),
            (
                "queued",
                [
                    "free-trial-sends-exhausted", "hourly-quota-exhausted", "monthly-limit-reached",
                    "sending-paused", "sending-suspended", "account-suspended", "a-new-reason",
                ], .held
            ),
            ("rejected", ["unsigned", "invalid-sender", "test-mode-limit"], .passing),
            (
                "rejected",
                ["hard-bounce", "soft-bounce", "spam", "unsub", "custom", "invalid", "rule"],
                .lasting
            ),
        ] as [(String, [String], MailFailure.Kind?)])
    func `each documented reason is about the mail, the address or the account`(
        _ status: String, _ reasons: [String], _ kind: MailFailure.Kind?
    ) {
        let member = status == "queued" ? "queued_reason" : "reject_reason"
        for reason in reasons {
            let body = #"[{"status":"\#(status)","\#(member)":"\#(reason)"}]"#
            let found = Mandrill.refusal(
                status: 200, body: Array(body.utf8), key: [], recipient: "")
            #expect(found == kind.map { MailFailure($0, "\(status): \(reason)") })
            #expect(MailFailure.concernsAddress("\(status): \(reason)") == (kind == .lasting))
        }
    }

    @Test(
        arguments: [
            (200, #"[{"email":"a@b.c","status":"sent","reject_reason":null,"_id":"1"}]"#, nil),
            (200, #"[{"email":"a@b.c","status":"queued","_id":"1"}]"#, nil),
            (200, #"[{"email":"a@b.c","status":"scheduled","_id":"1"}]"#, nil),
            (
                200, #"[{"email":"a@b.c","status":"rejected","reject_reason":"hard-bounce"}]"#,
                MailFailure(.lasting, "rejected: hard-bounce")
            ),
            (
                200, #"[{"email":"a@b.c","status":"invalid"}]"#,
                MailFailure(.lasting, "invalid: no reason is given")
            ),
            (
                500, #"{"status":"error","code":-1,"name":"Invalid_Key","message":"bad key KEY"}"#,
                MailFailure(.passing, "Invalid_Key: bad key (the key)")
            ),
            (
                500, #"{"status":"error","name":"ValidationError","message":"no mail to a@b.c"}"#,
                MailFailure(.passing, "ValidationError: no mail to (the address)")
            ),
            (200, "[]", foreign(200, .unanswered)),
            (200, #"{"status":"sent"}"#, foreign(200, .unanswered)),
            (500, #"[{"status":"sent"}]"#, foreign(500, .passing)),
            (502, "<html>", foreign(502, .passing)),
            (504, "<html>", foreign(504, .unanswered)),
        ] as [(Int, String, MailFailure?)])
    func `answers take a mail or say why not, without key and address`(
        _ status: Int, _ body: String, _ expected: MailFailure?
    ) {
        let found = Mandrill.refusal(
            status: status, body: Array(body.utf8), key: Array("KEY".utf8), recipient: "a@b.c")
        #expect(found == expected)
    }
}
