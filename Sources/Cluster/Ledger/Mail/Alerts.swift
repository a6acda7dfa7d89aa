import Bytes
import Records

// Invariants:
// - a function of the applied entries alone, judged by the rules that stand in front of each
// - `marks` is nil until an entry has `MailReport.upgradeAlerts`: older entries keep their results
// - watches stand in the order in which they end, and no more than `MailLimits.watches`

/// An event that has no stop_time yet, as a rule waits for it.
struct AlertWatch: Equatable, Sendable {
    let endsAt: Timestamp
    let event: AlertedEvent
    let recipients: [String]
    /// The rule's text, whole.
    let rule: String
}

/// How much mail a rule has made in its present period.
struct AlertUse: Equatable, Sendable {
    let rule: String
    var since: Timestamp
    var count: UInt32
}

/// What the alert rules remember besides mail that is owed. Gateways do not need it.
struct Alerts: Equatable, Sendable {
    private(set) var watches: [AlertWatch] = []
    private(set) var uses: [AlertUse] = []
    /// Watches of each unique_id, so that most events are passed by at once. All Unicode spellings
    /// of an id share one count.
    private var watched: [String: Int] = [:]
    /// In place of the rules' `uses` after `MailReport.upgradeAlerts`.
    private var quotas: [AlertQuota] = []
    private var stops: RecentStops = RecentStops()

    init() {}

    /// When the first watch ends.
    var nextEnd: Timestamp? { watches.first?.endsAt }

    /// Judges an event that was applied at `time` by the rules `version`; appends what follows.
    mutating func judge(
        _ record: RecordView, in bytes: Span<UInt8>, sequence: Sequence, by rules: MailRules,
        _ version: LogRules, marks: ClosedMark?, at time: Timestamp,
        into changes: inout [MailChange]
    ) {
        if !watches.isEmpty, record.stopTime != nil {
            end(String(decoding: bytes.copy(record.uniqueID), as: UTF8.self), version)
        }
        if let marks, record.stopTime != nil, rules.alerts.contains(where: { $0.delay != nil }) {
            let id: UInt64 = marks.mark(of: bytes, in: record.uniqueID).start.0
            stops.insert(id: id, startedAt: record.startedAt)
        }
        for rule in rules.alerts where rule.matches(record, in: bytes, by: version) {
            let event = AlertedEvent(record, in: bytes, sequence: sequence, rule: rule)
            if let delay = rule.delay {
                if let marks, hasStopped(record, in: bytes, marks) { continue }
                let end = time.advanced(byMicroseconds: delay)
                watch(event, rule, version, until: end, at: time, into: &changes)
            } else {
                owe(event, to: rule.recipients, of: rule.text, marks, at: time, into: &changes)
            }
        }
    }

    /// Whether an earlier revision of this run had a stop_time.
    private func hasStopped(
        _ record: RecordView, in bytes: Span<UInt8>, _ marks: ClosedMark
    ) -> Bool {
        guard record.revision > Revision(1) else { return false }
        let id: UInt64 = marks.mark(of: bytes, in: record.uniqueID).start.0
        return stops.contains(id: id, startedAt: record.startedAt)
    }

    /// Appends what follows from the watches that have ended by `time`.
    mutating func pass(to time: Timestamp, marks: ClosedMark?, into changes: inout [MailChange]) {
        while let first = watches.first, first.endsAt <= time {
            remove(at: 0)
            owe(first.event, to: first.recipients, of: first.rule, marks, at: time, into: &changes)
        }
    }

    /// The event has its stop_time, or is erased.
    mutating func end(_ uniqueID: String, _ version: LogRules) {
        guard let count = watched[uniqueID] else { return }
        let before = watches.count
        watches.removeAll { version.isSameID($0.event.uniqueID, uniqueID) }
        let left = count - (before - watches.count)
        watched[uniqueID] = left == 0 ? nil : left
    }

    /// Forgets what belongs to rules that are gone.
    mutating func keep(_ rules: MailRules) {
        let texts = rules.alerts.map(\.text)
        uses.removeAll { !texts.contains($0.rule) }
        for place in watches.indices.reversed() where !texts.contains(watches[place].rule) {
            remove(at: place)
        }
    }

    /// The same after `MailReport.upgradeAlerts`: watches move to the rules that replace theirs.
    mutating func transfer(
        from before: MailRules, to after: MailRules, into changes: inout [MailChange]
    ) {
        let transfer: WatchTransfer = WatchTransfer(watches, from: before, to: after)
        changes += transfer.losses
        watches = transfer.watches
        watched = [:]
        for watch in watches { watched[watch.event.uniqueID, default: 0] += 1 }
        let texts: [String] = after.alerts.map(\.text)
        uses.removeAll { !texts.contains($0.rule) }
        quotas.removeAll { !texts.contains($0.rule) }
        if !after.alerts.contains(where: { $0.delay != nil }) { stops = RecentStops() }
    }

    /// The event whose unique_id has this mark is erased.
    mutating func forgetStops(of mark: Digest) { stops.remove(id: mark.start.0) }

    mutating func restart() { self = Alerts() }

