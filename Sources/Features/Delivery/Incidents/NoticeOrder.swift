import Ledger
import Records

// Invariants:
// - a message passes only messages about other jobs
// - while a recipient takes nothing, its messages keep their places

/// Tells a refused message from a recipient that is down, which status codes do not.
///
/// When a recipient's first message about incidents keeps failing, another job's is tried. If that is
/// taken and the first then fails again, the first is refused, and the log sets it aside.
/// A job whose news is in a summary that is held up gets a *part*: a copy with its news alone.
///
/// Jobs are told apart by their marks. If a refused message delivers an end later on, reminders of the
/// incidents that have opened since follow it.
struct NoticeOrder: Sendable {
    /// Failures of the first message after which another may pass it.
    private static let patience: UInt32 = 3

    private struct Head: Sendable {
        enum Step {
            /// Only a new message may pass it.
            case waiting
            /// It has just failed, so one other message may pass it.
            case failed
            /// The recipient has taken another since it failed.
            case passed
            /// It is a refused summary, whose parts are being sent.
            case split
        }

        let id: UInt64
        var attempts: UInt32
        var step: Step = .waiting
        /// Whether messages wait behind it, of which none may pass.
        var blocksOwnJob: Bool = false
        /// The parts that have not been taken, and the numbers of those to try now.
        var parts: [OwedMail] = []
        var dueParts: Set<UInt64> = []
        var takenParts: Set<UInt64> = []
        /// The further times that its parts are tried while several of them fail.
        var splitsLeft: Int = 4
    }

    /// Each recipient's first message.
    private var heads: [String: Head] = [:]
    /// Whether the log sets a refused message aside. Otherwise it would give it up.
    private(set) var keepsNotices: Bool = false
    /// The messages about incidents that may be sent once they are due.
    private(set) var next: Set<UInt64> = []
    /// Those of them that would pass their recipient's first.
    private var probes: Set<UInt64> = []

    /// The parts to send now, at most one for each recipient. The log knows nothing of them.
    var parts: [OwedMail] {
        heads.values.compactMap { head in head.parts.first { head.dueParts.contains($0.id) } }
            .sorted { $0.id < $1.id }
    }

    /// `held`: messages that wait for the end of a mute.
    mutating func update(_ book: MailBook, held: Set<UInt64>, at time: Timestamp) {
        let (firsts, known) = (book.nextNotices(held: held), heads)
        (heads, probes, keepsNotices) = ([:], [], book.keepsNotices)
        lazy var queues = Dictionary(
            grouping: book.owed.filter {
                $0.order.isOfIncidents && !$0.isSetAside && !held.contains($0.id)
            },
            by: \.order.recipient)
        for first in firsts where keepsNotices && !first.isSetAside {
            let recipient = first.order.recipient
            var head = Head(id: first.id, attempts: first.attempts)
            if let old = known[recipient], old.id == head.id, old.attempts >= head.attempts {
                head = old
            }
            if first.attempts >= Self.patience, let queue = queues[recipient] {
                let probe = Self.probe(in: queue)
                head.parts = OwedMail.parts(of: queue).filter {
                    !head.takenParts.contains($0.id) && !held.contains($0.id)
                }
                head.blocksOwnJob = probe == nil && head.parts.isEmpty && queue.count > 1
                // A new message is tried at once, and otherwise one after each failure of the first.
                if let probe, head.step != .passed,
                    head.step == .failed || probe.attempts == 0 && first.dueAt > time
                {
                    probes.insert(probe.id)
                }
            }
            heads[recipient] = head
        }
        next = probes.union(firsts.map(\.id))
    }

    /// The least tried of the later messages that share no job with an earlier one.
    private static func probe(in queue: [OwedMail]) -> OwedMail? {
        var earlier: Set<UInt64> = []
        let free = queue.filter { message in
            let jobs = message.incidentItems.map(\.job)
            defer { earlier.formUnion(jobs) }
            return earlier.isDisjoint(with: jobs)
        }
        return free.dropFirst().min { $0.attempts < $1.attempts }
    }

