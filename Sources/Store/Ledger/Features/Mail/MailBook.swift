import Bytes
package import Records

// Invariants:
// - committed state, the same on every replica, and on every gateway that has heard as much
// - numbers of mail and of notifications rise and are never given twice
// - mail of which an attempt failed, or that nobody tried in time, has a notification

/// Bounds of mail.
package enum MailLimits {
    /// Mails that wait for delivery. Further ones are dropped, with a notification.
    package static let owed = 1_000
    /// Notifications that are kept: the oldest read ones go first, then the oldest.
    package static let notifications = 500
    /// Mail of one rule within `alertPeriod`. More is not owed: a notification says so.
    package static let alertsOfRule: UInt32 = 100
    /// Microseconds.
    package static let alertPeriod = 600 * 1_000_000
    /// Runs that alert rules watch for their stop_time. Further ones are not watched, and a notification says
    /// so.
    package static let watchedRuns: Int = 10_000
    /// Pairs of a watched run and an alert rule, each a row of the snapshot. Further ones are not watched.
    package static let watches: Int = 100_000
    /// The same before `MailReport.countRuns`.
    package static let olderWatches: Int = 10_000
    /// Microseconds after which an undelivered alert or welcome is given up, with a notification.
    package static let lifetime = 86_400 * 1_000_000
    /// Microseconds for which one gateway is the one that delivers, before rules 4.
    package static let lease = 20 * 1_000_000

    static func watchLimit(countsRuns: Bool) -> Int { countsRuns ? watches : olderWatches }
}

/// One mail to one address that has yet to be handed over.
package struct OwedMail: Equatable, Identifiable, Sendable {
    package let id: UInt64
    package internal(set) var order: MailOrder
    package internal(set) var owedAt: Timestamp
    /// That failed.
    package internal(set) var attempts: UInt32 = 0
    /// When it is tried next.
    package internal(set) var dueAt: Timestamp
    /// A notification says that it is late.
    package internal(set) var isReported = false
    /// It never expires, because it is about incidents of a monitor that names its recipient.
    package internal(set) var isKept: Bool = false
    /// It is about incidents and was refused or not answered, so later messages pass it.
    package internal(set) var isSetAside: Bool = false

    /// A message that is sent at once, and is in no log.
    package static func unlogged(_ order: MailOrder, id: UInt64, at time: Timestamp) -> OwedMail {
        OwedMail(id: id, order: order, owedAt: time, dueAt: time)
    }

    /// The unique_id that an alert is about.
    var eventID: String? {
        if case .alert(let event) = order.subject { event.uniqueID } else { nil }
    }
}

/// Which gateway delivers.
package struct MailLease: Equatable, Sendable {
    package let gateway: Identifier
    /// Others may have it from then on; `.untilReleased` under rules 4.
    package let until: Timestamp
}

