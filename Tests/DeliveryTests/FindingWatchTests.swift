import Bytes
import Diagnosis
import Records
import Sampling
import Testing

@testable import Delivery
@testable import Ledger

@Suite struct FindingWatchTests {
    private var bench: FindingBench = .init()
    private let silent: Finding = FindingBench.finding(.nodeSilent, node: 2)
    private let full: Finding = FindingBench.finding(.diskFull, node: 2)

    private mutating func run(_ findings: [Finding], minutes: Int) {
        bench.shared = findings
        bench.run(minutes: minutes)
    }

    @Test mutating func `three gateways tell a problem once after a minute, and its end once`() {
        run([silent], minutes: 1)
        #expect(bench.messages().isEmpty)
        bench.step()
        #expect(bench.messages() == ["+node-silent"])
        let version = bench.directory.version
        bench.run(minutes: 5)
        #expect(bench.directory.version == version)
        run([], minutes: 1)
        #expect(bench.messages() == ["+node-silent", "-node-silent"])
        #expect(bench.directory.findings.rows.isEmpty)
    }

    @Test mutating func `a slow rolling restart and advice send nothing`() {
        for node in [1, 2, 3, 1, 2, 3] {
            run(
                [
                    FindingBench.finding(.nodeSilent, node: node),
                    FindingBench.finding(.releaseOlder),
                ], minutes: 1)
        }
        #expect(bench.messages().isEmpty)
    }

    @Test mutating func `a failing sign-in at one gateway is told`() {
        var view = ClusterView()
        (view.serves, view.signInError) = (true, "invalid_client")
        bench.local = ClusterExamination(view, now: bench.time).findings
        bench.run(minutes: 2)
        #expect(bench.messages() == ["+sign-in-failing"])
    }

    @Test mutating func `a node that keeps crashing is told once`() {
        for sample in 0..<120 {
            bench.shared = sample % 5 == 0 ? [] : [silent]
            bench.step()
        }
        #expect(bench.messages() == ["+node-silent"])
    }

    @Test mutating func `one cause makes one message, and a hidden problem is not over`() {
        bench.shared = [full]
        bench.step()
        let other = FindingBench.finding(.diskFull, node: 3)
        run([full, other, FindingBench.finding(.nodeStalled, node: 2)], minutes: 3)
        run([silent, other], minutes: 3)
        #expect(bench.messages() == ["+disk-full +disk-full", "+node-silent"])
    }

    @Test mutating func `a gateway's own problem stays open while it runs, and ends without it`() {
        bench.local = [FindingBench.finding(.witnessFailing)]
        bench.run(minutes: 10)
        #expect(bench.messages() == ["+witness-failing"])
        bench.watches[0] = nil
        bench.run(minutes: 3)
        #expect(bench.messages() == ["+witness-failing", "-witness-failing"])
    }

    @Test(arguments: [true, false])
    mutating func `without the log each gateway sends, and the end comes once`(hasLeader: Bool) {
        (bench.hasLeader, bench.isLogStuck) = (hasLeader, true)
        run(hasLeader ? [full] : [], minutes: 5)
        (bench.hasLeader, bench.isLogStuck, bench.shared) = (true, false, [])
        bench.watches[0] = nil
        bench.step()
        bench.watches = [FindingWatch()]
        bench.run(minutes: 2)
        let kind = hasLeader ? "disk-full" : "no-majority"
        #expect(bench.messages() == ["+", "+", "+", "-"].map { $0 + kind })
    }

    @Test mutating func `after days of outage a target hears once, and PagerDuty gets both events`()
    {
        bench = FindingBench(notify: ["ntfy:phone", "pagerduty:duty"])
        bench.failing = ["ntfy:phone", "pagerduty:duty"]
        run([silent], minutes: 2)
        run([], minutes: 1)
        bench.skip(days: 3)
        bench.step()
        bench.failing = []
        bench.run(minutes: 1)
        #expect(bench.messages() == ["-node-silent"])
        #expect(bench.messages(to: "pagerduty:duty") == ["+node-silent", "-node-silent"])
        #expect(bench.received.filter(\.resolves).count == 1)
    }