    func isProbe(_ mail: OwedMail) -> Bool { mail.isPart || probes.contains(mail.id) }

    /// Whether the result must be this message's own, so that no other may share its request.
    func goesAlone(_ mail: OwedMail) -> Bool {
        mail.isSetAside || isProbe(mail) || heads[mail.order.recipient]?.step == .passed
    }

    /// The recipient has taken a message of any kind, or a test.
    mutating func noteDelivery(to recipient: String, of id: UInt64? = nil) {
        guard var head = heads[recipient], head.attempts >= Self.patience else { return }
        if let part = id.flatMap({ head.dueParts.remove($0) }) {
            head.takenParts.insert(part)
        } else if head.step != .split || id == head.id {
            head.dueParts = []
        }
        if head.step != .split { head.step = .passed }
        heads[recipient] = head
    }

    /// Returns the failure to report, which for a message about incidents is `lasting` if it was refused.
    /// The receiver's code decides that only where no other job has a message to try.
    mutating func judge(_ failure: MailFailure, of mail: OwedMail) -> MailFailure {
        let recipient = mail.order.recipient
        heads[recipient]?.dueParts.remove(mail.id)
        guard keepsNotices, mail.order.isOfIncidents, failure.kind != .unanswered else {
            return failure
        }
        let isServerDown =
            mail.order.target == nil && failure.kind == .passing
            && !MailFailure.concernsAddress(failure.reason)
        var isRefused = mail.isSetAside && !isServerDown
        if var head = heads[recipient], head.id == mail.id {
            let own = head.parts.filter { $0.isPart(of: mail) && !head.takenParts.contains($0.id) }
            head.attempts = min(mail.attempts, .max - 1) + 1
            switch head.step {
            case .passed where !own.isEmpty:
                (head.step, head.dueParts) = (.split, Set(own.map(\.id)))
            case .split where own.count > 1 && head.splitsLeft > 0:
                (head.splitsLeft, head.dueParts) = (head.splitsLeft - 1, Set(own.map(\.id)))
            case .passed, .split: isRefused = !own.contains { head.dueParts.contains($0.id) }
            case .waiting, .failed:
                isRefused = head.blocksOwnJob && failure.kind == .lasting
                let turn = Int(head.attempts) % max(head.parts.count, 1)
                (head.step, head.dueParts) = (
                    .failed, Set(head.parts.dropFirst(turn).prefix(1).map(\.id))
                )
            }
            heads[recipient] = head
        } else if probes.contains(mail.id), heads[recipient]?.step == .failed {
            heads[recipient]?.step = .waiting
        }
        return MailFailure(isRefused ? .lasting : .passing, failure.reason)
    }
}

extension IncidentNotice.Item {
    fileprivate var job: UInt64 {
        incident.key.subject == 0 ? incident.key.monitor : incident.key.subject
    }
}

extension OwedMail {
    /// A part's number has its summary's in these low bits, and some of its job's mark above them.
    private static let summaryBits: UInt64 = 40

    var isPart: Bool { id >> Self.summaryBits != 0 }

    fileprivate func isPart(of summary: OwedMail) -> Bool {
        id % (1 << Self.summaryBits) == summary.id
    }

    /// One for each job whose first news in the queue is listed in a summary of several jobs.
    fileprivate static func parts(of queue: [OwedMail]) -> [OwedMail] {
        var seen: Set<UInt64> = []
        return queue.flatMap { message -> [OwedMail] in
            guard let notice = message.notice else { return [] }
            let jobs = notice.items.map(\.job)
            let new = jobs.filter { seen.insert($0).inserted }
            seen.formUnion(notice.unlisted.map(\.job))
            return (Set(jobs).count > 1 ? new : []).map { job in
                let own = IncidentNotice(
                    sender: notice.sender, notice.allItems.filter { $0.job == job })
                return .unlogged(
                    MailOrder(recipient: message.order.recipient, subject: .incidents(own)),
                    id: (job % 8_000_000 + 1) << summaryBits | message.id, at: message.owedAt)
            }
        }
    }
}
