package import ClusterClient
package import Ledger
package import PeerWire
package import Records

// Invariants:
// - an attempt begins only while this gateway holds the lease with certainty, and the lease is renewed as
//   long as attempts are under way: so one gateway at a time delivers
// - of one mail there is one attempt at a time, and the next begins after the directory shows the
//   outcome of the last

/// A request whose answer waits for mail.
package struct MailWait: Sendable {
    package enum Answer: Sendable {
        case receipt(Receipt)
        case command(CommandReply.Outcome)
    }

    package let exchange: ExchangeID
    package let item: Int
    package let answer: Answer
    let mails: [UInt64]
    /// After it the mail is told to be late.
    let deadline: Instant
    /// After it the answer goes out whatever the log says.
    let end: Instant
}

/// Schedules a gateway's mail attempts and reports, and releases responses that wait for mail.
///
/// Its state comes from the directory, where it also checks that the leader has recorded its
/// reports.
///
/// An attempt waits up to 5 minutes for the answer, because a shorter limit would send slow mail again
/// and again. The client's gateway does not make the first attempt: two gateways would deliver, with a
/// handover between them.
package struct MailScheduler: Sendable {
    /// The timeout of an attempt, the same as in Mandrill's own clients. After it, whether the mail
    /// was accepted is unknown.
    package static let attemptNanoseconds: UInt64 = 300_000_000_000
    /// How long an attempt may take before whoever waits for it is told that the mail is late.
    static let slowNanoseconds: UInt64 = 2_000_000_000
    /// The same for mail about incidents, which no client waits for.
    static let slowNoticeNanoseconds: UInt64 = 30_000_000_000
    /// How long a gateway that ends waits for its attempts.
    package static let endingNanoseconds: UInt64 = 5_000_000_000
    /// How much of the lease is left when an attempt begins: time to renew it.
    static let renewalNanoseconds: UInt64 = 5_000_000_000
    /// Mails that are sent at once. Others wait.
    package static let attemptLimit = 8
    /// Mails that are sent at once by SMTP. Microsoft 365 refuses a mailbox's fourth connection.
    private static let smtpAttemptLimit: Int = 3
    /// How long an answer waits for mail: the attempt, and writing down what came of it.
    static let answerNanoseconds: UInt64 = 2_500_000_000
    static let endNanoseconds: UInt64 = 4_500_000_000
    /// The delay before a report is repeated if the directory does not show it.
    static let repeatNanoseconds: UInt64 = 1_000_000_000

    package struct Attempt: Equatable, Sendable {
        package let mail: OwedMail
        let startedAt: Instant
    }

    /// Mail that waits for the end of a mute; the driver keeps it current.
    package var muted: Set<UInt64> = []
    /// Whether this gateway has a mail server that it can use; the driver keeps it current.
    package var delivers: Bool
    package var usesSMTP: Bool = false
    private var isClosed: Bool = false
    /// Attempts that are under way.
    private var inFlight: [Attempt] = []
    /// Results of attempts that the directory does not show yet.
    private var outcomes: [MailReport] = []
    private var waits: [MailWait] = []
    private var lastReport: Instant?
    private var lease: Lease
    private(set) var dueMail: DueMail = .init()
    private var unclaimed: UnclaimedNotices = .init()

    /// This turn's reports for the leader, to be sent before `leaseRequests`.
    package var reports: [MailReport] = []
    package var leaseRequests: [LeaseRequest] = []
    /// To be made now.
    package var attempts: [Attempt] = []
    /// Responses that no longer wait for mail, and whether their mail is late.
    package var settled: [(wait: MailWait, isLate: Bool)] = []
    /// When `advance` has more to do though nothing came.
    package private(set) var deadline: Instant?

    package init(gateway: Identifier, delivers: Bool) {
        lease = Lease(holder: gateway, record: MailBook().leaseRecord, now: .zero)
        self.delivers = delivers
    }

    // MARK: Waiting

    /// A new event's mail that was not handed over. Another gateway may have tried it, or given it
    /// up, while the receipt was on its way. `time` is the event's: a restore can reuse a sequence.
    package static func undelivered(
        for sequence: Sequence, since time: Timestamp, in book: MailBook?
    ) -> [UInt64] {
        guard let book else { return [] }
        let givenUp =
            book.givenUp(since: time).filter { $0.sequence == sequence }.map(\.mail)
            + book.dropped.ids(of: .event(sequence), since: time)
        guard book.owesMail(about: sequence) else { return givenUp }
        let owed = book.owed.filter { mail in
            guard case .alert(let event) = mail.order.subject else { return false }
            return event.sequence == sequence && mail.order.target == nil
        }
        return givenUp + owed.map(\.id)
    }

    /// The same for the welcome of a user who has registered.
    package static func undelivered(
        for user: UserID, since time: Timestamp, in book: MailBook?
    ) -> [UInt64] {
        guard let book else { return [] }
        let owed = book.owed.filter { $0.order.subject == .welcome(user) }
        return book.givenUp(since: time).filter { $0.user == user }.map(\.mail) + owed.map(\.id)
            + book.dropped.ids(of: .registration(user), since: time)
    }

    /// Holds an answer back until its mail is handed over, or is late.
    package mutating func wait(
        for mails: [UInt64], _ answer: MailWait.Answer, exchange: ExchangeID, item: Int,
        now: Instant
    ) {
        // Mail beyond the first attempts waits for a free connection.
        let rounds = usesSMTP ? min(max(mails.count - 1, 0) / Self.smtpAttemptLimit, 2) : 0
        let now = now.advanced(byNanoseconds: UInt64(rounds) * Self.slowNanoseconds)
        waits.append(
            MailWait(
                exchange: exchange, item: item, answer: answer, mails: mails,
                deadline: now.advanced(byNanoseconds: Self.answerNanoseconds),
                end: now.advanced(byNanoseconds: Self.endNanoseconds)))
    }

    // MARK: Attempts

    /// An attempt is over; nil: the mail was taken. True if it is a message about incidents that was refused.
    @discardableResult
    package mutating func finished(_ attempt: Attempt, failure: MailFailure?) -> Bool {
        let failure: MailFailure? = failure.flatMap {
            $0.kind == .held ? nil : dueMail.order.judge($0, of: attempt.mail)
        }
        if failure == nil {
            dueMail.order.noteDelivery(to: attempt.mail.order.recipient, of: attempt.mail.id)
        }
        inFlight.removeAll { $0 == attempt }
        outcomes.append(failure?.report(attempt.mail) ?? .delivered(attempt.mail.id))
        lastReport = nil
        return attempt.mail.order.isOfIncidents && failure?.kind == .lasting
    }

    /// Nothing was sent: the mail stays due.
    package mutating func withdraw(_ attempt: Attempt) { inFlight.removeAll { $0 == attempt } }

    /// Whether enough of the lease is left to begin sending.
    package func mayStart(at now: Instant) -> Bool {
        lease.isValid(forNanoseconds: Self.renewalNanoseconds, now: now)
    }

    /// Whether this gateway is the one that delivers.
    package func isDelivering(at now: Instant) -> Bool { lease.isValid(now: now) }

    package mutating func receive(_ grant: LeaseGrant) { lease.receive(grant) }

    /// This gateway is about to end: no further attempt begins.
    package mutating func close() { isClosed = true }

    /// Whether an attempt is under way.
    package var isTrying: Bool { !inFlight.isEmpty }

    /// The last reports of a gateway that ends; attempts under way count as unanswered. The release
    /// of its lease is added to `leaseRequests`.
    package mutating func leave(at now: Instant) -> [MailReport] {
        guard let release = lease.release() else { return [] }
        leaseRequests.append(release)
        let failure = MailFailure(.unanswered, "the gateway ended before an answer came")
        let reports = inFlight.map { failure.report($0.mail) } + outcomes
        return Array(reports.prefix(MailReport.limit - 1))
    }

    /// Decides what is to be done, by the directory as it is now.
    package mutating func advance(_ book: MailBook, now: Instant, wall: Timestamp) {
        deadline = nil
        lease.observe(book.leaseRecord, now: now)
        settle(book, now: now)
        noteSlow(book, now: now)
        noteUnclaimed(book, at: Moment(now: now, wall: wall))
        outcomes.removeAll { !book.isNews($0, at: wall) }
        if !outcomes.isEmpty {
            if isDue(lastReport, now) {
                lastReport = now
                reports.append(contentsOf: outcomes.prefix(MailReport.limit - 1))
            }
            wake(lastReport, now)
        }
        if !isClosed, delivers || isTrying { deliver(book, now: now, wall: wall) }
    }

    private mutating func deliver(_ book: MailBook, now: Instant, wall: Timestamp) {
        let moment = Moment(now: now, wall: wall)
        let busy: Set<UInt64> = Set(inFlight.map(\.mail.id) + outcomes.compactMap(\.mail))
        // A message that was replaced may still be under way, and must not be overtaken.
        var occupied = Set(inFlight.map(\.mail.order).filter(\.isOfIncidents).map(\.recipient))
        dueMail.update(book, busy: busy, muted: muted, occupied: occupied, at: moment)
        let due: [OwedMail] =
            delivers ? dueMail.first + dueMail.order.parts.filter { $0.order.target == nil } : []
        if let next = dueMail.nextTime { wake(at: next) }
        guard !due.isEmpty || !inFlight.isEmpty else { return }
        if let request = lease.request(at: moment) { leaseRequests.append(request) }
        wake(at: lease.nextRequest(now: now))
        guard mayStart(at: now) else { return }
        for mail in due where !occupied.contains(mail.order.recipient) || !mail.order.isOfIncidents
        {
            guard inFlight.count < (usesSMTP ? Self.smtpAttemptLimit : Self.attemptLimit) else {
                return
            }
            if mail.order.isOfIncidents { occupied.insert(mail.order.recipient) }
            let attempt = Attempt(mail: mail, startedAt: now)
            inFlight.append(attempt)
            attempts.append(attempt)
        }
    }

    /// Tells of attempts that take long, for answers may wait for them anywhere.
    private mutating func noteSlow(_ book: MailBook, now: Instant) {
        for attempt in inFlight where book.owed(attempt.mail.id)?.isReported == false {
            let limit: UInt64 =
                attempt.mail.notice == nil ? Self.slowNanoseconds : Self.slowNoticeNanoseconds
            let end = attempt.startedAt.advanced(byNanoseconds: limit)
            guard end <= now else {
                wake(at: end)
                continue
            }
            guard !outcomes.contains(.slow(attempt.mail.id)) else { continue }
            outcomes.append(.slow(attempt.mail.id))
            lastReport = nil
        }
    }

    /// Every gateway does this, because the point is that none has a mail server.
    private mutating func noteUnclaimed(_ book: MailBook, at moment: Moment) {
        let late: [UInt64] = unclaimed.find(in: book, at: moment)
        if let time = unclaimed.deadline { wake(at: time) }
        guard !late.isEmpty else { return }
        var reported: Set<UInt64> = []
        for case .overdue(let id) in outcomes { reported.insert(id) }
        for id in late where !reported.contains(id) { outcomes.append(.overdue(id)) }
    }

    // MARK: Answers

    private mutating func settle(_ book: MailBook, now: Instant) {
        guard !waits.isEmpty else { return }
        var left: [MailWait] = []
        var late: [MailReport] = []
        for wait in waits {
            let owed = wait.mails.compactMap(book.owed)
            if owed.isEmpty {
                settled.append((wait, wait.mails.contains(where: book.wasGivenUp)))
            } else if owed.allSatisfy(\.isReported) || wait.end <= now {
                settled.append((wait, true))
            } else {
                left.append(wait)
                guard wait.deadline <= now else {
                    wake(at: wait.deadline)
                    continue
                }
                wake(at: wait.end)
                late += owed.filter { !$0.isReported }.map { .overdue($0.id) }
            }
        }
        waits = left
        for report in late where !outcomes.contains(report) {
            outcomes.append(report)
            lastReport = nil
        }
    }

    private func isDue(_ last: Instant?, _ now: Instant) -> Bool {
        guard let last else { return true }
        return last.advanced(byNanoseconds: Self.repeatNanoseconds) <= now
    }

    private mutating func wake(_ last: Instant?, _ now: Instant) {
        wake(at: (last ?? now).advanced(byNanoseconds: Self.repeatNanoseconds))
    }

    private mutating func wake(at time: Instant) { deadline = min(deadline ?? time, time) }
}

extension MailReport {
    /// The mail whose attempt it tells of.
    fileprivate var mail: UInt64? {
        switch self {
        case .delivered(let mail), .failed(let mail, _, _), .unanswered(let mail, _, _),
            .refused(let mail, _, _):
            mail
        case .witnessConflict, .target, .finding, .refusals: nil
        case .upgradeAlerts, .countRuns, .reserveWatches, .targetBusy, .monitors: nil
        case .keepNotices, .targetTested: nil
        case .claim, .overdue, .release, .slow, .doubt, .sink, .compactionPassed, .revisionsLost:
            nil
        }
    }
}
