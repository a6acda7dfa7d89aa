import Records

// Invariants:
// - watches that stay come before moved ones with the same deadline
// - watches move in the order of the old rules, then of their deadlines, then of the new rules. That
//   order decides which of them have room, and is part of the replicated state

/// Migrates the watches when the rules are edited.
///
/// The watch of a rule that is gone moves to every new `no stop_time` rule that is known to match
/// its event, with that rule's recipients and time. A watch that moves nowhere is counted.
/// After `MailReport.countRuns`, watches that have no room are reported as that instead.
struct WatchTransfer {
    /// A watch of a rule that is gone, and the offset of its run.
    private typealias Orphan = (watch: WatchedRun.Watch, run: Int)

    /// A new rule, as the watches of one old rule see it.
    private struct Successor {
        /// Offset in `added`.
        let offset: Int
        /// Rules with the same text share a bit.
        let bit: UInt64
        /// Microseconds that it waits longer.
        let shift: Int64
        /// The bits of its conditions that the old rule did not have.
        let newConditions: UInt8
    }

    /// A report for each rule that lost watches, in the order of the old rules.
    private(set) var losses: [MailChange] = []
    /// How often the texts of an event were compared with a rule; tests bound it.
    private(set) var comparisonCount: Int = 0
    /// The new `no stop_time` rules.
    private let added: [AlertRule]
    /// Those that stay, then those of `added`.
    private var rules: [WatchingRule] = []
    private var runs: [WatchedRun]
    private var nextSerial: UInt64
    private var count: Int = 0
    /// One bit mask per run: the new rules that watch it.
    private var moved: [UInt64]
    /// The offset of each run's first event among the events of all runs.
    private var firstEvents: [Int] = []
    /// One bit mask per event and added rule: the conditions that the event is known to meet.
    private var met: [UInt8] = []
    /// Likewise, conditions of which it is known to miss one; 0 if none is known.
    private var missed: [UInt8] = []
    /// The maximum number of watches.
    private let limit: Int
    private let reportsLimit: Bool
    /// The report about the first watch that had no room.
    private var overflow: MailChange?

    /// Edits `table`.
    init(
        _ table: inout WatchTable, from before: MailRules, to after: MailRules, limit: Int,
        reportsLimit: Bool
    ) {
        let oldTexts: Set<String> = Set(before.alerts.map(\.text))
        let newTexts: Set<String> = Set(after.alerts.map(\.text))
        self.limit = limit
        self.reportsLimit = reportsLimit
        added = after.alerts.filter { $0.delay != nil && !oldTexts.contains($0.text) }
        runs = table.runs
        nextSerial = table.nextSerial
        moved = [UInt64](repeating: 0, count: table.runCount)
        precondition(added.count <= UInt64.bitWidth, "\(added.count) rules")
        let orphans: [[Orphan]] = removeWatches(of: table.rules, except: newTexts)
        var handled: Set<String> = newTexts
        for (offset, rule) in before.alerts.enumerated() where handled.insert(rule.text).inserted {
            // Equal texts can be spelled in several ways.
            let spellings: [Int] = table.rules.indices.filter { table.rules[$0].text == rule.text }
            let lost: UInt32 = move(spellings.flatMap { orphans[$0] }, from: rule)
            guard lost > 0 else { continue }
            // Not its text: the edit may have been made to erase what the rule quotes.
            let name: String = "alert \(offset + 1) of the previous rules"
            losses.append(.watchesDropped(rule: name, count: lost))
        }
        if let overflow { losses.append(overflow) }
        table.replace(runs: runs, rules: rules, nextSerial: nextSerial)
    }

    /// Returns the removed watches of each rule in `old`.
    private mutating func removeWatches(
        of old: [WatchingRule], except texts: Set<String>
    ) -> [[Orphan]] {
        var offsets: [Int?] = []
        for rule in old {
            let stays: Bool = texts.contains(rule.text)
            offsets.append(stays ? rules.count : nil)
            if stays { rules.append(rule) }
        }
        rules += added.map { WatchingRule($0) }
        var orphans = [[Orphan]](repeating: [], count: old.count)
        var eventCount: Int = 0
        for run in runs.indices {
            for watch in runs[run].watches where offsets[watch.rule] == nil {
                orphans[watch.rule].append((watch, run))
            }
            runs[run].renumberRules(offsets)
            count += runs[run].watches.count
            firstEvents.append(eventCount)
            eventCount += runs[run].events.count
        }
        met = [UInt8](repeating: 0, count: eventCount * added.count)
        missed = met
        return orphans
    }