    @Test(arguments: [
        ("refused the message (SMTP 550 5.7.1 to the mail)", true),
        ("refused the login (SMTP 535 to AUTH)", false),
    ])
    mutating func `failing mail is told by mail only if other mail may pass`(
        reason: String, isMailed: Bool
    ) {
        bench.apply(.notify(["ops@example.com"]))
        let failing = Finding(
            name: "mail-failing", problem: "The last mail was not sent: the mail server \(reason).",
            meaning: "It matters.", command: "daybook mail show")
        run([failing], minutes: 2)
        #expect(bench.messages(to: "ops@example.com") == (isMailed ? ["+mail-failing"] : []))
    }

    @Test mutating func `a refused message that failing mail hides is not called resolved`() {
        run([FindingBench.finding(.messageRefused, subject: "ops@example.com")], minutes: 2)
        run([FindingBench.finding(.mailFailing)], minutes: 3)
        #expect(bench.messages() == ["+message-refused", "+mail-failing"])
    }

    @Test mutating func `a failing target is told to the others, also to a new one`() {
        run([FindingBench.finding(.targetFailing, subject: "phone")], minutes: 2)
        bench.apply(.notify(["ntfy:phone", "ops@example.com"]))
        run([], minutes: 1)
        #expect(bench.messages(to: "ops@example.com") == ["+target-failing"])
        bench.apply(.mail(.reports([.target(TargetOutcome(name: "phone", error: nil))])))
        bench.run(minutes: 1)
        #expect(bench.messages().isEmpty)
        #expect(bench.messages(to: "ops@example.com") == ["+target-failing", "-target-failing"])
    }

    @Test mutating func `a kind of a later release is sent, up to the limit`() {
        run(
            (1...30).map {
                Finding(name: "new", node: "\($0)", problem: "", meaning: "", command: "")
            }, minutes: 2)
        #expect(bench.received.map { $0.findings?.items.count } == [9, 1])
    }

