import Bytes
import HTTPWire
import JSON
import Records
import Testing

@testable import Delivery
@testable import Ledger

@Suite struct ChatEncoderTests {
    private static let url: String = "https://hooks.example.com/services/T0psecret?sig=a%2Fb"
    /// Strings that markup, escapes and cutting are sensitive to.
    private static let pieces: [String] = [
        "<", ">", "&", "@", "\"", "\\", "\n", "\u{0}", "\u{202E}", "{", "[", "](", "://", "www.",
        "a", " ", "ü", "👩‍💻", "\u{301}", "*", "!here", ":", "/", "\r", "whsec_", "https://",
    ]

    private struct Generator: RandomNumberGenerator {
        var state: UInt64

        mutating func next() -> UInt64 {
            state = state &* 6_364_136_223_846_793_005 &+ 1_442_695_040_888_963_407
            return state ^ (state >> 29)
        }

        /// Random text from up to three different pieces, so that some texts are all of the worst
        /// kind.
        mutating func text(count: Int) -> String {
            let some: [String] = Array(ChatEncoderTests.pieces.shuffled(using: &self).prefix(3))
            let choice: [String] = Array(some.prefix(Int.random(in: 1...3, using: &self)))
            return (0..<count).map { _ in choice.randomElement(using: &self) ?? "" }.joined()
        }
    }

    @Test(arguments: 1...20 as ClosedRange<UInt64>)
    func `any text is inert, and within its limit`(seed: UInt64) {
        var random = Generator(state: seed)
        for _ in 0..<20 {
            let text: String = random.text(count: Int.random(in: 0...150, using: &random))
            let limit: Int = Int.random(in: 24...255, using: &random)
            let inert: [UInt8] = Array(
                ChatText.inert(text, limit: limit, escapesEntities: true).utf8)
            #expect(inert.count <= limit)
            for active in ["<", ">", "\n", "\r", "\u{202E}", "://", "www.", "](", "{{", "@a", "@!"]
            {
                #expect(!inert.contains(Array(active.utf8)), "\(active) from \(text)")
            }
        }
    }

    @Test func `ordinary text is not changed`() {
        let text: String = "Nächtlicher Import_2 on fms-01.example.com: 03:11 (100 %) 👩‍💻"
        #expect(ChatText.inert(text, limit: 255, escapesEntities: true) == text)
        #expect(ChatText.inert("abcdefgh", limit: 7) == "abcd…")
        #expect(ChatText.words("<!here> *Übung* a.example/x-1") == "here Übung a example x-1")
    }

    @Test(arguments: 1...6 as ClosedRange<UInt64>)
    func `the largest messages are JSON that the services take`(seed: UInt64) throws {
        var random = Generator(state: seed)
        let text: String = seed == 1 ? String(repeating: "\"", count: 255) : random.text(count: 255)
        let mail: OwedMail = try ChatSchedulerTests.alert(1, to: "teams:x", text: text)
        guard case .alert(let event) = mail.order.subject else { return }
        let entry = ChatEntry(event, console: "https://daybook.example.com/console/")
        let entries: [ChatEntry] = Array(repeating: entry, count: ChatEntry.limit)
        let (slack, teams): ([UInt8], [UInt8]) = (
            SlackEncoder.body([entry]), TeamsEncoder.body(entries)
        )
        var document = JSONDocument()
        try document.parse(slack.span)
        try document.parse(teams.span)
        #expect(teams.count <= TeamsEncoder.messageBytes)
    }

    @Test(
        arguments: [
            (.slack, 200, "ok", .taken),
            (.slack, 200, "<html>", .paused("HTTP 200 without Slack's \"ok\"")),
            (.slack, 410, "channel_is_archived", .paused("HTTP 410 channel_is_archived")),
            (.slack, 400, "/services/T0psecret", .paused("HTTP 400")),
            (.teams, 202, "", .taken), (.teams, 200, "1", .taken),
            (.teams, 400, "{}", .paused("HTTP 400")),
            (
                .teams, 410, #"{"error":{"code":"WorkflowNotFound","message":"secret"}}"#,
                .paused("HTTP 410 WorkflowNotFound: there is no such workflow")
            ),
            (
                .pagerduty, 400, "Invalid routing key",
                .paused("HTTP 400 Invalid routing key: check the integration key")
            ),
            (.pagerduty, 400, "secret", .paused("HTTP 400")),
            (.json, 200, "OK", .taken),
            (.json, 200, "OK (not found)", .paused("HTTP 200, but Healthchecks has no such check")),
            (
                .teams, 200, "Microsoft Teams endpoint returned HTTP error 429",
                .later("HTTP 200 with Teams' error 429", seconds: 30)
            ),
        ] as [(Sink.Kind, Int, String, SinkOutcome)])
    func `only the service's own success counts, and nothing is skipped`(
        kind: Sink.Kind, status: Int, body: String, outcome: SinkOutcome
    ) {
        let head = HTTPResponseHead(status: status)
        #expect(ChatEncoder.outcome(head, Array(body.utf8), kind: kind) == outcome)
    }