    /// Returns how many of them are lost.
    private mutating func move(_ orphans: [Orphan], from old: AlertRule) -> UInt32 {
        let successors: [Successor] = successors(of: old)
        var lost: UInt32 = 0
        for orphan in orphans.sorted(by: { $0.watch.precedes($1.watch) }) {
            if !move(orphan, from: old, to: successors) { lost += 1 }
        }
        return lost
    }

    private func successors(of old: AlertRule) -> [Successor] {
        guard let oldDelay = old.delay else { return [] }
        return added.enumerated().compactMap { (offset: Int, rule: AlertRule) -> Successor? in
            guard let delay = rule.delay else { return nil }
            precondition(rule.conditions.count <= UInt8.bitWidth, "\(rule.conditions.count) bits")
            var newConditions: UInt8 = 0
            for (bit, condition) in rule.conditions.enumerated()
            where condition != .unstopped(after: delay) && !old.conditions.contains(condition) {
                newConditions |= 1 << UInt8(bit)
            }
            return Successor(
                offset: offset, bit: 1 << UInt64(added.prefix { $0.text != rule.text }.count),
                shift: Int64(delay - oldDelay), newConditions: newConditions)
        }
    }

    /// Whether a successor watches the event afterwards, or `overflow` says why none does.
    private mutating func move(
        _ orphan: Orphan, from old: AlertRule, to successors: [Successor]
    ) -> Bool {
        var watching: UInt64 = moved[orphan.run]
        var isWatched: Bool = false
        for successor in successors where !isWatched || watching & successor.bit == 0 {
            guard matches(orphan, successor, after: old) else { continue }
            if count < limit, watching & successor.bit == 0 {
                watching |= successor.bit
                insert(orphan, for: successor)
            } else if reportsLimit, watching & successor.bit == 0, overflow == nil {
                // This text is part of the replicated state.
                let reason: String =
                    "the edited rules need more than the limit of \(limit) watches (one for each "
                    + "run and rule)"
                overflow = .notWatched(
                    rule: rules[ruleOffset(of: successor)].quotedText,
                    sequence: runs[orphan.run].events[orphan.watch.event].sequence, reason: reason)
            }
            isWatched = isWatched || reportsLimit || watching & successor.bit != 0
        }
        moved[orphan.run] = watching
        return isWatched
    }

    /// Remembers the result: the other watches of the run mostly ask the same question.
    private mutating func matches(
        _ orphan: Orphan, _ successor: Successor, after old: AlertRule
    ) -> Bool {
        let conditions: UInt8 = successor.newConditions
        guard conditions != 0 else { return true }
        let slot: Int =
            (firstEvents[orphan.run] + orphan.watch.event) * added.count + successor.offset
        if met[slot] & conditions == conditions { return true }
        if missed[slot] != 0, missed[slot] & conditions == missed[slot] { return false }
        comparisonCount += 1
        let event: AlertedEvent = runs[orphan.run].events[orphan.watch.event]
        let isMatch: Bool = added[successor.offset].isKnown(toMatch: event, matchedBy: old)
        if isMatch { met[slot] |= conditions } else { missed[slot] = conditions }
        return isMatch
    }

    private mutating func insert(_ orphan: Orphan, for successor: Successor) {
        let end: Int64 = orphan.watch.endsAt.microseconds &+ successor.shift
        let watch = WatchedRun.Watch(
            endsAt: Timestamp(microseconds: end), serial: nextSerial, event: orphan.watch.event,
            rule: ruleOffset(of: successor))
        runs[orphan.run].insert(watch)
        nextSerial += 1
        count += 1
    }

    private func ruleOffset(of successor: Successor) -> Int {
        rules.count - added.count + successor.offset
    }
}
