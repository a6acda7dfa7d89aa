package import Ledger
package import Records

// Invariants:
// - each target has its own lease, apart from that of mail: gateways need not have the same secrets
// - an attempt begins only while this gateway holds the lease, and a target has one attempt at a time
// - no attempt begins before the service's pace, or its `Retry-After`, allows it
// - a target gets its messages about incidents as `NoticeOrder` allows
// - an alert stays owed until the log says that it was delivered or given up

/// Decides which alerts this gateway sends to chat targets, and what it reports about them.
///
/// No response to a client waits for these alerts. Every failure is retried, because a corrected
/// secret file mends most of them.
///
/// `Retry-After` goes into the log, so that the next holder of the lease respects it too.
package struct ChatScheduler: Sendable {
    /// Chat messages that are sent at once. Further targets wait.
    package static let attemptLimit: Int = 8
    /// From the look-up of the host to the last byte of the request.
    package static let sendNanoseconds: UInt64 = 8_000_000_000
    package static let responseNanoseconds: UInt64 = 15_000_000_000
    /// A target gets no request for so long after a failure. It doubles with each further one.
    static let failureNanoseconds: UInt64 = 5_000_000_000
    private static let longestPauseNanoseconds: UInt64 = 120_000_000_000
    /// A gateway that has failed at a target, or may not reach it, lets others claim it for so long.
    private static let yieldNanoseconds: UInt64 = 3_000_000_000
    /// Alerts whose target has had no holder for so long are reported.
    static let unclaimedNanoseconds: UInt64 = 10_000_000_000
    /// Between two looks while anything is owed, and until a report is repeated.
    private static let intervalNanoseconds: UInt64 = 1_000_000_000

    package struct Attempt: Sendable {
        package let target: ChatTarget
        package let alerts: [OwedMail]
    }

    private struct TargetState: Sendable {
        var lease: Lease
        var attempt: Attempt?
        var nextAttemptAt: Instant = .zero
        var unclaimedSince: Instant?
        /// Since when this gateway has had something to send, and the lease no holder.
        var wantedSince: Instant?
        /// Failed attempts in a row, and the end of the pause that they cause.
        var failures: Int = 0
        var backoffUntil: Instant = .zero
        /// This gateway's own rule for addresses has stopped its last attempt.
        var wasForbidden: Bool = false
    }

    private let gateway: Identifier
    /// The targets whose secrets this gateway has.
    package var names: Set<String> = [] {
        didSet { if names != oldValue { isDue = true } }
    }
    /// The targets among `names` whose addresses this gateway may not reach. It takes one only if no
    /// other gateway does, so that the reason is reported.
    package var forbidden: Set<String> = []
    /// The directory's targets; the driver keeps them current.
    package var deliveries: TargetBook = .init()
    /// Alerts that wait for the end of a mute.
    package var muted: Set<UInt64> = [] {
        didSet { if muted != oldValue { isDue = true } }
    }
    private var targets: [String: TargetState] = [:]
    private var retries: MailRetryTimes = .init()
    /// Reports that the directory does not show yet.
    private var outcomes: [MailReport] = []
    private var nextReportAt: Instant = .zero
    private var seenVersion: UInt64?
    private var isDue: Bool = true
    private var order: NoticeOrder = .init()
    private var isClosed: Bool = false

    /// To be made now.
    package var attempts: [Attempt] = []
    /// Reports for the leader, to be sent before `leaseRequests`.
    package var reports: [MailReport] = []
    package var leaseRequests: [LeaseRequest] = []
    /// When `advance` has more to do although nothing arrives; nil while it is idle.
    package private(set) var deadline: Instant?
    /// Targets whose attempt has an alert that is not owed any more: it may have been erased.
    package private(set) var outdated: Set<String> = []

    package init(gateway: Identifier) { self.gateway = gateway }

    package var isTrying: Bool { targets.values.contains { $0.attempt != nil } }

    package mutating func receive(_ grant: LeaseGrant) {
        guard case .chat(let name) = grant.subject else { return }
        targets[name]?.lease.receive(grant)
        isDue = true
    }

    /// `version`: of the directory that has `book`.
    package mutating func advance(_ book: MailBook, version: UInt64, at moment: Moment) {
        guard isDue || version != seenVersion || deadline.map({ $0 <= moment.now }) ?? false
        else { return }
        (isDue, seenVersion, deadline, outdated) = (false, version, nil, [])
        var owed: [String: [OwedMail]] = [:]
        for mail in book.owed {
            if let target = mail.order.target { owed[target.name, default: []].append(mail) }
        }
        guard !owed.isEmpty || !targets.isEmpty || !outcomes.isEmpty else { return }
        wake(at: moment.now.advanced(byNanoseconds: Self.intervalNanoseconds))
        retries.observe(book, now: moment.now)
        outcomes.removeAll { !book.isNews($0, at: moment.wall) }
        order.update(book, held: muted, at: moment.wall)
        for name in Set(owed.keys).union(targets.keys).sorted() {
            advance(target: name, owed: owed[name] ?? [], book, at: moment)
        }
        guard !outcomes.isEmpty, moment.now >= nextReportAt else { return }
        nextReportAt = moment.now.advanced(byNanoseconds: Self.intervalNanoseconds)
        reports += outcomes.prefix(MailReport.limit)
    }

    private mutating func advance(
        target name: String, owed: [OwedMail], _ book: MailBook,
        at moment: Moment
    ) {
        let now: Instant = moment.now
        let record: LeaseRecord = book.leaseRecord(ofTarget: name)
        var state: TargetState =
            targets[name] ?? TargetState(lease: Lease(holder: gateway, record: record, now: now))
        state.lease.observe(record, now: now)
        if let attempt = state.attempt {
            let isOwed: Bool = attempt.alerts.allSatisfy { alert in
                alert.isPart || owed.contains { $0.id == alert.id }
            }
            if !isOwed { outdated.insert(name) }
        }
        // A corrected secret, a good test or another gateway's success ends the back-off.
        if deliveries.lastDelivery(to: name)?.outcome.error == nil, now >= state.nextAttemptAt {
            if state.failures > 0, deliveries.lastDelivery(to: name) != nil {
                for mail in owed { order.noteDelivery(to: mail.order.recipient) }
                order.update(book, held: muted, at: moment.wall)
            }
            (state.failures, state.backoffUntil, state.wasForbidden) = (0, .zero, false)
        }
        let isPaused: Bool = Self.isPaused(name, book, wall: moment.wall)
        var due =
            isPaused
            ? []
            : dueAlerts(among: owed, at: moment)
                + order.parts.filter { $0.order.target?.name == name }
        let isHeld = record.until != .absent
        // The last holder may be backing off.
        reportUnclaimed(
            owed.contains { $0.attempts > 0 } ? [] : due, isHeld: isHeld, &state, now: now)
        if now < state.backoffUntil {
            due = due.filter {
                order.isProbe($0)
                    || $0.attempts == 0 && $0.notice?.items[0].news == .test
            }
        }
        // A gateway that may not reach the target lets its lease run out.
        if !isHeld { state.wasForbidden = false }
        let isWanted = !due.isEmpty && names.contains(name) && !isClosed && !state.wasForbidden
        let yields = forbidden.contains(name) || state.failures > 0
        state.wantedSince = isWanted && !isHeld ? state.wantedSince ?? now : nil
        let waited = state.wantedSince.map(now.nanoseconds(since:)) ?? .max
        if isWanted && (!yields || waited >= Self.yieldNanoseconds) || state.attempt != nil {
            if let request = state.lease.request(at: moment) {
                leaseRequests.append(request)
            }
        }
        if isWanted { begin(due, &state, now: now) }
        let isIdle: Bool =
            owed.isEmpty && state.attempt == nil && !state.lease.isMine
            && now >= state.nextAttemptAt
        targets[name] = isIdle ? nil : state
    }

    /// An end that no `Retry-After` can have was written by a wrong clock.
    private static func isPaused(_ name: String, _ book: MailBook, wall: Timestamp) -> Bool {
        guard let until = book.pause(ofTarget: name) else { return false }
        return wall < until && until <= wall.advanced(byMicroseconds: 2 * AlertLimits.longestPause)
    }

    /// Those that were tried least often come first. Messages about incidents follow their recipient's
    /// `next` one.
    private func dueAlerts(among owed: [OwedMail], at moment: Moment)
        -> [OwedMail]
    {
        let tried: Set<UInt64> = Set(outcomes.compactMap(Self.attemptedAlert))
        var ranks: [String: UInt32] = [:]
        var due: [(rank: UInt32, mail: OwedMail)] = []
        for mail in owed where !muted.contains(mail.id) {
            let recipient = mail.order.recipient
            if mail.order.isOfIncidents, !order.next.contains(mail.id) {
                if tried.contains(mail.id) { ranks[recipient] = nil }
                if let rank = ranks[recipient] { due.append((rank, mail)) }
            } else if !tried.contains(mail.id), retries.dueTime(of: mail, at: moment) <= moment.now
            {
                due.append((mail.attempts, mail))
                if mail.order.isOfIncidents, !order.goesAlone(mail) {
                    ranks[recipient] = mail.attempts
                }
            }
        }
        return due.sorted { ($0.rank, $0.mail.id) < ($1.rank, $1.mail.id) }.map(\.mail)
    }

    private static func attemptedAlert(_ report: MailReport) -> UInt64? {
        switch report {
        case .delivered(let id), .failed(let id, _, _), .refused(let id, _, _): id
        default: nil
        }
    }

    /// Every gateway does this, because the point is that none has the target's file.
    private mutating func reportUnclaimed(
        _ due: [OwedMail], isHeld: Bool, _ state: inout TargetState, now: Instant
    ) {
        guard !isHeld, !due.isEmpty else {
            state.unclaimedSince = nil
            return
        }
        let since: Instant = state.unclaimedSince ?? now
        state.unclaimedSince = since
        guard now.nanoseconds(since: since) >= Self.unclaimedNanoseconds else { return }
        var reported: Set<UInt64> = []
        for case .overdue(let id) in outcomes { reported.insert(id) }
        for alert in due where !alert.isReported && !reported.contains(alert.id) {
            outcomes.append(.overdue(alert.id))
        }
    }

    private mutating func begin(_ due: [OwedMail], _ state: inout TargetState, now: Instant) {
        guard state.attempt == nil, let target = due.first?.order.target else { return }
        guard now >= state.nextAttemptAt else { return wake(at: state.nextAttemptAt) }
        guard state.lease.isValid(forNanoseconds: Self.sendNanoseconds, now: now),
            targets.values.count(where: { $0.attempt != nil }) < Self.attemptLimit
        else { return }
        let alerts: [OwedMail] = due.filter { $0.order.target == target }
        // Any message of a failed request may be the cause, so each is then tried alone.
        let trusted = alerts.prefix { state.failures < 2 && !order.goesAlone($0) }
        let batch = ChatEncoder.batch(
            trusted.isEmpty ? [alerts[0]] : Array(trusted), kind: target.kind)
        let attempt = Attempt(target: target, alerts: batch)
        state.attempt = attempt
        attempts.append(attempt)
    }

    /// Whether enough of the lease is left to send an attempt that had to wait.
    package func mayStart(_ attempt: Attempt, at now: Instant) -> Bool {
        targets[attempt.target.name]?.lease.isValid(forNanoseconds: Self.sendNanoseconds, now: now)
            ?? false
    }

    private mutating func wake(at time: Instant) { deadline = min(deadline ?? time, time) }

    // MARK: Results

    /// An attempt is over. `outcome` is nil if nothing was sent, as when it was `outdated`.
    /// True if the target has refused this message, and takes others.
    @discardableResult
    package mutating func finished(_ attempt: Attempt, _ outcome: SinkOutcome?, at moment: Moment)
        -> Bool
    {
        let name: String = attempt.target.name
        targets[name]?.attempt = nil
        outdated.remove(name)
        (isDue, nextReportAt) = (true, .zero)
        guard let outcome else { return false }
        var isRefused = false
        var pause: UInt64 = attempt.target.kind.pacingNanoseconds
        if let reason = outcome.reason {
            pause = max(pause, Self.failureNanoseconds)
            if case .later(_, let seconds?) = outcome {
                let limit = UInt64(AlertLimits.longestPause / 1_000_000)
                let microseconds: Int = Int(min(seconds, limit)) * 1_000_000
                pause = max(pause, UInt64(microseconds) * 1_000)
                // First, so that it is in the log before another gateway can see a retry due.
                outcomes.insert(
                    .targetBusy(name, until: moment.wall.advanced(byMicroseconds: microseconds)),
                    at: 0)
            }
            isRefused = noteFailure(
                of: attempt, reason, blamesContent: outcome == .refused(reason), now: moment.now)
        } else {
            order.noteDelivery(to: attempt.alerts[0].order.recipient, of: attempt.alerts[0].id)
            targets[name]?.failures = 0
            targets[name]?.backoffUntil = .zero
            outcomes += attempt.alerts.map { .delivered($0.id) }
        }
        targets[name]?.nextAttemptAt = moment.now.advanced(byNanoseconds: pause)
        return isRefused
    }

    /// Reports a failed attempt, and backs off if the target may be down. True for a refusal.
    private mutating func noteFailure(
        of attempt: Attempt, _ reason: String, blamesContent: Bool, now: Instant
    ) -> Bool {
        let first = attempt.alerts[0]
        let isBlamed = blamesContent && order.keepsNotices && first.order.isOfIncidents
        var failure = MailFailure(.passing, reason)
        if attempt.alerts.count == 1 {
            failure = order.judge(isBlamed ? MailFailure(.lasting, reason) : failure, of: first)
        }
        outcomes += attempt.alerts.map(failure.report)
        guard failure.kind != .lasting else { return true }
        guard var state = targets[attempt.target.name] else { return false }
        if !blamesContent, !order.isProbe(first) {
            let pause = Self.failureNanoseconds << min(state.failures, 8)
            state.backoffUntil = now.advanced(
                byNanoseconds: min(pause, Self.longestPauseNanoseconds))
        }
        state.failures += 1
        state.wasForbidden = SinkReach.isRefusal(reason)
        targets[attempt.target.name] = state
        return false
    }

    /// This gateway is about to end: no further attempt begins.
    package mutating func close() { isClosed = true }

    /// Adds the last reports, and releases the targets that have no attempt under way.
    package mutating func leave() {
        reports = Array(outcomes.prefix(MailReport.limit))
        for name in targets.keys.sorted() where targets[name]?.attempt == nil {
            if let release = targets[name]?.lease.release() {
                leaseRequests.append(release)
            }
        }
    }
}