    @Test(arguments: ["30", "Thu, 01 Jan 1970 00:00:40 GMT"])
    func `Retry-After is seconds or a date`(value: String) {
        var head = HTTPResponseHead(status: 429)
        head.headers = [("retry-after", value)]
        let time = Timestamp(microseconds: 10_000_000)
        #expect(
            ChatEncoder.outcome(head, [], kind: .slack, at: time) == .later("HTTP 429", seconds: 30)
        )
    }

    @Test func `a secret file has a URL and headers, which errors never quote`() throws {
        let secret = try SinkSecret(
            "\(Self.url)\r\nX-Key: T0psecret-key\r\ncontent-type: text/json\r\n", of: .json)
        let address: ServiceAddress = try secret.destination(of: Sink(.json, address: ""))
        #expect(address.target == "/services/T0psecret?sig=a%2Fb")
        #expect(
            secret.headers(addedTo: ["Content-Type: application/json", "a: b"])
                == ["a: b", "X-Key: T0psecret-key", "content-type: text/json"])
        #expect(
            secret.redacted("\(Self.url) hooks.example.com T0psecret-key")
                == "(the URL) (the host) (a secret)")
        for rest in [
            "#T0psecret", " T0psecret", "\nT0psecret", "\nHost: T0psecret", "\nT0psecret x: y",
            "\nT0psecret:", "\n\(Self.url)", "\nX: T0psecret\u{1}",
        ] {
            let error: SinkSecret.Defect? = #expect(throws: SinkSecret.Defect.self) {
                try SinkSecret(Self.url + rest, of: .json)
            }
            #expect(error?.description.lowercased().contains("t0psecret") == false)
        }
        #expect(Sink.Kind.teams.addressError(Self.url)?.contains("T0psecret") == false)
        let slack: String = "https://hooks.slack.com/services/T0psecret"
        #expect(Sink.Kind.webhook.addressError(slack)?.contains("T0psecret") == false)
    }

    @Test(arguments: 1...10 as ClosedRange<UInt64>)
    func `no secret file yields a header that breaks its request`(seed: UInt64) {
        var random = Generator(state: seed)
        for _ in 0..<100 {
            let text: String = "\(Self.url)\nX\(random.text(count: 1)): a\(random.text(count: 4))"
            for header in (try? SinkSecret(text, of: .json))?.headers ?? [] {
                #expect(header.utf8.allSatisfy { (0x20...0x7E).contains($0) })
                #expect(!header.prefix { $0 != ":" }.contains(" "))
            }
        }
    }

    @Test(arguments: [1, 2, ChatEntry.limit])
    func `the longest message for ntfy is no attachment`(count: Int) throws {
        let long = String(repeating: "ü@", count: 500)
        let fields = Array(repeating: ChatEntry.Field(name: "Not listed", value: long), count: 11)
        let entry = ChatEntry(title: long, fields: fields, links: [])
        let request = NtfyEncoder.request(
            Array(repeating: entry, count: count), try SinkSecret(Self.url, of: .ntfy))
        #expect(request.body.count < 3_200)
    }

    @Test func `rules name targets, and need no sender for them`() throws {
        let rules = try MailRules("alert = longer than 1 s -> slack:ops-1, json:a")
        #expect(rules.alerts[0].recipients == ["slack:ops-1", "json:a"] && !rules.sendsMail)
        let long = String(repeating: "a", count: ChatTarget.nameBytes + 1)
        for recipient in [
            "slack:", "slack:Ops", "slack:../x", "splunk:x", "slack:\(long)", Self.url,
            "slack:ops, a@example.com",
        ] {
            let error: MailRulesDefect? = #expect(throws: MailRulesDefect.self) {
                try MailRules("alert = longer than 1 s -> \(recipient)")
            }
            #expect(error?.reason.contains("T0psecret") == false)
        }
    }
}

@Suite struct ChatSchedulerTests {
    /// An alert whose texts are all `text`.
    static func alert(_ id: UInt64, to recipient: String, text: String = "t") throws -> OwedMail {
        var bytes: [UInt8] = []
        bytes.append(counted: text.cut(toBytes: 255))
        bytes.append(littleEndian: id)
        bytes.append(littleEndian: UInt32(1))
        for _ in 0..<6 { bytes.append(counted: text.cut(toBytes: 255)) }
        var cursor = ByteCursor(0..<bytes.count)
        let event = try AlertedEvent(&cursor, bytes.span)
        let order = MailOrder(recipient: recipient, subject: .alert(event))
        return OwedMail(id: id, order: order, owedAt: .absent, dueAt: .absent)
    }

    /// Gateways, and a leader that logs and grants at once, in steps of 100 ms.
    private struct World {
        var book: MailBook = .init()
        var gateways: [ChatScheduler] = []
        var milliseconds: Int = 0
        private var version: UInt64 = 0
        /// Attempts that have not ended yet, with their gateways.
        var running: [(gateway: Int, attempt: ChatScheduler.Attempt)] = []

