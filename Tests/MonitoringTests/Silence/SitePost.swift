import Records

@testable import Delivery
@testable import Ledger

/// The real schedulers of mail and chat, and receivers that are down or refuse messages.
struct SitePost {
    var downTargets: Set<String> = []
    /// The HTTP status of each failure. Mail fails for good with one below 500.
    var status = 503
    var refuses: (OwedMail) -> Bool = { _ in false }
    private var mail = MailScheduler(gateway: Identifier(high: 1, low: 1), delivers: true)
    private var chat = ChatScheduler(gateway: Identifier(high: 1, low: 1))
    /// Pauses pass on the gateway's own clock, so that they move no due time of a job.
    private var now = Instant.zero
    private var version: UInt64 = 0

    init() { chat.names = ["phone", "hook"] }

    /// Sends for so many seconds, and returns the messages that were taken.
    mutating func send(_ directory: inout Directory, seconds: Int, at wall: Timestamp) -> [OwedMail]
    {
        var taken: [OwedMail] = []
        for _ in 0..<seconds / 5
        where directory.mail.owed.contains(where: { !$0.isSetAside || !refuses($0) }) {
            now = now.advanced(byNanoseconds: 5_000_000_000)
            for _ in 0..<3 { taken += turn(&directory, Moment(now: now, wall: wall)) }
        }
        return taken
    }

    private mutating func turn(_ directory: inout Directory, _ moment: Moment) -> [OwedMail] {
        version += 1
        mail.advance(directory.mail, now: now, wall: moment.wall)
        chat.advance(directory.mail, version: version, at: moment)
        for request in mail.leaseRequests + chat.leaseRequests {
            _ = directory.apply(.directory(.leases([request.change])), at: moment.wall)
            mail.receive(LeaseGrant(for: request))
            chat.receive(LeaseGrant(for: request))
        }
        if case let reports = mail.reports + chat.reports, !reports.isEmpty {
            _ = directory.apply(.directory(.mail(.reports(reports))), at: moment.wall)
        }
        var taken: [OwedMail] = []
        for attempt in mail.attempts {
            let failure =
                takes(attempt.mail) ? nil : MailFailure(status < 500 ? .lasting : .passing, "no")
            mail.finished(attempt, failure: failure)
            if failure == nil { taken.append(attempt.mail) }
        }
        for attempt in chat.attempts {
            let outcome = attempt.alerts.allSatisfy(takes) ? .taken : failure
            chat.finished(attempt, outcome, at: moment)
            chat.deliveries.note(
                TargetOutcome(name: attempt.target.name, error: outcome.reason), at: moment.wall)
            if outcome == .taken { taken += attempt.alerts }
        }
        (mail.attempts, mail.reports, mail.leaseRequests) = ([], [], [])
        (chat.attempts, chat.reports, chat.leaseRequests) = ([], [], [])
        return taken
    }

    private var failure: SinkOutcome {
        switch status {
        case 400: .refused("no")
        case 403: .paused("no")
        default: .later("no")
        }
    }

    private func takes(_ message: OwedMail) -> Bool {
        !downTargets.contains(message.order.recipient) && !refuses(message)
    }
}