    private mutating func watch(
        _ event: AlertedEvent, _ rule: AlertRule, _ version: LogRules, until end: Timestamp,
        at time: Timestamp, into changes: inout [MailChange]
    ) {
        // A later revision without a stop_time does not begin anew.
        let isKnown =
            watched[event.uniqueID] != nil
            && watches.contains {
                version.isSameID($0.event.uniqueID, event.uniqueID) && $0.rule == rule.text
            }
        guard !isKnown else { return }
        guard watches.count < MailLimits.watches else {
            if count("", at: time) == 1 {
                changes.append(
                    .heldBack(
                        rule: event.rule,
                        until: time.advanced(byMicroseconds: MailLimits.alertPeriod)))
            }
            return
        }
        let place = watches.partition { $0.endsAt <= end }
        watches.insert(
            AlertWatch(
                endsAt: end, event: event, recipients: rule.recipients, rule: rule.text),
            at: place)
        watched[event.uniqueID, default: 0] += 1
    }

    private mutating func remove(at place: Int) {
        let id = watches.remove(at: place).event.uniqueID
        let count = (watched[id] ?? 1) - 1
        watched[id] = count == 0 ? nil : count
    }

    private mutating func owe(
        _ event: AlertedEvent, to recipients: [String], of rule: String, _ marks: ClosedMark?,
        at time: Timestamp, into changes: inout [MailChange]
    ) {
        if let marks {
            switch takeQuota(of: rule, for: event, marks, at: time) {
            case .owe:
                changes.append(
                    .owe(recipients.map { MailOrder(recipient: $0, subject: .alert(event)) }))
            case .refuse(let reason?):
                changes.append(
                    .throttled(rule: event.rule, sequence: event.sequence, reason: reason))
            case .refuse(nil): break
            }
            return
        }
        let number = count(rule, at: time)
        guard number <= MailLimits.alertsOfRule else {
            if number == MailLimits.alertsOfRule + 1,
                let use = uses.first(where: { $0.rule == rule })
            {
                changes.append(
                    .heldBack(
                        rule: event.rule,
                        until: use.since.advanced(byMicroseconds: MailLimits.alertPeriod)))
            }
            return
        }
        changes.append(
            .owe(recipients.map { MailOrder(recipient: $0, subject: .alert(event)) }))
    }

    /// A script is a script_name within an application.
    private mutating func takeQuota(
        of rule: String, for event: AlertedEvent, _ marks: ClosedMark, at time: Timestamp
    ) -> AlertQuota.Verdict {
        quotas.removeAll { $0.endsAt <= time }
        let offset: Int = quotas.firstIndex { $0.rule == rule } ?? quotas.count
        if offset == quotas.count { quotas.append(AlertQuota(rule: rule, at: time)) }
        let script: [UInt8] = Array(event.application.utf8) + [0] + Array(event.scriptName.utf8)
        return quotas[offset].take(script: marks.mark(of: script).start.0)
    }

    /// Which one it is of the rule within the present period, from 1.
    private mutating func count(_ rule: String, at time: Timestamp) -> UInt32 {
        guard let place = uses.firstIndex(where: { $0.rule == rule }) else {
            uses.append(AlertUse(rule: rule, since: time, count: 1))
            return 1
        }
        if uses[place].since.advanced(byMicroseconds: MailLimits.alertPeriod) <= time {
            uses[place] = AlertUse(rule: rule, since: time, count: 0)
        }
        uses[place].count = min(uses[place].count, .max - 1) + 1
        return uses[place].count
    }

    // MARK: - The state table

    init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        for _ in 0..<(try cursor.integer(bytes, as: UInt32.self)) {
            let place = cursor.offset
            let watch = AlertWatch(
                endsAt: try cursor.time(bytes), event: try AlertedEvent(&cursor, bytes),
                recipients: try cursor.texts(bytes), rule: try cursor.text(bytes))
            guard watches.last.map({ $0.endsAt <= watch.endsAt }) ?? true else {
                throw ByteDefect(offset: place)
            }
            watches.append(watch)
            watched[watch.event.uniqueID, default: 0] += 1
        }
        for _ in 0..<(try cursor.integer(bytes, as: UInt32.self)) {
            uses.append(
                AlertUse(
                    rule: try cursor.text(bytes), since: try cursor.time(bytes),
                    count: try cursor.integer(bytes)))
        }
    }

    func append(to bytes: inout [UInt8]) {
        bytes.append(littleEndian: UInt32(watches.count))
        for watch in watches {
            bytes.append(littleEndian: watch.endsAt.microseconds)
            watch.event.append(to: &bytes)
            bytes.append(texts: watch.recipients)
            bytes.append(counted: watch.rule)
        }
        bytes.append(littleEndian: UInt32(uses.count))
        for use in uses {
            bytes.append(counted: use.rule)
            bytes.append(littleEndian: use.since.microseconds)
            bytes.append(littleEndian: use.count)
        }
    }

    mutating func readSection(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        for _ in 0..<(try cursor.integer(bytes, as: UInt32.self)) {
            quotas.append(try AlertQuota(&cursor, bytes))
        }
        stops = try RecentStops(&cursor, bytes)
    }

    func appendSection(to bytes: inout [UInt8]) {
        bytes.append(littleEndian: UInt32(quotas.count))
        for quota in quotas { quota.append(to: &bytes) }
        stops.append(to: &bytes)
    }
}

extension LogRules {
    /// Whether alerts treat two unique_ids as one. Older rules ignored how an accent is spelled.
    func isSameID(_ left: String, _ right: String) -> Bool {
        self >= .v4 ? left.hasSameBytes(as: right) : left == right
    }
}

extension [AlertWatch] {
    /// The first place at which the condition, which holds for a beginning, does not hold.
    fileprivate func partition(_ holds: (AlertWatch) -> Bool) -> Int {
        var (low, high) = (0, count)
        while low < high {
            let middle = (low + high) / 2
            if holds(self[middle]) { low = middle + 1 } else { high = middle }
        }
        return low
    }
}
