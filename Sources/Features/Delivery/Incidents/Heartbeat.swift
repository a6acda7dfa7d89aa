package import Ledger
package import Records

// Invariants:
// - a request begins only while a problem of a script would be noticed and recorded
// - one request is under way at a time, and two begin at least a period apart

/// Decides when a gateway tells an outside service that Daybook works.
package struct Heartbeat: Sendable {
    /// A gateway that has heard no leader for so long has none.
    static let silenceNanoseconds: UInt64 = 3_000_000_000

    /// A gateway's view of its own health and the cluster's.
    package struct Health: Sendable {
        package var hasLeader: Bool = false
        package var heardAt: Instant = .zero
        package var areDisksFull: Bool = false
        /// Whether this gateway evaluates the monitors, and is not behind.
        package var isEvaluating: Bool = false
        /// Whether this or another gateway has a monitor that it cannot evaluate.
        package var hasMonitorProblem: Bool = false
        /// Whether messages fail to every recipient of Daybook's own problems, or without any, of monitors.
        package var reachesNobody: Bool = false
        /// Whether the clock is behind, or the log's time is ahead under rules that measure durations by it.
        package var isMisdated: Bool = false

        package init() {}
    }

    package enum Step: Equatable, Sendable {
        case wait
        case send
        /// Requests have just stopped for this reason.
        case pause(String)
    }

    private let gateway: Identifier
    private let periodNanoseconds: UInt64
    private var nextAt: Instant = .zero
    private var isSending: Bool = false
    /// The reason that was last reported, until the next request.
    private var reportedReason: String?
    /// Since when a request is due and held back.
    private var heldSince: Instant?

    package init(gateway: Identifier, periodNanoseconds: UInt64) {
        self.gateway = gateway
        self.periodNanoseconds = periodNanoseconds
    }

    package func isDue(now: Instant) -> Bool { !isSending && now >= nextAt }

    /// `monitors`: nil until the directory is known.
    package mutating func advance(_ health: Health, monitors: MonitorBook?, now: Instant) -> Step {
        guard isDue(now: now) else { return .wait }
        guard let reason = obstacle(health, monitors, now: now) else {
            nextAt = now.advanced(byNanoseconds: periodNanoseconds)
            (isSending, reportedReason, heldSince) = (true, nil, nil)
            return .send
        }
        // A start or an election holds it back too, and is not worth a warning.
        let since: Instant = heldSince ?? now
        heldSince = since
        guard reason != reportedReason, now.nanoseconds(since: since) >= Self.silenceNanoseconds
        else { return .wait }
        reportedReason = reason
        return .pause(reason)
    }

    private func obstacle(_ health: Health, _ monitors: MonitorBook?, now: Instant) -> String? {
        guard let monitors, health.hasLeader,
            now.nanoseconds(since: health.heardAt) <= Self.silenceNanoseconds
        else { return "no leader serves this gateway" }
        guard !health.areDisksFull else { return "the disks are full" }
        guard !health.hasMonitorProblem else { return "a monitor is not evaluated" }
        guard !health.isMisdated else { return "the log's time is ahead of the clocks" }
        guard !health.reachesNobody else { return "messages fail to reach any recipient" }
        let lease: LeaseRecord = monitors.leaseRecord
        let isHeldElsewhere: Bool = lease.until != .absent && lease.holder != gateway
        return monitors.monitors.isEmpty || isHeldElsewhere || health.isEvaluating
            ? nil : "the monitors are not being evaluated"
    }

    /// Computes `Health.reachesNobody`. A failure counts only while a message waits, whose retry can end it.
    package static func reachesNobody(_ directory: Directory) -> Bool {
        var recipients = FindingAudience(directory).recipients
        if recipients.isEmpty {
            recipients = directory.monitors.monitors.flatMap(\.definition.delivery.targets)
        }
        let mailServer = directory.targets.lastDelivery(to: TargetOutcome.mailServerName)
        // Mail that Mandrill holds has left the queue.
        let isMailHeld: Bool = mailServer?.outcome.error.map(Mandrill.isHeld) ?? false
        return !recipients.isEmpty
            && recipients.allSatisfy { recipient in
                if isMailHeld, ChatTarget(recipient) == nil { return true }
                let name = ChatTarget(recipient)?.name ?? TargetOutcome.name(ofMailTo: recipient)
                return directory.targets.lastDelivery(to: name)?.outcome.error != nil
                    && directory.mail.owed.contains { $0.order.recipient == recipient }
            }
    }

    package mutating func finished() { isSending = false }

    /// A POST without a body, with the headers of the secret file.
    package static func request(_ secret: SinkSecret) -> SinkRequest {
        SinkRequest(headers: secret.headers(addedTo: []), body: [])
    }
}
