package import Bytes

// Monitors, from `LogRules.v4` on; docs/reference/record-format.md has the tables. Queries, cron
// expressions and zones are stored as text. Only gateways read them, so no replica needs a tz database.

package enum MonitorLimits {
    /// Monitors of a cluster. Another one is refused.
    package static let monitors: Int = 10_000
    /// Targets of one monitor. More are refused.
    package static let targets: Int = 20
    /// Open incidents. Further problems open theirs when others end, and a notification says so.
    package static let openIncidents: Int = 20_000
    /// Open incidents that each monitor may have even if the cluster is full (since 0.4.0).
    package static let reservedIncidents: Int = 10
    /// Below so many open incidents a lack of room is over.
    package static let roomyIncidents: Int = openIncidents / 10 * 9
    /// Closed incidents that are kept. The one that closed first goes first.
    package static let closedIncidents: Int = 5_000
    /// Dismissals that are kept. The oldest of the application with the most goes first.
    package static let dismissals: Int = 20_000
    /// Bytes of a cron expression, a zone's name or a mail address. A longer one is refused.
    package static let textBytes: Int = 320
}

/// When a monitor expects runs.
package enum MonitorSchedule: Equatable, Sendable {
    case none
    /// An empty zone is the application's.
    case cron(String, zone: String)
    /// A run starts at most so long after the previous one.
    case interval(seconds: UInt32)
    /// Each script's own pattern on each host, or the `next_due` of its last run.
    case observed

    init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        switch try cursor.integer(bytes, as: UInt8.self) {
        case 0: self = .none
        case 1: self = .cron(try cursor.text(bytes), zone: try cursor.text(bytes))
        case 2: self = .interval(seconds: try cursor.integer(bytes))
        case 3: self = .observed
        default: throw ByteDefect(offset: cursor.offset - 1)
        }
    }

    func append(to bytes: inout [UInt8]) {
        switch self {
        case .none: bytes.append(0)
        case .cron(let expression, let zone):
            bytes.append(1)
            bytes.append(counted: expression)
            bytes.append(counted: zone)
        case .interval(let seconds):
            bytes.append(2)
            bytes.append(littleEndian: seconds)
        case .observed: bytes.append(3)
        }
    }
}