    @Test mutating func `the longest message fits ntfy, and explains its first problem`() throws {
        let long = String(repeating: "word ", count: 400)
        let findings = (1...9).map {
            Finding(
                name: "new", node: "\($0)", problem: long, meaning: "Free some space. " + long,
                command: long)
        }
        run(findings, minutes: 2)
        let text = FindingNoticeText(try #require(bench.received[0].findings), console: nil)
        let secret = try SinkSecret("https://ntfy.example.com/topic", of: .ntfy)
        let body = NtfyEncoder.request(text.chatEntries(for: .ntfy), secret).body
        #expect(body.count < 4_096)
        #expect(String(decoding: body, as: UTF8.self).contains("Details: Free some space."))
        #expect(text.mailBody.contains("  Details: Free some space."))
    }

    @Test mutating func `stuck mail is not over while a message about it waits`() {
        bench = FindingBench(notify: ["ntfy:phone", "typo@example.com"])
        bench.failing = ["typo@example.com"]
        run([FindingBench.finding(.mailStuck)], minutes: 2)
        run([], minutes: 3)
        #expect(bench.messages() == ["+mail-stuck"])
        bench.apply(.notify(["ntfy:phone"]))
        bench.run(minutes: 1)
        #expect(bench.messages() == ["+mail-stuck", "-mail-stuck"])
    }

    @Test mutating func `a changed target is told again, and a restored cluster tells the end`() {
        run([silent], minutes: 2)
        bench.apply(.target(.delete(name: "phone")))
        bench.step()
        bench.directory.restartMail()
        run([], minutes: 1)
        #expect(bench.messages() == ["+node-silent", "+node-silent", "-node-silent"])
    }

    // MARK: Generated histories

    private struct Generator: RandomNumberGenerator {
        var state: UInt64

        mutating func next() -> UInt64 {
            state = state &* 6_364_136_223_846_793_005 &+ 1_442_695_040_888_963_407
            return state ^ (state >> 29)
        }

        mutating func some<Element>(of all: [Element]) -> [Element] {
            all.filter { _ in Bool.random(using: &self) }
        }
    }

    private static let recipients: [String] = ["ntfy:phone", "pagerduty:duty", "ops@example.com"]

    /// The first gateway keeps running: a problem that never reached the log is only in memory.
    private mutating func disturb(_ random: inout Generator) {
        switch Int.random(in: 0..<9, using: &random) {
        case 0: bench.hasLeader.toggle()
        case 1: bench.isLogStuck.toggle()
        case 2: bench.failing = Set(random.some(of: Self.recipients))
        case 3: bench.local = random.some(of: [FindingBench.finding(.witnessFailing)])
        case 4: bench.watches[1] = Bool.random(using: &random) ? FindingWatch() : nil
        case 5: bench.watches[2] = FindingWatch()
        case 6: bench.skip(days: 2)
        default:
            bench.shared = random.some(of: [silent, FindingBench.finding(.diskFull, node: 1)])
        }
    }

    @Test(arguments: 1...UInt64(sampleSize(40)))
    mutating func `each recipient's last word on each problem is true`(seed: UInt64) throws {
        var random = Generator(state: seed)
        bench = FindingBench(notify: Self.recipients)
        for _ in 0..<20 {
            disturb(&random)
            let before = bench.received.count
            let wasOpen = bench.directory.findings.open.map(\.finding.key)
            for _ in 0..<Int.random(in: 1...24, using: &random) { bench.step() }
            let lasting = bench.shared.map(\.key).filter(wasOpen.contains)
            let isKept = lasting.allSatisfy { bench.directory.findings.openRow($0) != nil }
            #expect(isKept, "\(bench.received[before...])")
        }
        let whole = bench.directory.whole
        #expect(try Directory(whole: whole.span) == bench.directory)
        (bench.hasLeader, bench.isLogStuck, bench.failing) = (true, false, [])
        bench.run(minutes: 4)
        for recipient in Self.recipients {
            var believed: Set<String> = []
            for word in bench.messages(to: recipient).flatMap({ $0.split(separator: " ") }) {
                let kind = String(word.dropFirst())
                if word.first == "+" { believed.insert(kind) } else { believed.remove(kind) }
            }
            #expect(believed == Set((bench.shared + bench.local).map(\.name)), "\(recipient)")
        }
        #expect(bench.directory.mail.owed.isEmpty)
    }

    @Test mutating func `altered bytes are refused, or read as a value that can be written again`()
        throws
    {
        run([silent], minutes: 2)
        let finding = bench.directory.findings.rows[0].finding
        let reports: [FindingReport] = [
            .opened(finding, told: ["a@b.example"]), .questioned(finding.key),
            .confirmed(finding.key),
            .ended(finding.key, questionedAt: bench.time),
        ]
        func rewritten(_ bytes: [UInt8]) throws -> [UInt8] {
            var (cursor, book, output) = (ByteCursor(0..<bytes.count), FindingBook(), [UInt8]())
            MailReports.append(try MailReports.read(&cursor, bytes.span), to: &output)
            try MailOrder(&cursor, bytes.span).append(to: &output)
            try book.readSection(&cursor, bytes.span)
            book.appendSection(to: &output)
            return output
        }
        var bytes: [UInt8] = []
        MailReports.append(reports.map(MailReport.finding), to: &bytes)
        bench.received[0].append(to: &bytes)
        bench.directory.findings.appendSection(to: &bytes)
        #expect(try rewritten(bytes) == bytes)
        var random = Generator(state: 1)
        for offset in bytes.indices {
            var altered = bytes
            altered[offset] = .random(in: 0...255, using: &random)
            for input in [altered, Array(bytes[..<offset])] {
                if let once = try? rewritten(input) { #expect(try rewritten(once) == once) }
            }
        }
    }
}
