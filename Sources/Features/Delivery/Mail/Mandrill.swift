import Bytes
import JSON
package import Records

// Mail by Mandrill's API 1.0, `messages/send`: what is posted, and what its answers mean.

/// One mail as it is written for people.
package struct MailText: Equatable, Sendable {
    package let subject: String
    package let body: String
    /// Empty if the name is unknown.
    package let recipientName: String
    /// Mandrill's name for mail of one kind.
    package let tag: String

    /// The text of a mail that is owed; `user` is whom a welcome is for, `console` where the web console is.
    package init(
        _ order: MailOrder, user: UserRow?, console: String? = nil,
        context: NoticeContext = NoticeContext()
    ) {
        switch order.subject {
        case .welcome:
            let names: [String] = [user?.firstName ?? "", user?.lastName ?? ""]
            let name: String = MailText.oneLine(names.filter { !$0.isEmpty }.joined(separator: " "))
            recipientName = name
            tag = "daybook-welcome"
            subject = "Welcome to Daybook"
            body =
                (name.isEmpty ? "Hello,\n\n" : "Hello \(name),\n\n")
                + "you are registered as a client now, and can log in with this e-mail address.\n"
        case .incidents(let notice):
            let text = NoticeText(notice, context, console: console)
            recipientName = ""
            tag = "daybook-incident"
            subject = MailText.oneLine(text.subject)
            body = text.mailBody
        case .findings(let notice):
            let text = FindingNoticeText(notice, context, console: console)
            (recipientName, tag) = ("", "daybook-finding")
            (subject, body) = (MailText.oneLine(text.subject), text.mailBody)
        case .alert(let event):
            recipientName = ""
            tag = "daybook-alert"
            let script = event.scriptName.cut(toBytes: 80)
            subject = MailText.oneLine("Daybook: \(script) on \(event.hostName)")
            let lines = [
                "script_name: \(event.scriptName)", "host_name: \(event.hostName)",
                "start_time: \(event.startTime)",
                "stop_time: \(event.stopTime.isEmpty ? "none yet" : event.stopTime)",
                "unique_id: \(event.uniqueID)", "application: \(event.application)",
                "revision: \(event.revision)", "sequence: \(event.sequence)",
            ].map { MailText.oneLine($0) + "\n" }
            body =
                "An event matches the rule\n\n    \(MailText.oneLine(event.rule))\n\n"
                + lines.joined()
                + (console.map { "\n\(Self.link(to: event, console: $0))\n" } ?? "")
        }
    }

    /// The event's page in the web console at `console`.
    static func link(to event: AlertedEvent, console: String) -> String {
        link(toEvent: Array(event.uniqueID.utf8), console: console)
    }

    static func link(toEvent uniqueID: [UInt8], console: String) -> String {
        "\(console)#/event/\(encoded(uniqueID))"
    }

    /// A unique_id within a link.
    private static func encoded(_ id: [UInt8]) -> String {
        id.map { byte in
            let isPlain =
                (0x61...0x7A).contains(byte | 0x20) || (0x30...0x39).contains(byte)
                || "-._~".utf8.contains(byte)
            return isPlain ? String(UnicodeScalar(byte)) : "%" + Hex.encode([byte])
        }.joined()
    }

    /// Control characters, line breaks and bidi controls become spaces, so that a text cannot add a
    /// line or reorder its neighbours.
    static func oneLine(_ text: String) -> String {
        var plain: String = ""
        for scalar in text.unicodeScalars {
            plain.unicodeScalars.append(scalar.isControl ? " " : scalar)
        }
        return plain
    }
}