/// Mail that is owed, who delivers it, and what developers are told of it.
package struct MailBook: Equatable, Sendable {
    package internal(set) var rules = MailRules.none
    package internal(set) var lease: MailLease?
    /// In ascending order of numbers.
    package internal(set) var owed: [OwedMail] = []
    private(set) var owedCounts: OwedCounts = .init()
    package private(set) var dropped: DroppedMail = .init()
    package internal(set) var notifications: [Notification] = []
    var mailCount: UInt64 = 0
    var notificationCount: UInt64 = 0
    /// Whether an entry had `MailReport.upgradeAlerts`.
    var hasUpgradedAlerts: Bool = false
    /// Whether an entry had `MailReport.countRuns`.
    var countsRuns: Bool = false
    /// Whether an entry had `MailReport.reserveWatches`.
    var reservesWatches: Bool = false
    /// Whether an entry had `MailReport.keepNotices`.
    package internal(set) var keepsNotices: Bool = false
    var targetPauses: [TargetPause] = []
    /// In ascending order of names.
    var targetLeases: [TargetLease] = []

    package init() {}

    package func owed(_ id: UInt64) -> OwedMail? {
        offset(ofOwed: id).map { owed[$0] }
    }

    /// Whether mail about the event with this sequence is owed. Alerts to chat targets do not count.
    package func owesMail(about sequence: Sequence) -> Bool {
        owedCounts.mailBySequence[sequence] != nil
    }

    /// Whether an alert or a monitor's notice to `recipient` has failed, and will be sent again.
    package func isRetrying(to recipient: String) -> Bool {
        owed.contains {
            $0.order.recipient == recipient && $0.attempts > 0 && !$0.isSetAside
                && ($0.eventID != nil || $0.notice != nil)
        }
    }

    private func offset(ofOwed id: UInt64) -> Int? {
        var (low, high): (Int, Int) = (0, owed.count)
        while low < high {
            let middle: Int = (low + high) / 2
            if owed[middle].id < id { low = middle + 1 } else { high = middle }
        }
        return low < owed.count && owed[low].id == id ? low : nil
    }

    /// Whether nobody tries the mail any more, though it was not handed over.
    package func wasGivenUp(_ mail: UInt64) -> Bool {
        mail == DroppedMail.id || notifications.contains { $0.mail == mail && $0.state == .givenUp }
    }

    /// The notifications of mail that first failed at or after `time`, and was given up. Chat
    /// messages do not count.
    package func givenUp(since time: Timestamp) -> [Notification] {
        notifications.reversed().prefix { $0.createdAt >= time }
            .filter { $0.state == .givenUp && ChatTarget($0.recipient) == nil }
    }

    package func notification(_ id: UInt64) -> Notification? {
        notifications.first { $0.id == id }
    }

    /// A notification as people are to see it. An erasure, a user's deletion or a restore drops owed
    /// mail and leaves its stored notification at `retrying`.
    package func shown(_ stored: Notification) -> Notification {
        var notification: Notification = stored
        if let target = ChatTarget(stored.recipient), stored.reason == Self.overdueReason(target) {
            notification.reason =
                "no gateway has tried it yet: run `daybook target create \(target.name) --kind "
                + "\(target.kind.slug)`, or `daybook doctor` if the target exists"
        }
        guard stored.state == .retrying, owed(stored.mail) == nil else { return notification }
        notification.state = .givenUp
        notification.reason = Self.withdrawnReason
        return notification
    }

    /// State tables have this text, so it cannot change.
    private static func overdueReason(_ target: ChatTarget?) -> String {
        let hint = target.map { ": one needs the file \($0.name) in --sink-secrets" }
        return "no gateway has tried it yet\(hint ?? "")"
    }

    package static let withdrawnReason: String = "withdrawn by an erasure, a deletion or a restore"

    package var unreadCount: Int { notifications.count { $0.readAt == nil } }

    /// When the oldest mail is given up.
    var nextEnd: Timestamp? {
        owed.first { !$0.isKept }?.owedAt.advanced(byMicroseconds: MailLimits.lifetime)
    }

    /// Whether a report would change anything at `time`: if not, it need not go into the log.
    package func isNews(_ report: MailReport, at time: Timestamp) -> Bool {
        switch report {
        case .claim(let gateway):
            guard let lease, lease.until > time else { return true }
            return lease.gateway == gateway
        case .release(let gateway): return lease?.gateway == gateway
        case .delivered(let id): return owed(id) != nil
        case .failed(let id, let attempt, _), .unanswered(let id, let attempt, _),
            .refused(let id, let attempt, _):
            return owed(id).map { $0.attempts < attempt } ?? false
        case .overdue(let id), .slow(let id): return owed(id).map { !$0.isReported } ?? false
        case .upgradeAlerts: return !hasUpgradedAlerts
        case .keepNotices: return !keepsNotices
        case .targetTested(let name): return keepsNotices && owedCounts.byTarget[name] != nil
        case .countRuns: return !countsRuns
        case .reserveWatches: return !reservesWatches
        case .targetBusy(let name, let until): return isNews(pauseOf: name, until: until, at: time)
        case .witnessConflict(let witness, let size):
            // One for each conflict, and one unread at most, whatever sizes a witness names.
            return !notifications.contains {
                $0.state == .witnessConflict && $0.rule.hasSameBytes(as: witness)
                    && ($0.readAt == nil || $0.reason == Self.conflictReason(size))
            }
        case .doubt, .sink, .compactionPassed, .revisionsLost, .monitors, .target, .finding,
            .refusals:
            return false
        }
    }

    private static func conflictReason(_ size: UInt64) -> String {
        "the witness has a checkpoint of \(size) events"
    }

    // MARK: Changes

    /// Carries out a change; false when it does not fit.
    mutating func apply(_ change: MailChange, at time: Timestamp) -> Bool {
        switch change {
        case .rules(let source):
            guard let rules = try? MailRules(source) else { return false }
            self.rules = rules
        case .read(let id):
            // An entry that was not applied yet when the leader accepted this may have evicted it.
            guard let place = notifications.firstIndex(where: { $0.id == id }) else { break }
            notifications[place].readAt = notifications[place].readAt ?? time
        case .reports(let reports):
            for report in reports where isNews(report, at: time) { note(report, at: time) }
            giveUp(at: time)
        case .integrity(let isRepaired, let sequence, let reason):
            notify(isRepaired ? .filesRepaired : .filesAltered, at: time, reason: reason) {
                $0.sequence = sequence
            }
        case .owe(let orders): for order in orders { owe(order, at: time) }
        case .erase(let uniqueID):
            removeOwed { $0.eventID == uniqueID }
        case .eraseExactly(let uniqueID):
            removeOwed { $0.eventID?.hasSameBytes(as: uniqueID) ?? false }
        case .eraseHosts(let ids):
            notifications.removeAll { $0.state == .wrongSetting && ids.contains($0.id) }
        case .throttled(let rule, let sequence, let reason):
            notify(.heldBack, at: time, reason: reason) {
                ($0.rule, $0.sequence) = (rule, sequence)
            }
        case .notWatched(let rule, let sequence, let reason):
            notify(.notWatched, at: time, reason: reason) {
                ($0.rule, $0.sequence) = (rule, sequence)
            }
        case .watchesDropped(let rule, let count):
            let reason: String = "running events that no new rule is known to match: \(count)"
            notify(.watchesDropped, at: time, reason: reason) { $0.rule = rule }
        case .heldBack(let rule, let until):
            notify(.heldBack, at: time, reason: "no more mail before \(RFC3339.text(until))") {
                $0.rule = rule
            }
        }
        return true
    }

    mutating func owe(_ order: MailOrder, at time: Timestamp) {
        if let reason = overflow(of: order) {
            notify(.dropped, at: time, reason: reason) { $0.tell(order) }
            return dropped.insert(order, at: time)
        }
        mailCount += 1
        addOwed(OwedMail(id: mailCount, order: order, owedAt: time, dueAt: time))
    }

    mutating func addOwed(_ mail: OwedMail) {
        owed.append(mail)
        owedCounts.insert(mail.order)
    }

    mutating func removeOwed(where isGone: (OwedMail) -> Bool) {
        for mail in owed where isGone(mail) { owedCounts.remove(mail.order) }
        owed.removeAll(where: isGone)
    }

    private mutating func removeOwed(_ id: UInt64) {
        guard let offset = offset(ofOwed: id) else { return }
        owedCounts.remove(owed.remove(at: offset).order)
    }

    /// The user is gone: nobody writes there any more, nor remembers the address.
    mutating func forget(_ user: UserID) {
        removeOwed { $0.order.subject == .welcome(user) }
        for place in notifications.indices where notifications[place].user == user {
            notifications[place].recipient = ""
        }
    }

    /// Drops pending mail, pauses and leases in a restored cluster: the old cluster sends its own
    /// mail.
    mutating func restart() {
        removeOwed { _ in true }
        (targetPauses, targetLeases) = ([], [])
        lease = nil
    }

    private mutating func note(_ report: MailReport, at time: Timestamp) {
        switch report {
        case .claim(let gateway):
            lease = MailLease(
                gateway: gateway, until: time.advanced(byMicroseconds: MailLimits.lease))
        case .release: lease = nil
        case .delivered(let id):
            removeOwed(id)
            update(id, at: time) { $0.state = .delivered }
        case .failed(let id, let attempt, let reason):
            let isNews = isQueuedNotice(id) || owed(id)?.order.findings != nil
            let limit = isNews ? MailRetries.longestNoticePause : .max
            let pause = min(MailRetries.pause(after: attempt), limit)
            postpone(id, attempt, reason, by: pause, at: time)
        case .refused(let id, let attempt, let reason) where isQueuedNotice(id):
            postpone(id, attempt, reason, by: MailRetries.refusalPause, at: time)
            setAside(id, at: time)
        case .refused(let id, let attempt, let reason) where owed(id)?.order.findings != nil:
            postpone(id, attempt, reason, by: MailRetries.refusalPause, at: time)
        case .unanswered(let id, let attempt, let reason):
            let age = owed(id).map { Int(time.microseconds - $0.owedAt.microseconds) } ?? 0
            postpone(id, attempt, reason, by: MailRetries.pauseUnanswered(age: age), at: time)
            if isQueuedNotice(id) { setAside(id, at: time) }
        case .refused(let id, let attempt, let reason):
            postpone(id, attempt, reason, by: 0, at: time)
            giveUp(id, at: time)
        case .overdue(let id):
            guard let place = offset(ofOwed: id) else { return }
            tell(of: place, Self.overdueReason(owed[place].order.target), at: time)
        case .keepNotices: keepsNotices = true
        case .targetTested(let name): retryNotices(at: time) { $0.order.target?.name == name }
        case .upgradeAlerts: hasUpgradedAlerts = true
        case .countRuns: (hasUpgradedAlerts, countsRuns) = (true, true)
        case .reserveWatches: (hasUpgradedAlerts, countsRuns, reservesWatches) = (true, true, true)
        case .targetBusy(let name, let until): pause(target: name, until: until, at: time)
        case .slow(let id):
            guard let place = offset(ofOwed: id) else { return }
            tell(of: place, "Mandrill has not answered yet", at: time)
        case .witnessConflict(let witness, let size):
            notify(.witnessConflict, at: time, reason: Self.conflictReason(size)) {
                $0.rule = witness
            }
        // The directory knows applications, sinks and monitors.
        case .doubt, .sink, .compactionPassed, .revisionsLost, .monitors, .target, .finding,
            .refusals:
            break
        }
    }

    private func isQueuedNotice(_ id: UInt64) -> Bool {
        keepsNotices && owed(id)?.order.isOfIncidents == true
    }

    /// Gives the message up instead if it tells only of ends, and is too old or one too many.
    private mutating func setAside(_ id: UInt64, at time: Timestamp) {
        guard let place = offset(ofOwed: id) else { return }
        owed[place].isSetAside = true
        let mail = owed[place]
        guard mail.incidentItems.allSatisfy({ $0.incident.closure != nil }) else { return }
        let count = owed.count { $0.isSetAside && $0.order.recipient == mail.order.recipient }
        let end = mail.owedAt.advanced(byMicroseconds: NoticeLimits.refusedLifetime)
        if count > NoticeLimits.refused || end <= time { giveUp(id, at: time) }
    }

    private mutating func postpone(
        _ id: UInt64, _ attempt: UInt32, _ reason: String, by pause: Int, at time: Timestamp
    ) {
        guard let place = offset(ofOwed: id) else { return }
        owed[place].attempts = attempt
        owed[place].dueAt = time.advanced(byMicroseconds: pause)
        tell(of: place, reason, at: time)
    }

    // MARK: Notifications

    /// Tells developers of mail that is late, once for each mail.
    private mutating func tell(of place: Int, _ reason: String, at time: Timestamp) {
        let mail = owed[place]
        if !mail.isReported {
            owed[place].isReported = true
            notify(.retrying, at: time, mail: mail.id, reason: reason) { $0.tell(mail.order) }
        }
        update(mail.id, at: time) {
            $0.attempts = mail.attempts
            $0.reason = reason
        }
    }

    private mutating func giveUp(at time: Timestamp) {
        while let end = nextEnd, end <= time, let place = owed.firstIndex(where: { !$0.isKept }) {
            let mail = owed[place]
            if !mail.isReported { tell(of: place, "no gateway has tried it", at: time) }
            giveUp(mail.id, at: time)
        }
    }

    /// Nobody tries the mail any more, and somebody has to know.
    private mutating func giveUp(_ id: UInt64, at time: Timestamp) {
        removeOwed(id)
        update(id, at: time) {
            $0.state = .givenUp
            $0.readAt = nil
        }
    }

    /// Adds a notification, or tells the last one again; its number.
    @discardableResult
    mutating func notify(
        _ state: Notification.State, at time: Timestamp, mail: UInt64 = 0, reason: String,
        _ fill: (inout Notification) -> Void = { _ in }
    ) -> UInt64 {
        // One for all that was dropped in a row is enough.
        if mail == 0, let last = notifications.indices.last, notifications[last].state == state,
            notifications[last].readAt == nil, state == .dropped,
            notifications[last].reason == reason
        {
            notifications[last].updatedAt = time
            return notifications[last].id
        }
        if notifications.count == MailLimits.notifications {
            notifications.remove(at: notifications.firstIndex { $0.readAt != nil } ?? 0)
        }
        notificationCount += 1
        var notification = Notification(
            id: notificationCount, createdAt: time, state: state, updatedAt: time, mail: mail,
            reason: reason)
        fill(&notification)
        notifications.append(notification)
        return notification.id
    }

    /// Marks the notification as read, because its problem is resolved.
    mutating func settle(_ id: UInt64, at time: Timestamp) {
        guard let place = notifications.firstIndex(where: { $0.id == id }) else { return }
        notifications[place].updatedAt = time
        notifications[place].readAt = notifications[place].readAt ?? time
    }

    private mutating func update(
        _ mail: UInt64, at time: Timestamp, _ change: (inout Notification) -> Void
    ) {
        guard let place = notifications.lastIndex(where: { $0.mail == mail }) else { return }
        change(&notifications[place])
        notifications[place].updatedAt = time
    }
}

extension Notification {
    fileprivate mutating func tell(_ order: MailOrder) {
        recipient = order.recipient
        switch order.subject {
        case .welcome(let user): self.user = user
        case .findings: rule = "Daybook's own problems"
        case .alert(let event):
            rule = event.rule
            sequence = event.sequence
        case .incidents(let notice): rule = "monitor \(notice.items[0].incident.monitorName)"
        }
    }
}
