import Bytes
package import Records

// Invariants:
// - one doubt for an application, setting and host, and no more than `DirectoryLimits.doubts` for a
//   setting
// - a doubt stands until its setting is changed, be it to what it was, its application is
//   deleted, or its host's name is erased

/// A warning sent to developers about a setting that is probably wrong.
package struct ReportedWarning: Equatable, Sendable {
    package let doubt: SettingWarning
    package let since: Timestamp
    /// Its number; later doubts have higher ones.
    package let notification: UInt64
}

extension Directory {
    /// Whether a gateway's report would change anything at `time`: if not, it need not go into the
    /// log.
    package func isNews(_ report: MailReport, at time: Timestamp) -> Bool {
        switch report {
        case .doubt(let doubt): isNews(doubt)
        case .target: true
        case .refusals(let report): !refusals.has(report)
        case .finding(let report):
            findings.isNews(report, recipients: FindingAudience(self).recipients)
        case .sink(let report): isNews(report)
        case .compactionPassed(let sequences):
            subscriptions.contains { $0.firstUnread(in: sequences) != nil }
        case .monitors(let report): monitors.isNews(report)
        default: mail.isNews(report, at: time)
        }
    }

    package func isNews(_ doubt: SettingWarning) -> Bool {
        guard knowsOwners, application(doubt.application)?.times == doubt.times else {
            return false
        }
        let known = doubts.filter {
            $0.doubt.application == doubt.application && $0.doubt.setting == doubt.setting
        }
        return known.count < DirectoryLimits.doubts
            && !known.contains { $0.doubt.host == doubt.host }
    }

    /// Tells developers of doubts and sinks among the reports; one that is no news by now changes nothing.
    mutating func note(_ reports: [MailReport], at time: Timestamp) {
        FindingMessages.note(reports, in: &self, at: time)
        for case .sink(let report) in reports { note(report, at: time) }
        for case .target(let outcome) in reports { targets.note(outcome, at: time) }
        for case .refusals(let report) in reports { refusals.apply(report, at: time) }
        for case .monitors(let report) in reports {
            let (orders, isFull): ([MailOrder], Bool) = monitors.apply(report, at: time)
            send(orders, at: time)
            guard isFull else { continue }
            // The gateway recognizes this stored reason by its last words.
            let reason: String = "\(MonitorLimits.openIncidents) incidents are open already"
            mail.notify(.dropped, at: time, reason: reason)
        }
        for case .compactionPassed(let sequences) in reports {
            noteLosses(subscriptions.map { ($0.id, sequences) }, areCounted: false, at: time)
        }
        for case .revisionsLost(let readers) in reports {
            noteLosses(readers.map { ($0.id, $0.sequences) }, areCounted: true, at: time)
        }
        for case .doubt(let doubt) in reports where isNews(doubt) {
            let notification = mail.notify(
                .wrongSetting, at: time, reason: "\(doubt.message); \(doubt.command)")
            doubts.append(ReportedWarning(doubt: doubt, since: time, notification: notification))
        }
    }

    /// The setting of the application was mended, or confirmed; nil: all of them are gone.
    mutating func settle(
        _ setting: SettingWarning.Setting?, of application: String, at time: Timestamp
    ) {
        func isSettled(_ told: ReportedWarning) -> Bool {
            told.doubt.application == application
                && (setting == nil || told.doubt.setting == setting)
        }
        for told in doubts where isSettled(told) { mail.settle(told.notification, at: time) }
        doubts.removeAll(where: isSettled)
    }
}

extension ReportedWarning {
    init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        doubt = try SettingWarning(&cursor, bytes)
        since = try cursor.time(bytes)
        notification = try cursor.integer(bytes)
    }

    func append(to bytes: inout [UInt8]) {
        doubt.append(to: &bytes)
        bytes.append(littleEndian: since.microseconds)
        bytes.append(littleEndian: notification)
    }
}
