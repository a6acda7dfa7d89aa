import Bytes
import Testing

@testable import Delivery

/// Tests of how an SMTP server's replies decide a mail's outcome.
@Suite struct SMTPDialogueTests {
    private static let password: [String] = ["PLAIN", "LOGIN"]
    private static let opening: [String] = ["220 mail", "250 mail"]
    private static let ending: [String] = ["250 ok", "250 ok", "354 go", "250 queued"]

    /// The outcome, if the connection is lost after `lines`.
    private func outcome(
        _ lines: [String], _ encryption: SMTPEncryption = .implicit, login: [String] = [],
        needsUTF8: Bool = false
    ) -> MailFailure? {
        var dialogue = SMTPDialogue(
            encryption: encryption, mechanisms: login, needsUTF8: needsUTF8)
        for line in lines {
            guard dialogue.receive(Array("\(line)\r\n".utf8)) else { break }
        }
        return dialogue.outcome(transferError: .init(.other, "lost")).map {
            MailFailure($0.kind, $0.reason)
        }
    }

    @Test func `a mail is delivered by the reply to it, whatever follows`() {
        #expect(outcome(Self.opening + Self.ending) == nil)
        #expect(outcome(Self.opening + Self.ending + ["garbage", "421 bye"]) == nil)
    }

    @Test func `only a connection that ends after the message leaves the mail in doubt`() {
        let lines: [String] = Self.opening + Self.ending
        for count in 0..<lines.count {
            let kind: MailFailure.Kind = count == lines.count - 1 ? .unanswered : .passing
            #expect(outcome(Array(lines.prefix(count)))?.kind == kind)
        }
        #expect(outcome(lines.dropLast() + ["HTTP/1.1 200 OK"])?.kind == .unanswered)
        #expect(outcome(lines.dropLast() + ["250-queued"])?.kind == .unanswered)
    }

    @Test(arguments: ["5.1.1", "5.1.2", "5.1.3", "5.1.6", "5.1.10"])
    func `an unknown recipient is given up`(status: String) {
        let refusal: [String] = ["550-\(status) <a@b.c>", "550 \(status) is unknown"]
        #expect(
            outcome(Self.opening + ["250 ok"] + refusal)
                == MailFailure(
                    .lasting,
                    "the mail server does not know the recipient (SMTP 550 \(status) to RCPT TO)"))
        #expect(outcome(Self.opening + refusal)?.kind == .passing)
    }

    @Test(arguments: [
        ("550 relay not permitted", "550"), ("554 5.7.1 denied", "554 5.7.1"),
        ("550 5.1.0 sender", "550 5.1.0"), ("553 5.1.8 sender", "553 5.1.8"),
        ("450 4.1.1 later", "450 4.1.1"), ("450 5.1.1 mixed", "450"), ("550 5.1.1.1", "550"),
        ("552", "552"),
    ])
    func `other refusals are retried`(line: String, shown: String) {
        for (before, step) in [
            (["250 ok"], "RCPT TO"), (Array(Self.ending.dropLast()), "the mail"),
        ] {
            let failure = outcome(Self.opening + before + [line])
            #expect(failure?.kind == .passing)
            #expect(failure?.reason.hasSuffix("(SMTP \(shown) to \(step))") == true)
        }
    }

    @Test(arguments: ["535 5.7.139 disabled", "534 disabled"])
    func `a refused login keeps the server's words apart from its reason`(line: String) {
        var dialogue = SMTPDialogue(encryption: .implicit, mechanisms: ["LOGIN"], needsUTF8: false)
        for reply in ["220 mail", "250 AUTH LOGIN", line] {
            _ = dialogue.receive(Array(reply.utf8))
        }
        let failure = dialogue.outcome(transferError: nil)
        #expect(
            failure?.reason
                == "the mail server refused the login (SMTP \(line.dropLast(9)) to AUTH)")
        #expect(failure?.reply == line)
    }

    @Test func `a silent port suggests TLS, unless that is in use`() {
        for encryption in [SMTPEncryption.required, .implicit] {
            let dialogue = SMTPDialogue(encryption: encryption, mechanisms: [], needsUTF8: false)
            let reason = dialogue.outcome(transferError: .init(.timedOut, "no connection in time"))?
                .reason
            #expect(reason?.contains("smtps://") == (encryption == .required))
        }
    }

    @Test func `advice follows the kind of a transfer's error, not its words`() {
        func reason(_ encryption: SMTPEncryption, _ error: SMTPDialogue.TransferError) -> String? {
            SMTPDialogue(encryption: encryption, mechanisms: [], needsUTF8: false)
                .outcome(transferError: error)?.reason
        }
        #expect(reason(.implicit, .init(.notTLS, "lost"))?.hasSuffix("STARTTLS (smtp://)") == true)
        #expect(reason(.required, .init(.notTLS, "lost")) == "lost")
        #expect(reason(.implicit, .init(.other, "does not speak TLS")) == "does not speak TLS")
        #expect(reason(.required, .init(.other, "not in time")) == "not in time")
    }

    @Test func `a configured login is never left out`() {
        let offer: [String] = ["220 mail", "250-mail", "250 AUTH CRAM-MD5 LOGIN"]
        let accepted: [String] = offer + ["334 UGFzc3dvcmQ6", "235 ok"] + Self.ending
        #expect(outcome(accepted, login: Self.password) == nil)
        #expect(
            outcome(offer + Self.ending, login: Self.password)?.reason
                == "the mail server gave an unexpected reply (SMTP 250 to AUTH)")
        #expect(
            outcome(Self.opening + Self.ending, login: Self.password)?.reason
                == "the server offers no login by PLAIN or LOGIN")
        #expect(
            outcome(accepted, login: ["XOAUTH2"])?.reason
                == "the server offers no login by XOAUTH2, only by CRAM-MD5, LOGIN")
    }

    @Test func `offers made before STARTTLS do not count`() {
        let lines: [String] =
            ["220 mail", "250-AUTH PLAIN", "250-SMTPUTF8", "250 STARTTLS", "220 go", "250 mail"]
            + Self.ending
        #expect(outcome(lines, .required) == nil)
        #expect(outcome(lines, .required, login: Self.password)?.reason.contains("login") == true)
        #expect(outcome(lines, .required, needsUTF8: true)?.reason.contains("SMTPUTF8") == true)
    }

    @Test func `plain text follows a refused STARTTLS only if allowed and without a login`() {
        let refused: [String] = ["220 mail", "250-AUTH PLAIN", "250 STARTTLS", "454 4.7.0 no"]
        let failure = MailFailure(
            .passing, "the mail server refused to start TLS (SMTP 454 4.7.0 to STARTTLS)")
        #expect(outcome(refused + Self.ending, .opportunistic) == nil)
        #expect(outcome(refused + Self.ending, .required) == failure)
        #expect(outcome(refused + ["235 ok"], .opportunistic, login: Self.password) == failure)
        #expect(
            outcome(Self.opening + Self.ending, .required)?.reason
                == "the server does not offer STARTTLS")
    }

    @Test func `damaged dialogues succeed only with every step, and are never quoted`() {
        let lines: [[UInt8]] =
            (["220 mail", "250 STARTTLS", "220 go", "250 AUTH LOGIN", "334 x", "235 ok"]
            + Self.ending).map { Array("\($0) a@b.c\r\n".utf8) }
        var random = RandomSource(seed: 25)
        var deliveries: Int = 0
        for _ in 0..<3_000 {
            var damaged: [[UInt8]] = lines
            let index: Int = random.below(damaged.count)
            let offset: Int = random.below(damaged[index].count)
            switch random.below(4) {
            case 0: damaged.remove(at: index)
            case 1: damaged.swapAt(index, random.below(damaged.count))
            case 2: damaged[index].removeSubrange(offset...)
            default: damaged[index][offset] = UInt8(truncatingIfNeeded: random.next())
            }
            var dialogue = SMTPDialogue(
                encryption: .required, mechanisms: Self.password, needsUTF8: false)
            for line in damaged { _ = dialogue.receive(line) }
            if let failure = dialogue.outcome(transferError: nil) {
                #expect(failure.kind != .lasting && !failure.reason.contains("@"))
                continue
            }
            deliveries += 1
            let codes: [String] = damaged.map { String(decoding: $0.prefix(3), as: UTF8.self) }
            #expect(codes.filter { ["220", "235", "354"].contains($0) }.count >= 4, "\(codes)")
            #expect(codes.last?.hasPrefix("2") == true, "\(codes)")
        }
        #expect((100..<2_900).contains(deliveries))
    }
}

