package import Records

// Sinks: subscriptions whose events gateways take to a receiver. They belong to administrators of the cluster.

extension Directory {
    package var sinks: [SubscriptionRow] { sinkIDs.compactMap(subscription) }

    package func sink(_ name: String) -> SubscriptionRow? {
        subscription(name, of: Sink.application)
    }

    func judge(sink row: SubscriptionRow) throws(DirectoryObjection) {
        guard knowsOwners, row.sink != nil, row.application == Sink.application else {
            throw .permission
        }
        guard subscription(row.id) == nil else { throw .exists }
        guard sinkIDs.count < DirectoryLimits.sinks,
            subscriptions.count < DirectoryLimits.subscriptions
        else { throw .full }
    }

    /// Whether a report would change anything.
    func isNews(_ report: SinkReport) -> Bool {
        guard let row = subscription(report.sink), let sink = row.sink else { return false }
        switch report.news {
        case .refused(let sequence, _): return row.position <= sequence
        case .released: return row.reader == report.reader && row.readUntil != .absent
        case .failing: return sink.round == report.round && sink.trouble == nil
        case .recovered: return sink.round == report.round && sink.trouble != nil
        case .paused: return sink.round == report.round && sink.pause == nil
        }
    }

    /// Carries out a report and tells developers; one that is no news by now changes nothing.
    mutating func note(_ report: SinkReport, at time: Timestamp) {
        guard isNews(report), let name = subscription(report.sink)?.name else { return }
        switch report.news {
        case .refused(let sequence, let reason):
            subscriptionTable.update(report.sink) { $0.position = sequence.advanced(by: 1) }
            mail.tell(.sinkRefused, of: name, reason, at: time, sequence: sequence)
        case .released(let position):
            subscriptionTable.update(report.sink) {
                $0.position = max($0.position, position)
                $0.readUntil = .absent
            }
        case .failing(let reason):
            subscriptionTable.update(report.sink) { $0.sink?.trouble = reason }
            mail.tell(.sinkFailing, of: name, reason, at: time)
        case .recovered:
            subscriptionTable.update(report.sink) { $0.sink?.trouble = nil }
            mail.settle(.sinkFailing, of: name, at: time)
        case .paused(let reason):
            subscriptionTable.update(report.sink) { $0.sink?.pause = reason }
            mail.tell(.sinkPaused, of: name, reason, at: time)
        }
    }

    mutating func pause(sink id: SubscriptionID, _ isPaused: Bool, at time: Timestamp) {
        guard let name = subscription(id)?.name, var sink = subscription(id)?.sink else { return }
        if isPaused {
            sink.pause = sink.pause ?? ""
        } else {
            sink.pause = nil
            sink.trouble = nil
            sink.round &+= 1
        }
        subscriptionTable.update(id) { $0.sink = sink }
        guard !isPaused else { return }
        mail.settle(.sinkPaused, of: name, at: time)
        mail.settle(.sinkFailing, of: name, at: time)
    }
}

extension MailBook {
    /// Tells developers of a sink. What one refuses again and again is one notification until somebody reads it.
    fileprivate mutating func tell(
        _ state: Notification.State, of sink: String, _ reason: String, at time: Timestamp,
        sequence: Sequence? = nil
    ) {
        let known = notifications.lastIndex {
            $0.state == state && $0.rule == sink && $0.readAt == nil
        }
        guard let known else {
            notify(state, at: time, reason: reason) {
                $0.rule = sink
                $0.sequence = sequence
                $0.attempts = 1
            }
            return
        }
        notifications[known].updatedAt = time
        notifications[known].sequence = sequence
        notifications[known].reason = reason
        notifications[known].attempts += 1
    }

    /// It is over: nobody has to read it any more.
    fileprivate mutating func settle(
        _ state: Notification.State, of sink: String, at time: Timestamp
    ) {
        for told in notifications
        where told.state == state && told.rule == sink && told.readAt == nil {
            settle(told.id, at: time)
        }
    }
}
