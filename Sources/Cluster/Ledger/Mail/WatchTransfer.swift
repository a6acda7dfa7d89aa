import Records

/// What becomes of the watches when the rules are edited.
///
/// The watch of a rule that is gone moves to every new `no stop_time` rule that is known to match
/// its event, with that rule's recipients and time. A watch that moves nowhere is counted.
/// After `MailReport.countRuns`, watches that have no room are reported as that instead.
struct WatchTransfer {
    /// In the order in which they end.
    private(set) var watches: [AlertWatch] = []
    /// For each rule that lost watches, in the order of the old rules.
    private(set) var losses: [MailChange] = []
    /// For each unique_id, the bits of the new rules that watch it.
    private var moved: [[UInt8]: UInt64] = [:]
    /// Of `watches`.
    private let limit: Int
    private let reportsLimit: Bool
    /// The report about the first watch that had no room.
    private var overflow: MailChange?

    init(
        _ old: [AlertWatch], from before: MailRules, to after: MailRules, limit: Int,
        reportsLimit: Bool
    ) {
        self.limit = limit
        self.reportsLimit = reportsLimit
        let oldTexts: Set<String> = Set(before.alerts.map(\.text))
        let newTexts: Set<String> = Set(after.alerts.map(\.text))
        let added: [AlertRule] = after.alerts.filter { !oldTexts.contains($0.text) }
        precondition(added.count <= UInt64.bitWidth, "\(added.count) rules")
        // Rules with the same text share a bit.
        let bits: [UInt64] = added.map { (rule: AlertRule) -> UInt64 in
            1 << UInt64(added.prefix { $0.text != rule.text }.count)
        }
        watches = old.filter { newTexts.contains($0.rule) }
        var handled: Set<String> = newTexts
        for (offset, rule) in before.alerts.enumerated() where handled.insert(rule.text).inserted {
            var lost: UInt32 = 0
            for watch in old where watch.rule == rule.text {
                if !move(watch, from: rule, to: added, bits: bits) { lost += 1 }
            }
            guard lost > 0 else { continue }
            // Not its text: the edit may have been made to erase what the rule quotes.
            let name: String = "alert \(offset + 1) of the previous rules"
            losses.append(.watchesDropped(rule: name, count: lost))
        }
        if let overflow { losses.append(overflow) }
        // The offset makes the order total, so that every replica gets the same.
        watches = watches.enumerated()
            .sorted { ($0.element.endsAt, $0.offset) < ($1.element.endsAt, $1.offset) }
            .map(\.element)
    }

    /// Whether one of `rules` watches the event afterwards, or `overflow` says why none does.
    private mutating func move(
        _ watch: AlertWatch, from old: AlertRule, to rules: [AlertRule], bits: [UInt64]
    ) -> Bool {
        guard let oldDelay = old.delay else { return false }
        let id: [UInt8] = Array(watch.event.uniqueID.utf8)
        var watching: UInt64 = moved[id] ?? 0
        var isWatched: Bool = false
        for (rule, bit) in zip(rules, bits) where !isWatched || watching & bit == 0 {
            guard let delay = rule.delay, rule.isKnown(toMatch: watch.event, matchedBy: old)
            else { continue }
            if watches.count < limit, watching & bit == 0 {
                watching |= bit
                let end: Int64 = watch.endsAt.microseconds &+ Int64(delay - oldDelay)
                watches.append(
                    AlertWatch(
                        endsAt: Timestamp(microseconds: end), event: watch.event.matched(by: rule),
                        recipients: rule.recipients, rule: rule.text))
            } else if reportsLimit, watching & bit == 0, overflow == nil {
                let event: AlertedEvent = watch.event.matched(by: rule)
                // This text is part of the replicated state.
                let reason: String =
                    "the edited rules need more than the limit of \(limit) watches (one for each "
                    + "run and rule)"
                overflow = .notWatched(rule: event.rule, sequence: event.sequence, reason: reason)
            }
            isWatched = isWatched || reportsLimit || watching & bit != 0
        }
        moved[id] = watching
        return isWatched
    }
}