/// Tokens for XOAUTH2.
@Suite struct OAuthClientTests {
    private func token(_ text: String, status: Int = 200) throws -> OAuthClient.Token {
        try OAuthClient.token(status: status, body: Array(text.utf8))
    }

    @Test func `the secret cannot add a field to the request`() {
        let client = OAuthClient(id: "i-1", secret: "a&b=c+ ü", scope: "x:/.d")
        #expect(
            String(decoding: client.requestBody, as: UTF8.self)
                == "grant_type=client_credentials&client_id=i-1&client_secret=a%26b%3Dc%2B%20%C3%BC"
                + "&scope=x%3A%2F.d")
    }

    @Test(arguments: [
        ("3600", 1_800), ("\"3600\"", 1_800), ("-1", 0), ("9223372036854775807", 43_200),
        ("null", 150),
    ])
    func `a token is used for half of its lifetime`(lifetime: String, seconds: Int) throws {
        let found: OAuthClient.Token = try token(
            "{\"access_token\":\"t\",\"expires_in\":\(lifetime)}")
        #expect(found.value == "t" && found.reuseSeconds == UInt64(seconds))
    }

    @Test(arguments: [
        (401, #"{"error":"invalid_client","error_description":"secret"}"#, "401 invalid_client"),
        (400, #"{"error":"secret"}"#, "400 without a token"),
        (302, #"{"access_token":"t"}"#, "302 without a token"),
        (200, #"{"access_token":"t\r\nDATA"}"#, "200 without a token"),
        (200, "[1]", "200 without a token"), (502, "<html>", "502 without JSON"),
    ])
    func `a refusal is retried, and its text is not quoted`(
        status: Int, body: String, shown: String
    ) {
        #expect(throws: MailFailure(.passing, "no OAuth token: HTTP \(shown)")) {
            try token(body, status: status)
        }
    }

    @Test func `a damaged response gives a printable token or a failure`() {
        let response: [UInt8] = Array(#"{"access_token":"abc.def","expires_in":3599}"#.utf8)
        var random = RandomSource(seed: 6_749)
        var tokens: Int = 0
        for _ in 0..<2_000 {
            var body: [UInt8] = response
            body[random.below(body.count)] = UInt8(truncatingIfNeeded: random.next())
            guard let token = try? OAuthClient.token(status: 200, body: body) else { continue }
            tokens += 1
            #expect(token.value.utf8.allSatisfy { (0x21...0x7E).contains($0) })
            #expect(token.reuseSeconds <= 43_200)
        }
        #expect((1..<2_000).contains(tokens))
    }
}
