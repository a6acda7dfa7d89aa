import Bytes
import Delivery
import Gateway
import Linux
import Records

/// One mail to a server by SMTP (RFC 5321), on a connection of its own; it waits, so it runs on a thread of its own.
struct SMTPExchange: ~Copyable {
    /// What may end the exchange. The server's words are not told: they may hold addresses.
    private struct Refusal: Error {
        let command: String
        let code: Int
    }

    private static let sendingNanoseconds: UInt64 = 30_000_000_000

    /// The mail was sent whole, and may be under way.
    private struct Silence: Error { let reason: String }

    private var connection: OutgoingConnection

    /// Why the mail was not taken; nil when it was.
    static func post(_ letter: MailLetter, by delivery: MailDelivery, _ login: MailLogin?)
        -> MailFailure?
    {
        let endpoint = delivery.endpoint
        do {
            var exchange = SMTPExchange(
                connection: try .open(
                    endpoint, by: endpoint.isSecure ? delivery.security : nil, delivery.names,
                    until: Clock.monotonicNanoseconds() + sendingNanoseconds))
            try exchange.expect(220, after: "the connection")
            try exchange.say("EHLO \(letter.domain)", as: "EHLO", expecting: 250)
            if !endpoint.isSecure, let security = delivery.security {
                try exchange.say("STARTTLS", as: "STARTTLS", expecting: 220)
                exchange = try exchange.secured(by: security, as: endpoint.host)
                // What was said before it counts no more (RFC 3207 section 4.2).
                try exchange.say("EHLO \(letter.domain)", as: "EHLO", expecting: 250)
            }
            if let login {
                try exchange.say("AUTH PLAIN \(login.plain)", as: "AUTH", expecting: 235)
            }
            try exchange.send(letter)
            return nil
        } catch let refusal as Refusal {
            let reason = "SMTP \(refusal.code) to \(refusal.command)"
            // Nobody will ever take mail for this address, or this mail. Of its sender or login all mail is refused, which
            // somebody may mend.
            let isLasting =
                refusal.code >= 550 && ["RCPT TO", "the mail"].contains(refusal.command)
            return MailFailure(isLasting ? .lasting : .passing, reason)
        } catch let silence as Silence {
            return MailFailure(.unanswered, silence.reason)
        } catch {
            return MailFailure(.passing, OutgoingConnection.Failure.reason(error))
        }
    }

    private init(connection: consuming OutgoingConnection) { self.connection = connection }

    private consuming func secured(by context: TLSContext, as name: String) throws -> SMTPExchange {
        SMTPExchange(connection: try connection.secured(by: context, as: name))
    }

    private mutating func send(_ letter: MailLetter) throws {
        try say("MAIL FROM:<\(letter.rules.sender)>", as: "MAIL FROM", expecting: 250)
        try say("RCPT TO:<\(letter.recipient)>", as: "RCPT TO", expecting: 250)
        try say("DATA", as: "DATA", expecting: 354)
        let time = Timestamp(microseconds: Clock.wallMicroseconds())
        try connection.send(letter.message(at: time) + Array(".\r\n".utf8))
        connection.deadline = Clock.monotonicNanoseconds() + MailScheduler.attemptNanoseconds
        do { try expect(250, after: "the mail") } catch let refusal as Refusal {
            throw refusal
        } catch {
            throw Silence(reason: OutgoingConnection.Failure.reason(error))
        }
        // It has the mail, whatever it says to this.
        try? connection.send(Array("QUIT\r\n".utf8))
        connection.close()
    }

    private mutating func say(_ line: String, as command: String, expecting code: Int) throws {
        try connection.send(Array("\(line)\r\n".utf8))
        try expect(code, after: command)
    }

    /// An answer may have several lines; the last one has a space behind its code.
    private mutating func expect(_ code: Int, after command: String) throws {
        while true {
            let line = try connection.line()
            guard line.count >= 3, let found = Int(String(decoding: line.prefix(3), as: UTF8.self))
            else { throw OutgoingConnection.Failure("the server speaks no SMTP") }
            if line.count > 3, line[3] == UInt8(ascii: "-") { continue }
            guard found == code || code == 250 && found == 251 else {
                throw Refusal(command: command, code: found)
            }
            return
        }
    }
}

/// Who sends mail.
package struct MailLogin: Sendable {
    let user: String
    let password: String

    package init(user: String, password: String) {
        self.user = user
        self.password = password
    }

    /// RFC 4616.
    fileprivate var plain: String {
        Base64.encode([0] + Array(user.utf8) + [0] + Array(password.utf8))
    }
}
