import Diagnosis
package import Ledger
package import Records

// Invariants:
// - a problem is reported only when it has lasted a minute, or nearly so beside one that has
// - no problem belongs to a gateway: any gateway can end it, unless another still finds it
// - a gateway sends directly only while the log does not take its report, and reports afterwards whom
//   it has told, so the end goes through the log

/// Decides when one gateway reports the start and the end of Daybook's own problems.
///
/// It counts time in samples, so a gateway that stood still draws no conclusion from the gap.
package struct FindingWatch: Sendable {
    /// The time between two samples.
    package static let intervalNanoseconds: UInt64 = 5_000_000_000
    /// Samples that span a minute.
    static let lastingSamples: Int = 13
    /// A problem is reported up to so many samples early, to share a message with another.
    static let earlySamples: Int = 3
    /// Samples for which other gateways can confirm a questioned problem.
    private static let confirmationSamples: Int = 3
    /// Samples between two questions about a problem that only another gateway finds.
    private static let questionSamples: Int = 24
    /// Samples for which a report waits for the log, before the gateway sends directly.
    private static let logSamples: Int = 2
    /// Samples between a failed direct message and the next to that recipient.
    private static let retrySamples: Int = 6
    /// Open problems of one kind. Further ones are told when there is room.
    static let kindLimit: Int = 10

    package struct Actions: Sendable {
        package var reports: [FindingReport] = []
        /// Messages to send without the log. Each needs a call of `finished`.
        package var direct: [MailOrder] = []
    }

    private struct Candidate: Sendable {
        let since: Timestamp
        /// Samples with the problem minus samples without it, so a node that keeps crashing counts.
        var score: Int = 0
    }

    private struct Unlogged: Sendable {
        let finding: LastingFinding
        let sample: Int
        var told: [String]
    }

    private var sampleCount: Int = 0
    private var candidates: [LastingFinding.Key: Candidate] = [:]
    private var unlogged: [Unlogged] = []
    /// The log's last question about each problem that this gateway does not find, and the sample
    /// that first showed it.
    private var questions: [LastingFinding.Key: (time: Timestamp, sample: Int)] = [:]
    /// The recipients with a direct message under way.
    private var sending: Set<String> = []
    private var nextRetries: [String: Int] = [:]

    package init() {}

    package var isSending: Bool { !sending.isEmpty }

    /// Takes the next sample. `directory` is the last one that the gateway has heard.
    package mutating func advance(
        _ sample: FindingSample, _ directory: Directory, at time: Timestamp
    ) -> Actions {
        sampleCount += 1
        let (book, audience) = (directory.findings, FindingAudience(directory))
        for finding in lasting(among: sample.problems, book, at: time) {
            add(finding, book, hasLeader: sample.hasLeader)
        }
        if sample.hasLeader, !isSending {
            unlogged.removeAll {
                !book.isNews(.opened($0.finding, told: $0.told), recipients: audience.recipients)
            }
        }
        let starts = unlogged.map {
            FindingReport.opened($0.finding, told: audience.recipients.filter($0.told.contains))
        }
        return Actions(
            reports: Array((starts + review(directory, sample)).prefix(MailReport.limit)),
            direct: directMessages(to: audience, sample))
    }

    // MARK: Starts

    private mutating func lasting(
        among problems: [Finding], _ book: FindingBook, at time: Timestamp
    ) -> [LastingFinding] {
        let present = Set(problems.map(\.key))
        for (key, candidate) in candidates where !present.contains(key) {
            candidates[key]?.score -= 1
            if candidate.score <= 1 || book.openRow(key) != nil { candidates[key] = nil }
        }
        var scored: [(finding: LastingFinding, score: Int)] = []
        var needed = Self.lastingSamples
        for problem in problems {
            var candidate = candidates[problem.key] ?? Candidate(since: time)
            if candidate.score == Self.lastingSamples - 1, book.openRow(problem.key) == nil {
                needed = Self.lastingSamples - Self.earlySamples
            }
            candidate.score = min(candidate.score + 1, Self.lastingSamples)
            candidates[problem.key] = candidate
            let finding = LastingFinding(
                problem.key, problem: problem.problem, meaning: problem.meaning,
                host: problem.host ?? "", command: problem.command,
                excludedTarget: problem.excludedTarget,
                since: candidate.since)
            scored.append((finding, candidate.score))
        }
        return scored.filter { $0.score >= needed }.map(\.finding)
    }

    /// Without a leader the queue stands still, so a problem that is in the log may be untold too.
    private mutating func add(_ finding: LastingFinding, _ book: FindingBook, hasLeader: Bool) {
        let (key, row) = (finding.key, book.openRow(finding.key))
        guard row == nil || !hasLeader, !unlogged.contains(where: { $0.finding.key == key })
        else { return }
        let known = Set(book.open.map(\.finding.key) + unlogged.map(\.finding.key) + [key])
        guard known.count(where: { $0.kind == key.kind }) <= Self.kindLimit else { return }
        unlogged.append(Unlogged(finding: finding, sample: sampleCount, told: row?.told ?? []))
    }

    // MARK: Ends

    private mutating func review(_ directory: Directory, _ sample: FindingSample) -> [FindingReport]
    {
        var reports: [FindingReport] = []
        var ends: [(report: FindingReport, age: Int)] = []
        let earlier = questions
        questions = [:]
        for row in directory.findings.open {
            let key = row.finding.key
            guard !sample.contains(key) else {
                if row.questionedAt != nil { reports.append(.confirmed(key)) }
                continue
            }
            // A gateway that has just started has yet to meet some problems.
            guard sampleCount >= Self.lastingSamples, sample.wouldShow(key, directory) else {
                continue
            }
            var question = earlier[key]
            if let time = row.questionedAt, time != question?.time {
                question = (time, sampleCount)
            }
            let age = question.map { sampleCount - $0.sample } ?? Self.questionSamples
            if let time = row.questionedAt {
                ends.append((.ended(key, questionedAt: time), age))
            } else if age >= Self.questionSamples {
                reports.append(.questioned(key))
                question = (.absent, sampleCount)
            }
            questions[key] = question
        }
        // Problems that ended one sample apart share a message.
        guard ends.contains(where: { $0.age >= Self.confirmationSamples }) else { return reports }
        return reports + ends.filter { $0.age >= Self.confirmationSamples - 1 }.map(\.report)
    }

    // MARK: Direct messages

    private mutating func directMessages(
        to audience: FindingAudience, _ sample: FindingSample
    ) -> [MailOrder] {
        nextRetries = nextRetries.filter { $0.value > sampleCount }
        let late = unlogged.filter {
            sampleCount - $0.sample >= Self.logSamples && sample.contains($0.finding.key)
        }
        var orders: [MailOrder] = []
        for recipient in audience.recipients
        where !sending.contains(recipient) && nextRetries[recipient] == nil {
            let due = late.filter { $0.finding.isFor(recipient) && !$0.told.contains(recipient) }
                .map { FindingNotice.Item($0.finding) }
            guard let notice = FindingNotice(due, to: recipient, sender: audience.sender)
            else { continue }
            sending.insert(recipient)
            orders.append(MailOrder(recipient: recipient, subject: .findings(notice)))
        }
        return orders
    }

    package mutating func finished(_ order: MailOrder, isDelivered: Bool) {
        sending.remove(order.recipient)
        guard isDelivered else {
            nextRetries[order.recipient] = sampleCount + Self.retrySamples
            return
        }
        let keys = order.findings?.items.map(\.finding.key) ?? []
        for offset in unlogged.indices where keys.contains(unlogged[offset].finding.key) {
            unlogged[offset].told.append(order.recipient)
        }
    }
}
