import Bytes
import Records

// Invariant: `watches` is sorted by priority, and each names an element of `events`

/// The data that all watches of one rule have in common.
struct WatchingRule: Sendable {
    let text: String
    /// The text as alerts quote it.
    let quotedText: String
    let recipients: [String]

    init(_ rule: AlertRule) {
        text = rule.text
        quotedText = rule.text.cut(toBytes: AlertedEvent.textBytes)
        recipients = rule.recipients
    }

    init(of watch: AlertWatch) {
        text = watch.rule
        quotedText = watch.event.rule
        recipients = watch.recipients
    }

    /// Compares bytes, because they reach the state table.
    func isRule(of watch: AlertWatch) -> Bool {
        text == watch.rule && text.hasSameBytes(as: watch.rule)
            && quotedText.hasSameBytes(as: watch.event.rule)
            && recipients.hasSameBytes(as: watch.recipients)
    }
}

/// The watches of one unique_id. They share its texts, so an edit of the rules copies only numbers.
struct WatchedRun: Sendable {
    struct Watch: Sendable {
        let endsAt: Timestamp
        /// Orders watches with the same deadline.
        let serial: UInt64
        /// Offset in `WatchedRun.events`.
        let event: Int
        /// Offset in `WatchTable.rules`.
        let rule: Int

        func precedes(_ other: Watch) -> Bool {
            endsAt == other.endsAt ? serial < other.serial : endsAt < other.endsAt
        }
    }

    /// Identifies the run within its table.
    let key: UInt64
    let uniqueID: String
    /// The revisions that are watched, without their `rule`.
    private(set) var events: [AlertedEvent] = []
    private(set) var watches: [Watch] = []

    init(key: UInt64, uniqueID: String) {
        self.key = key
        self.uniqueID = uniqueID
    }

    /// Returns the event's offset. It replaces one that no watch needs, which bounds `events`.
    mutating func store(_ event: AlertedEvent) -> Int {
        var shared: AlertedEvent = event
        shared.rule = ""
        if let known = events.firstIndex(where: { $0.sequence == shared.sequence && $0 == shared })
        {
            return known
        }
        for offset in events.indices where !watches.contains(where: { $0.event == offset }) {
            events[offset] = shared
            return offset
        }
        events.append(shared)
        return events.count - 1
    }

    mutating func insert(_ watch: Watch) {
        let previous: Int? = watches.lastIndex { $0.precedes(watch) }
        watches.insert(watch, at: previous.map { $0 + 1 } ?? 0)
    }

    mutating func removeFirst() -> Watch { watches.removeFirst() }

    /// Gives each watch the offset `offsets[watch.rule]` as its rule, and removes it if that is nil.
    mutating func renumberRules(_ offsets: [Int?]) {
        var kept: [Watch] = []
        kept.reserveCapacity(watches.count)
        for watch in watches {
            guard let rule = offsets[watch.rule] else { continue }
            kept.append(
                Watch(endsAt: watch.endsAt, serial: watch.serial, event: watch.event, rule: rule))
        }
        watches = kept
    }

    func expanded(_ watch: Watch, rules: [WatchingRule]) -> AlertWatch {
        let rule: WatchingRule = rules[watch.rule]
        var event: AlertedEvent = events[watch.event]
        event.rule = rule.quotedText
        return AlertWatch(
            endsAt: watch.endsAt, event: event, recipients: rule.recipients, rule: rule.text)
    }
}