/// The conditions that a monitor checks. Changing them restarts the evaluation.
package struct MonitorRule: Equatable, Sendable {
    package enum Grouping: UInt8, Sendable {
        /// All selected runs are one job.
        case whole = 0
        /// Each host with a schedule is a job, and a script's other hosts are one together.
        case script = 1
        /// Each host of a script is a job.
        case host = 2
    }

    package struct Checks: OptionSet, Sendable {
        package let rawValue: UInt8

        package init(rawValue: UInt8) { self.rawValue = rawValue }

        /// Runs that are open for much longer than usual.
        package static let hung: Checks = .init(rawValue: 1)
        /// Scripts that take much longer than they did.
        package static let slower: Checks = .init(rawValue: 2)
    }

    /// Stored in place of the grouping, from `LogRules.v9` on.
    private static let chosenWholeCode: UInt8 = 3

    /// Times in the queries are read by its conventions. Empty for an administrator's token.
    package var application: String = ""
    package var reach: Reach = .all
    /// Selects the runs; empty for all. Without relative times, like `failedQuery`.
    package var query: String = ""
    /// Which of them have failed; empty for those whose outcome says so.
    package var failedQuery: String = ""
    package var grouping: Grouping = .whole
    /// Whether somebody asked for the grouping `whole`, which was the default before release 0.8.0.
    package var isWholeChosen: Bool = false
    package var schedule: MonitorSchedule = .none
    /// How late a run may start; 0 for the schedule's default.
    package var graceSeconds: UInt32 = 0
    /// 0 for no limit.
    package var maxDurationSeconds: UInt32 = 0
    /// Failures in a row that open an incident; 0 for never.
    package var failures: UInt16 = 1
    /// Missed runs in a row that open an incident; at least 1.
    package var misses: UInt16 = 1
    package var checks: Checks = []

    /// The only application whose runs it sees; nil if it sees those of all.
    package var owner: String? { reach == .own ? application : nil }

    package init() {}

    init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        application = try cursor.text(bytes)
        reach = try Reach(&cursor, bytes)
        query = try cursor.text(bytes)
        failedQuery = try cursor.text(bytes)
        let code: UInt8 = try cursor.integer(bytes)
        isWholeChosen = code == Self.chosenWholeCode
        guard let grouping = Grouping(rawValue: isWholeChosen ? 0 : code) else {
            throw ByteDefect(offset: cursor.offset - 1)
        }
        self.grouping = grouping
        schedule = try MonitorSchedule(&cursor, bytes)
        graceSeconds = try cursor.integer(bytes)
        maxDurationSeconds = try cursor.integer(bytes)
        failures = try cursor.integer(bytes)
        misses = try cursor.integer(bytes)
        checks = Checks(rawValue: try cursor.integer(bytes))
        guard misses > 0, schedule != .interval(seconds: 0), checks.isSubset(of: [.hung, .slower])
        else { throw ByteDefect(offset: cursor.offset - 1) }
    }

    func append(to bytes: inout [UInt8]) {
        bytes.append(counted: application)
        bytes.append(reach.rawValue)
        bytes.append(counted: query)
        bytes.append(counted: failedQuery)
        bytes.append(isWholeChosen ? Self.chosenWholeCode : grouping.rawValue)
        schedule.append(to: &bytes)
        bytes.append(littleEndian: graceSeconds)
        bytes.append(littleEndian: maxDurationSeconds)
        bytes.append(littleEndian: failures)
        bytes.append(littleEndian: misses)
        bytes.append(checks.rawValue)
    }
}

/// The recipients and notification settings for a monitor's incidents.
package struct MonitorDelivery: Equatable, Sendable {
    /// Mail addresses and `ChatTarget`s. Without any, incidents are only listed.
    package var targets: [String] = []
    /// The sender of mail; empty for that of the alert rules.
    package var sender: String = ""
    /// Between two messages about an open incident; 0 for no reminders.
    package var reminderSeconds: UInt32 = 0
    package var includesNotes: Bool = false

    package init() {}

    init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        targets = try cursor.texts(bytes)
        sender = try cursor.text(bytes)
        reminderSeconds = try cursor.integer(bytes)
        includesNotes = try cursor.flag(bytes)
    }

    func append(to bytes: inout [UInt8]) {
        bytes.append(texts: targets)
        bytes.append(counted: sender)
        bytes.append(littleEndian: reminderSeconds)
        bytes.append(includesNotes ? 1 : 0)
    }
}

/// A monitor as its owner wrote it.
package struct MonitorDefinition: Equatable, Sendable {
    /// The monitor's name, which must satisfy `ChatTarget.isName`.
    package var name: String
    package var rule: MonitorRule
    package var delivery: MonitorDelivery

    package init(name: String, rule: MonitorRule, delivery: MonitorDelivery = MonitorDelivery()) {
        self.name = name
        self.rule = rule
        self.delivery = delivery
    }

    package init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        name = try cursor.text(bytes)
        rule = try MonitorRule(&cursor, bytes)
        delivery = try MonitorDelivery(&cursor, bytes)
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.append(counted: name)
        rule.append(to: &bytes)
        delivery.append(to: &bytes)
    }

    /// Checked by the leader before it proposes, and never when an entry is applied.
    package var isWithinLimits: Bool {
        var texts: [String] = delivery.targets + [delivery.sender, rule.application]
        if case .cron(let expression, let zone) = rule.schedule { texts += [expression, zone] }
        return ChatTarget.isName(name) && delivery.targets.count <= MonitorLimits.targets
            && texts.allSatisfy { $0.utf8.count <= MonitorLimits.textBytes }
            && max(rule.query.utf8.count, rule.failedQuery.utf8.count) <= QueryLimits.bytes
    }
}
