package import Records

// The effects of log entries on mail. They are applied as directory changes, so that they also
// reach gateways, which do not see events.
//
// All replicas must judge alike. Rules are stored as people wrote them, so a later release may extend
// the grammar, but not change a rule's meaning. Other Unicode tables need new rules of the log. Times
// are those of the log, so in an idle cluster the leader writes an empty entry when a run is overdue. A
// restored cluster keeps the rules, and drops the mail and the watches.
//
// Rejected:
// - Rules in files of each gateway: they can differ.
// - A command from the gateway after the receipt: it is lost with the gateway.
// - Rules checked by the leader alone: the result would have to be stored, though it follows from the
//   log.

extension Ledger {
    /// When time alone changes what mail is owed: the leader proposes an entry for it.
    package var nextMailTime: Timestamp? {
        guard let watch = alerts.nextEnd else { return directory.mail.nextEnd }
        guard let end = directory.mail.nextEnd else { return watch }
        return min(watch, end)
    }

    /// Time has passed: an entry is stamped `time`.
    mutating func passAlerts(to time: Timestamp) {
        guard let end = alerts.nextEnd, end <= directory.clock(at: time) else { return }
        var changes: [MailChange] = []
        alerts.pass(to: directory.clock(at: time), marks: alertMarks, into: &changes)
        derive(changes, at: time)
    }

    /// Does steps 2 and 3 of `ClockReading` for alerts. `previous` was the reading until this entry.
    mutating func correctAlerts(after previous: ClockReading?) {
        if let reading = directory.clockReading {
            guard reading.settles(after: previous) else { return }
            alerts.moveBack(to: reading.clock, directory.mail.rules)
        } else if let previous, !previous.isClose {
            alerts.renewEnded(at: previous.logTime, directory.mail.rules)
        }
    }

    mutating func judgeAlerts(
        _ record: RecordView, in entry: Entry, sequence: Sequence, at time: Timestamp
    ) {
        var changes: [MailChange] = []
        alerts.judge(
            record, in: entry.bytes.span, sequence: sequence, by: directory.mail.rules,
            rules.version, marks: alertMarks, countsRuns: directory.mail.countsRuns,
            hasReserves: directory.mail.reservesWatches, at: directory.clock(at: time),
            into: &changes)
        derive(changes, at: time)
    }

    /// The rules of alerts were `before` until the entry stamped `time`.
    mutating func replacedAlertRules(_ before: MailRules, at time: Timestamp) {
        guard directory.mail.hasUpgradedAlerts else { return alerts.keep(directory.mail.rules) }
        var changes: [MailChange] = []
        alerts.transfer(
            from: before, to: directory.mail.rules, countsRuns: directory.mail.countsRuns,
            into: &changes)
        derive(changes, at: time)
    }

    /// The report that the leader has to propose to bring alerts up to date, if any.
    package var neededAlertUpgrade: MailReport? {
        if !directory.mail.keepsNotices, directory.monitors.revision > 0 {
            return .keepNotices
        }
        if !directory.mail.reservesWatches,
            watchCount >= SharedRoom.reserve(of: MailLimits.watchedRuns)
        {
            return .reserveWatches
        }
        guard hasAlerts, !directory.mail.countsRuns else { return nil }
        if directory.mail.rules.alerts.contains(where: { $0.delay != nil }) { return .countRuns }
        return directory.mail.hasUpgradedAlerts ? nil : .upgradeAlerts
    }

    /// Pairs of a run and a rule that waits for it.
    package var watchCount: Int { alerts.watches.count }

    package var watchUsage: WatchUsage {
        WatchUsage(
            runs: alerts.watches.runCount, watches: watchCount,
            watchLimit: MailLimits.watchLimit(countsRuns: directory.mail.countsRuns))
    }

    private var alertMarks: ClosedMark? { directory.mail.hasUpgradedAlerts ? marks : nil }

    /// Whether events are judged at all.
    package var hasAlerts: Bool { !directory.mail.rules.alerts.isEmpty }

    /// No trace of an erased event stays in mail.
    mutating func eraseMail(about uniqueID: [UInt8], at time: Timestamp) {
        let id = String(decoding: uniqueID, as: UTF8.self)
        let version = rules.version
        alerts.end(id, version)
        if let marks = alertMarks { alerts.forgetStops(of: marks.mark(of: uniqueID)) }
        guard directory.mail.owedCounts.byEvent[id] != nil else { return }
        let ids = directory.mail.owed.lazy.compactMap(\.eventID)
        guard ids.contains(where: { version.isSameID($0, id) }) else { return }
        derive([version >= .v4 ? .eraseExactly(uniqueID: id) : .erase(uniqueID: id)], at: time)
    }
}
