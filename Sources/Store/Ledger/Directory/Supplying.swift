package import Records

// Sinks: subscriptions whose events gateways take to a receiver. They belong to administrators of the cluster.

extension Directory {
    package var sinks: [SubscriptionRow] { sinkIDs.compactMap(subscription) }

    package func sink(_ name: String) -> SubscriptionRow? {
        subscription(name, of: Sink.application)
    }

    func judge(sink row: SubscriptionRow) throws(DirectoryObjection) {
        guard row.sink != nil, row.application == Sink.application else { throw .permission }
        guard subscription(row.id) == nil else { throw .exists }
        guard sinkIDs.count < DirectoryLimits.sinks, hasRoom(for: row) else { throw .full }
    }

    /// Whether a report would change anything.
    func isNews(_ report: SinkReport) -> Bool {
        guard let row = subscription(report.sink), let sink = row.sink else { return false }
        guard report.createdAt ?? row.createdAt == row.createdAt else { return false }
        let isCurrent: Bool = sink.round == report.round && row.reader == report.reader
        switch report.news {
        case .skipped(let range):
            return isCurrent && row.position <= range.sequences.lowerBound && !sink.history.isFull
        case .resent(let sequences, let missing):
            return isCurrent && Self.isResend(sequences, missing: missing, of: sink.history)
        case .health(let health): return isCurrent && sink.history.health != health
        case .refused(let sequence, _): return row.position <= sequence
        case .released: return row.reader == report.reader && row.readUntil != .absent
        case .failing: return sink.round == report.round && sink.trouble == nil
        case .recovered: return sink.round == report.round && sink.trouble != nil
        case .paused: return sink.round == report.round && sink.pause == nil
        }
    }

    /// The report as the leader proposes it; nil if it is ignored. A gateway of 0.7.0 that has not heard
    /// that old rules were raised must neither end a lease this way, nor skip an event without listing it.
    package func admitted(_ report: SinkReport) -> SinkReport? {
        if case .released = report.news { return nil }
        guard case .refused(let sequence, let reason) = report.news else { return report }
        guard let row = subscription(report.sink) else { return nil }
        let range = SkippedRange(
            sequence..<sequence.advanced(by: 1), cause: .refused, reason: reason)
        return SinkReport(
            sink: report.sink, reader: report.reader, round: report.round,
            createdAt: report.createdAt ?? row.createdAt, .skipped(range))
    }

    /// Carries out a report and tells developers; one that is no news by now changes nothing.
    mutating func note(_ report: SinkReport, at time: Timestamp) {
        guard isNews(report), let row = subscription(report.sink) else { return }
        let name: String = row.name
        switch report.news {
        case .skipped(let range): skip(range, of: row, at: time)
        case .resent(let sequences, let missing):
            finishResend(sequences, missing: missing, of: row, at: time)
        case .health(let health):
            subscriptionTable.update(report.sink) { $0.sink?.history.health = health }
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
        sink.pause = isPaused ? sink.pause ?? "" : nil
        subscriptionTable.update(id) { $0.sink = sink }
        guard !isPaused else { return }
        mail.settle(.sinkPaused, of: name, at: time)
        beginRound(of: id, at: time)
    }

    /// Voids what gateways say of earlier attempts, and has the sink tried again at once.
    mutating func beginRound(of id: SubscriptionID, at time: Timestamp) {
        guard let name = subscription(id)?.name, var sink = subscription(id)?.sink else { return }
        sink.round &+= 1
        sink.trouble = nil
        sink.history.health.isFailing = false
        subscriptionTable.update(id) { $0.sink = sink }
        mail.settle(.sinkFailing, of: name, at: time)
    }
}

extension MailBook {
    /// Tells developers of a sink. What one refuses again and again is one notification until somebody reads it.
    mutating func tell(
        _ state: Notification.State, of sink: String, _ reason: String, at time: Timestamp,
        sequence: Sequence? = nil
    ) {
        guard let known = unread(state, of: sink) else {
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

    /// The index of the newest such notification that nobody has read.
    func unread(_ state: Notification.State, of sink: String) -> Int? {
        notifications.lastIndex { $0.state == state && $0.rule == sink && $0.readAt == nil }
    }

    /// It is over: nobody has to read it any more.
    mutating func settle(
        _ state: Notification.State, of sink: String, at time: Timestamp
    ) {
        for told in notifications
        where told.state == state && told.rule == sink && told.readAt == nil {
            settle(told.id, at: time)
        }
    }
}
