import Records

// Decides which recipients are owed messages about incidents. Before `MailReport.keepNotices` such
// messages are queued once and expire, like any other mail.

extension Directory {
    /// Queues the messages of a `NoticeBatch`.
    mutating func send(_ orders: [MailOrder], at time: Timestamp) {
        guard mail.keepsNotices else {
            for order in orders { mail.owe(order.withoutUnlisted, at: time) }
            return
        }
        mail.updateQueues(adding: orders.filter(\.isOfIncidents), monitors, at: time)
        for order in orders where !order.isOfIncidents { mail.owe(order, at: time) }
    }

    mutating func apply(monitor change: MonitorChange, at time: Timestamp, logTime: Timestamp) {
        var old: MonitorRow?
        if case .update(let definition) = change { old = monitors.monitor(named: definition.name) }
        send(monitors.apply(change, at: time, logTime: logTime), at: time)
        if let old, mail.keepsNotices { retarget(from: old, at: time) }
        mail.keepNotices(of: monitors)
    }

    /// Tells added targets of the open incidents, and removed ones that they will hear no more.
    private mutating func retarget(from old: MonitorRow, at time: Timestamp) {
        let before = old.definition.delivery.targets
        guard let after = monitors.monitor(old.id)?.definition.delivery.targets, after != before
        else { return }
        let open = announcedIncidents.filter { $0.key.monitor == old.id }
        var removed = old
        // The book has resolved them at PagerDuty.
        removed.definition.delivery.targets.removeAll {
            after.contains($0) || ChatTarget($0)?.kind == .pagerduty
        }
        var ends = NoticeBatch()
        for var incident in open {
            incident.closure = Incident.Closure(time: time, ending: .monitorChanged, run: nil)
            ends.add(.closed, incident, of: removed)
        }
        send(ends.orders, at: time)
        announce(open, as: .opened, at: time) { !before.contains($0) }
    }

    /// A new secret may lead to another receiver, which knows nothing yet.
    mutating func apply(target change: TargetChange, at time: Timestamp) {
        targets.apply(change)
        guard mail.keepsNotices else { return }
        guard change.row != nil else {
            return mail.removeOwed {
                $0.order.isOfIncidents && $0.order.target?.name == change.name
            }
        }
        mail.targetPauses.removeAll { $0.name == change.name }
        mail.retryNotices(at: time) { $0.order.target?.name == change.name }
        announce(announcedIncidents, as: .opened, at: time) { ChatTarget($0)?.name == change.name }
    }

    private var announcedIncidents: [Incident] {
        monitors.incidents.open.filter { $0.announcedAt != nil }
    }

    /// Each monitor has its own message, so that its mute can hold it.
    private mutating func announce(
        _ incidents: [Incident], as news: IncidentNotice.News, at time: Timestamp,
        to isRecipient: (String) -> Bool
    ) {
        var orders: [MailOrder] = []
        let groups = Dictionary(grouping: incidents, by: \.key.monitor)
        for id in groups.keys.sorted() {
            guard var row = monitors.monitor(id) else { continue }
            row.definition.delivery.targets.removeAll { !isRecipient($0) }
            var batch = NoticeBatch()
            for incident in groups[id] ?? [] { batch.add(news, incident, of: row) }
            orders += batch.orders
        }
        send(orders, at: time)
    }

    // MARK: Outcomes of attempts

    /// Applies a change of mail, and what its outcomes mean for their recipients' other messages.
    mutating func apply(mail change: MailChange, at time: Timestamp) -> Bool {
        guard case .reports(let reports) = change else { return mail.apply(change, at: time) }
        var attempted = reports.compactMap { $0.mailID.flatMap(mail.owed) }
        if reports.contains(.keepNotices) {
            mail.keepsNotices = true
            mail.keepNotices(of: monitors)
            attempted = mail.owed
        }
        guard mail.keepsNotices else { return mail.apply(change, at: time) }
        var ids: Set<UInt64> = []
        for case .delivered(let id) in reports { ids.insert(id) }
        let delivered = ids.sorted().compactMap(mail.owed)
        let fits = mail.apply(change, at: time)
        let recipients = attempted.filter(\.order.isOfIncidents).map(\.order.recipient)
        let gone = attempted.filter { mail.owed($0.id) == nil }
        var seen: Set<UInt64> = []
        mail.updateQueues(
            of: recipients, adding: gone.filter { seen.insert($0.id).inserted }.flatMap(\.backlog),
            monitors, at: time)
        for message in delivered { noteDelivery(of: message, at: time) }
        return fits
    }

    private mutating func noteDelivery(of message: OwedMail, at time: Timestamp) {
        let recipient = message.order.recipient
        let isTest = message.notice?.items[0].news == .test
        mail.retryNotices(at: time) {
            $0.order.recipient == recipient && (isTest || !$0.isSetAside)
        }
        guard message.isSetAside, message.order.target?.kind != .pagerduty,
            let end = message.incidentItems.compactMap(\.incident.closure?.time).min()
        else { return }
        // This recovery came out of order, and must not be the last word on a job with a newer problem.
        let newer = announcedIncidents.filter { $0.openedAt >= end }
        announce(newer, as: .reminder, at: time) { $0 == recipient }
    }

    // MARK: A restore

    /// Queues the unsent ends of incidents again, without the runs from `end` on.
    mutating func resendEnds(among unsent: [OwedMail], before end: Sequence, at time: Timestamp) {
        let orders = unsent.filter(\.isKept).compactMap { message -> MailOrder? in
            var items = message.incidentItems.filter { $0.incident.closure != nil }
            for offset in items.indices { items[offset].incident.forgetRuns(from: end) }
            guard !items.isEmpty, let sender = message.notice?.sender else { return nil }
            return MailOrder(
                recipient: message.order.recipient,
                subject: .incidents(IncidentNotice(sender: sender, items)))
        }
        send(orders, at: time)
    }
}

extension OwedMail {
    /// The events for PagerDuty that wait behind this one.
    fileprivate var backlog: [MailOrder] {
        guard order.target?.kind == .pagerduty else { return [] }
        return (notice?.unlisted ?? []).map {
            MailOrder(
                recipient: order.recipient, subject: .incidents(IncidentNotice(sender: "", [$0])))
        }
    }
}

extension MailOrder {
    fileprivate var withoutUnlisted: MailOrder {
        guard case .incidents(var notice) = subject else { return self }
        notice.unlisted = []
        return MailOrder(recipient: recipient, subject: .incidents(notice))
    }
}

extension MailReport {
    /// The mail whose state it changes.
    fileprivate var mailID: UInt64? {
        switch self {
        case .delivered(let id), .overdue(let id), .failed(let id, _, _), .refused(let id, _, _),
            .unanswered(let id, _, _):
            id
        default: nil
        }
    }
}
