import Bytes
import Records

// Invariants:
// - a function of the applied entries alone, judged by the rules that stand in front of each
// - `marks` is nil until an entry has `MailReport.upgradeAlerts`: older entries keep their results
// - no event, erasure or passing of time visits the watches of other runs, beyond a path in the heap

/// How much mail a rule has made in its present period.
struct AlertUse: Equatable, Sendable {
    let rule: String
    var since: Timestamp
    var count: UInt32
}

/// The state of the alert rules, apart from pending mail. Gateways do not need it.
struct Alerts: Equatable, Sendable {
    private(set) var watches: WatchTable = .init()
    private(set) var uses: [AlertUse] = []
    /// In place of the rules' `uses` after `MailReport.upgradeAlerts`.
    private var quotas: [AlertQuota] = []
    private var stops: RecentStops = .init()

    init() {}

    /// When the first watch ends.
    var nextEnd: Timestamp? { watches.nextDeadline }

    /// Judges an event that was applied at `time` by the rules `version`; appends what follows.
    mutating func judge(
        _ record: RecordView, in bytes: Span<UInt8>, sequence: Sequence, by rules: MailRules,
        _ version: LogRules, marks: ClosedMark?, countsRuns: Bool, hasReserves: Bool,
        at time: Timestamp,
        into changes: inout [MailChange]
    ) {
        if !watches.isEmpty, record.stopTime != nil {
            end(String(decoding: bytes.copy(record.uniqueID), as: UTF8.self), version)
            if version.endsRetriedStarts { watches.removeStarts(retriedBy: record, in: bytes) }
        }
        if let marks, record.stopTime != nil, rules.alerts.contains(where: { $0.delay != nil }) {
            let id: UInt64 = marks.mark(of: bytes, in: record.uniqueID).start.0
            stops.insert(id: id, startedAt: record.startedAt)
        }
        guard !record.suppressesAlerts else { return }
        for rule in rules.alerts where rule.matches(record, in: bytes, by: version) {
            let event = AlertedEvent(record, in: bytes, sequence: sequence, rule: rule)
            if let delay = rule.delay {
                if record.isLateStart { continue }
                if let marks, hasStopped(record, in: bytes, marks) { continue }
                let watch = AlertWatch(
                    endsAt: time.advanced(byMicroseconds: delay), event: event,
                    recipients: rule.recipients, rule: rule.text)
                begin(
                    watch, version, countsRuns: countsRuns, hasReserves: hasReserves, at: time,
                    into: &changes)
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
        while let first = watches.popFirst(endedBy: time) {
            owe(first.event, to: first.recipients, of: first.rule, marks, at: time, into: &changes)
        }
    }

    /// The event has its stop_time, or is erased.
    mutating func end(_ uniqueID: String, _ version: LogRules) {
        watches.removeAll(of: uniqueID, version)
    }

    /// Forgets what belongs to rules that are gone.
    mutating func keep(_ rules: MailRules) {
        let texts = rules.alerts.map(\.text)
        uses.removeAll { !texts.contains($0.rule) }
        watches = WatchTable(watches.sorted().filter { texts.contains($0.rule) })
    }

    /// The same after `MailReport.upgradeAlerts`: watches move to the rules that replace theirs.
    mutating func transfer(
        from before: MailRules, to after: MailRules, countsRuns: Bool,
        into changes: inout [MailChange]
    ) {
        let texts: [String] = after.alerts.map(\.text)
        if before.alerts.contains(where: { $0.delay != nil && !texts.contains($0.text) }) {
            let transfer = WatchTransfer(
                &watches, from: before, to: after,
                limit: MailLimits.watchLimit(countsRuns: countsRuns), reportsLimit: countsRuns)
            changes += transfer.losses
        }
        uses.removeAll { !texts.contains($0.rule) }
        quotas.removeAll { !texts.contains($0.rule) }
        if !after.alerts.contains(where: { $0.delay != nil }) { stops = RecentStops() }
    }

    /// The event whose unique_id has this mark is erased.
    mutating func forgetStops(of mark: Digest) { stops.remove(id: mark.start.0) }

    /// Shortens the waits that a wrong clock has made longer than their rules say.
    mutating func moveBack(to now: Timestamp, _ rules: MailRules) {
        reschedule(from: now, rules) { old, new in new < old }
        quotas.removeAll { $0.endsAt > now.advanced(byMicroseconds: MailLimits.alertPeriod) }
        uses.removeAll { $0.since > now }
    }

    /// Starts the waits again that have ended before `time`, as if their runs were recorded then.
    mutating func renewEnded(at time: Timestamp, _ rules: MailRules) {
        reschedule(from: time, rules) { old, _ in old < time }
    }

    private mutating func reschedule(
        from start: Timestamp, _ rules: MailRules,
        where isWrong: (_ old: Timestamp, _ new: Timestamp) -> Bool
    ) {
        var all = watches.sorted()
        for (offset, watch) in all.enumerated() {
            let delay = rules.alerts.first { $0.text == watch.rule }?.delay ?? 0
            let end = start.advanced(byMicroseconds: delay)
            if isWrong(watch.endsAt, end) { all[offset].endsAt = end }
        }
        watches = WatchTable(all)
    }

    mutating func restart() { self = Alerts() }

    private mutating func begin(
        _ watch: AlertWatch, _ version: LogRules, countsRuns: Bool, hasReserves: Bool,
        at time: Timestamp,
        into changes: inout [MailChange]
    ) {
        let event: AlertedEvent = watch.event
        let watching: [String] = watches.rules(watching: event.uniqueID, version)
        // A later revision without a stop_time does not begin anew.
        guard !watching.contains(watch.rule) else { return }
        let hasTooManyRuns: Bool = watching.isEmpty && watches.runCount >= MailLimits.watchedRuns
        guard hasTooManyRuns || watches.count >= MailLimits.watchLimit(countsRuns: countsRuns)
        else { return watches.insert(watch) }
        let own = watches.countsByApplication[event.application, default: 0]
        if hasReserves, own < SharedRoom.reserve(of: MailLimits.watchedRuns) {
            return watches.insert(watch)
        }
        // One notification in a period, for all rules together.
        guard count("", at: time) == 1 else { return }
        guard countsRuns else {
            let until: Timestamp = time.advanced(byMicroseconds: MailLimits.alertPeriod)
            return changes.append(.heldBack(rule: event.rule, until: until))
        }
        // These texts are part of the replicated state.
        let reason: String =
            hasTooManyRuns
            ? "the limit of \(MailLimits.watchedRuns) watched runs is reached"
            : "the limit of \(MailLimits.watches) watches (one for each run and rule) is reached"
        changes.append(.notWatched(rule: event.rule, sequence: event.sequence, reason: reason))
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
        var previousEnd: Timestamp?
        for _ in 0..<(try cursor.integer(bytes, as: UInt32.self)) {
            let place = cursor.offset
            let watch = AlertWatch(
                endsAt: try cursor.time(bytes), event: try AlertedEvent(&cursor, bytes),
                recipients: try cursor.texts(bytes), rule: try cursor.text(bytes))
            guard previousEnd.map({ $0 <= watch.endsAt }) ?? true else {
                throw ByteDefect(offset: place)
            }
            watches.insert(watch)
            previousEnd = watch.endsAt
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
        for watch in watches.sorted() {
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