        var moment: Moment {
            Moment(
                now: Instant(nanoseconds: UInt64(1_000 + milliseconds) * 1_000_000),
                wall: Timestamp(microseconds: Int64(1_000 + milliseconds) * 1_000))
        }

        init(files: [Set<String>], alerts: [String]) throws {
            for (offset, names) in files.enumerated() {
                gateways.append(ChatScheduler(gateway: Identifier(high: 1, low: UInt64(offset))))
                gateways[offset].names = names
            }
            for recipient in alerts {
                book.owe(try ChatSchedulerTests.alert(1, to: recipient).order, at: moment.wall)
            }
        }

        mutating func step() {
            milliseconds += 100
            version += 1
            for offset in gateways.indices {
                gateways[offset].advance(book, version: version, at: moment)
                running += gateways[offset].attempts.map { (offset, $0) }
                _ = book.apply(.reports(gateways[offset].reports), at: moment.wall)
                for request in gateways[offset].leaseRequests { grant(request, to: offset) }
                gateways[offset].attempts = []
                gateways[offset].reports = []
                gateways[offset].leaseRequests = []
            }
        }

        private mutating func grant(_ request: LeaseRequest, to offset: Int) {
            guard case .chat(let name) = request.change.subject else { return }
            var record: LeaseRecord = book.leaseRecord(ofTarget: name)
            if record.until == .absent {
                (record.holder, record.until) = (request.change.holder, .untilReleased)
                book.store(record, ofTarget: name)
            } else if record.holder == request.change.holder {
                gateways[offset].receive(LeaseGrant(for: request))
            }
        }

        /// Ends the next attempt with `outcome`; nil if none begins within a minute.
        mutating func next(_ outcome: SinkOutcome) -> (gateway: Int, count: Int, at: Int)? {
            for _ in 0..<600 where running.isEmpty { step() }
            guard !running.isEmpty else { return nil }
            let (gateway, attempt) = running.removeFirst()
            gateways[gateway].finished(attempt, outcome, at: moment)
            return (gateway, attempt.alerts.count, milliseconds)
        }
    }

    @Test(arguments: [("slack", 10, 1_000), ("teams", 10, 12_000), ("json", 1, 100)])
    func `one gateway sends, at the service's pace`(kind: String, count: Int, pace: Int) throws {
        var world = try World(
            files: [["ops"], ["ops"]], alerts: Array(repeating: "\(kind):ops", count: 2 * count))
        let (first, second, third) = (world.next(.taken), world.next(.taken), world.next(.taken))
        #expect(first?.count == count && second?.count == count && third == nil)
        #expect(first?.gateway == second?.gateway && second?.at == first.map { $0.at + pace })
        #expect(world.book.owed.isEmpty && world.book.notifications.isEmpty)
    }

    @Test func `the next holder respects Retry-After too`() throws {
        var world = try World(files: [["ops"], ["ops"]], alerts: ["slack:ops"])
        let first = world.next(.later("HTTP 429", seconds: 40))
        world.step()
        // The first gateway is gone, and its lease is over.
        world.gateways[0].close()
        world.book.targetLeases = []
        let second = world.next(.taken)
        #expect(first?.gateway == 0 && second?.gateway == 1)
        #expect((second?.at ?? 0) >= (first?.at ?? 0) + 40_000)
    }

    @Test func `each target goes to a gateway that has its file, or is reported`() throws {
        var world = try World(
            files: [["a"], ["b"]], alerts: ["slack:a", "slack:b", "slack:c", "c@example.com"])
        let (first, second, third) = (world.next(.taken), world.next(.taken), world.next(.taken))
        #expect(first?.gateway == 0 && second?.gateway == 1 && third == nil)
        #expect(world.book.notifications.map(\.recipient) == ["slack:c"])
    }

    @Test func `a refusal is retried, and an erased alert is withdrawn`() throws {
        var world = try World(files: [["ops"]], alerts: ["json:ops"])
        _ = world.next(.paused("HTTP 403"))
        for _ in 0..<600 where world.running.isEmpty { world.step() }
        #expect(world.running.count == 1 && world.gateways[0].outdated.isEmpty)
        #expect(world.book.notifications.map(\.reason) == ["HTTP 403"])
        world.book.removeOwed { _ in true }
        world.step()
        #expect(world.gateways[0].outdated == ["ops"])
    }

    @Test func `no post waits for a chat target, and mail leaves its alerts alone`() throws {
        let world = try World(files: [], alerts: ["slack:ops"])
        #expect(MailScheduler.undelivered(for: Sequence(1), since: .absent, in: world.book).isEmpty)
        var mail = MailScheduler(
            gateway: Identifier(high: 1, low: 1), delivers: true)
        mail.advance(world.book, now: world.moment.now, wall: world.moment.wall)
        #expect(mail.leaseRequests.isEmpty && mail.attempts.isEmpty)
    }
}