package enum Mandrill {
    /// Bytes of a response of Mandrill. A longer one counts as no response.
    package static let answerBytes = 64 * 1_024
    /// The header, and in lower case with underscores the metadata, that all attempts of one mail
    /// have in common.
    package static let header: String = "X-Daybook-Mail"

    /// A name for the mail that is the same in all attempts, on any gateway.
    package static func name(of mail: UInt64, cluster: Identifier) -> String {
        "\(cluster)-\(mail)"
    }

    /// The body of `messages/send`.
    package static func body(key: [UInt8], _ letter: MailLetter) -> [UInt8] {
        let (name, text): (String, MailText) = (letter.name, letter.text)
        let recipient: JSONObject = [
            "email": letter.recipient,
            "name": text.recipientName.isEmpty ? nil : headerText(text.recipientName), "type": "to",
        ]
        let message: JSONObject = [
            "subject": headerText(text.subject), "text": text.body, "from_email": letter.sender,
            "from_name": letter.senderName.isEmpty ? nil : headerText(letter.senderName),
            "to": [recipient], "headers": JSONObject([header: name]), "important": false,
            "track_opens": false, "track_clicks": false,
            // Or `*|NAME|*` in an event would be a merge tag.
            "merge": false,
            "tags": [text.tag], "metadata": JSONObject(["daybook_mail": name]),
        ]
        return JSONObject([
            "key": String(decoding: key, as: UTF8.self), "message": message, "async": false,
        ]).jsonBytes
    }

    /// Text that Mandrill puts into a header, perhaps unchanged. An invisible word joiner within
    /// each `=?` keeps readers from decoding an encoded word (RFC 2047).
    private static func headerText(_ text: String) -> String {
        var inert: String = ""
        for scalar in text.unicodeScalars {
            if scalar == "?", inert.unicodeScalars.last == "=" { inert += "\u{2060}" }
            inert.unicodeScalars.append(scalar)
        }
        return inert
    }

    /// Why an answer does not take the mail; nil when it does. It goes into the log, so neither `key` nor
    /// `recipient` is ever part of it.
    package static func refusal(
        status: Int, body: [UInt8], key: [UInt8], recipient: String
    ) -> MailFailure? {
        guard let failure = failure(status, body) else { return nil }
        var reason = failure.reason
        let secret = String(decoding: key, as: UTF8.self)
        for (text, name) in [(secret, "(the key)"), (recipient, "(the address)")]
        where !text.isEmpty { reason.replace(text, with: name) }
        return MailFailure(failure.kind, reason)
    }

    /// Whether a stored reason is that of a `refusal` of the recipient's address.
    static func isAboutRecipient(_ reason: String) -> Bool { kind(ofStored: reason) == .lasting }

    /// Whether a stored reason says that Mandrill keeps the account's mail until somebody acts.
    static func isHeld(_ reason: String) -> Bool {
        kind(ofStored: reason) == .held && !reason.hasSuffix("hourly-quota-exhausted")
    }

    private static func kind(ofStored text: String) -> MailFailure.Kind? {
        let parts: [Substring] = text.split(separator: ": ", maxSplits: 1)
        return parts.count == 2 ? kind(status: String(parts[0]), reason: String(parts[1])) : nil
    }

    /// What a recipient's status and reason mean (`messages/send` in Mailchimp's description of the
    /// API); nil if the mail is on its way. Only `lasting` is about the address. The rest is about
    /// the account, and so about every mail.
    private static func kind(status: String, reason: String?) -> MailFailure.Kind? {
        switch (status, reason) {
        case ("sent", _), ("scheduled", _): nil
        case ("queued", nil), ("queued", "attachments"), ("queued", "multiple-recipients"),
            ("queued", "sending-backlogged"):
            nil
        case ("queued", _): .held
        case ("rejected", "unsigned"), ("rejected", "invalid-sender"),
            ("rejected", "test-mode-limit"):
            .passing
        case ("rejected", _), ("invalid", _): .lasting
        default: .passing
        }
    }

    private static func failure(_ status: Int, _ body: [UInt8]) -> MailFailure? {
        // After a 2xx or 504 from a proxy, Mandrill may still have accepted the mail (RFC 9110
        // section 15.6.5).
        let foreign = MailFailure(
            (200..<300).contains(status) || status == 504 ? .unanswered : .passing,
            "HTTP \(status), and no answer of Mandrill's in it")
        guard let answer = try? JSONAnswer(parsing: body) else { return foreign }
        let (document, text) = (answer.document, answer.optionalText)
        if document.kind(document.root) == .array, status == 200,
            let first = document.firstChild(of: document.root),
            let state = text("status", first)
        {
            let reason: String? = text(state == "queued" ? "queued_reason" : "reject_reason", first)
            return kind(status: state, reason: reason).map {
                MailFailure($0, "\(state): \(reason ?? "no reason is given")")
            }
        }
        if text("status", document.root) == "error" {
            let name = text("name", document.root) ?? "error"
            return MailFailure(
                .passing, "\(name): \(text("message", document.root) ?? "HTTP \(status)")")
        }
        return foreign
    }
}
