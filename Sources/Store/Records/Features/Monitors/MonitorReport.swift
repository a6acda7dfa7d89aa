package import Bytes

/// Counts of the jobs and scripts that a monitor watches now.
package struct MonitorCoverage: Equatable, Sendable {
    /// Jobs whose missed runs it reports, and scripts that have no such job.
    package var scheduled: UInt32 = 0
    package var unscheduled: UInt32 = 0
    /// Set while a problem waits for the events that an outage may have held up.
    package var waitsUntil: Timestamp?

    package init() {}

    package init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        scheduled = try cursor.integer(bytes)
        unscheduled = try cursor.integer(bytes)
        waitsUntil = try cursor.optionalTime(bytes)
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.append(littleEndian: scheduled)
        bytes.append(littleEndian: unscheduled)
        bytes.append(optional: waitsUntil)
    }
}

/// Findings of the gateway that evaluates monitors. It counts only if no other report or command
/// about monitors was applied since `revision`. So a report that comes twice or late changes nothing.
package struct MonitorReport: Equatable, Sendable {
    package enum Transition: Equatable, Sendable {
        /// Ignored if that incident is open.
        case open(IncidentKey, IncidentCause)
        case close(IncidentKey, IncidentEnding, run: Sequence?)
        /// Sends a reminder, or the first message after a muting.
        case announce(IncidentKey)
        /// The monitor's due times until then have been compared with its runs.
        case checked(monitor: UInt64, through: Timestamp)
        /// From `LogRules.v5` on.
        case coverage(monitor: UInt64, MonitorCoverage)
        /// Like `open`, but out of the monitor's reserve. From `LogRules.v5` on.
        case openInReserve(IncidentKey, IncidentCause)
        /// An incident has found no room, and the monitor's targets are told. From `LogRules.v5` on.
        case noRoom(monitor: UInt64)
        /// The incident is within a quiet time, so this report does not announce it. From `LogRules.v5` on.
        case hold(IncidentKey)
        /// Removes a quiet time that is over. From `LogRules.v5` on.
        case quietTimeOver(id: UInt64)
        /// Muted monitors too tell the ends of announced incidents in this report. From `LogRules.v5` on.
        case tellEnds
        /// This report announces the incident with that run in place of its own. From `LogRules.v5` on.
        case name(IncidentKey, run: Sequence?)
        /// The book keeps unjudged periods from now on. From `LogRules.v6` on, like the next.
        case keepPeriods
        /// The monitor 0 stands for all.
        case unjudged(monitor: UInt64, UnjudgedPeriod)

        /// The incident that it opens.
        package var openedKey: IncidentKey? {
            switch self {
            case .open(let key, _), .openInReserve(let key, _): key
            case .close, .announce, .checked, .coverage, .noRoom, .hold, .quietTimeOver, .tellEnds,
                .name, .keepPeriods, .unjudged:
                nil
            }
        }
    }

    /// Transitions of one report. More wait for the next.
    package static let limit: Int = 16_384

    /// The `MonitorBook.revision` that it continues.
    package let revision: UInt64
    /// Events before this sequence have caused all their transitions.
    package let position: Sequence
    package let transitions: [Transition]

    package init(revision: UInt64, position: Sequence, transitions: [Transition]) {
        precondition(transitions.count <= Self.limit, "\(transitions.count) transitions at once")
        self.revision = revision
        self.position = position
        self.transitions = transitions
    }

    init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        revision = try cursor.integer(bytes)
        position = try cursor.optionalSequence(bytes) ?? .zero
        transitions = try cursor.list(bytes, limit: Self.limit, Self.transition)
    }

    private static func transition(
        _ cursor: inout ByteCursor, _ bytes: Span<UInt8>
    ) throws(ByteDefect) -> Transition {
        switch try cursor.integer(bytes, as: UInt8.self) {
        case 1: return .open(try IncidentKey(&cursor, bytes), try IncidentCause(&cursor, bytes))
        case 2:
            return .close(
                try IncidentKey(&cursor, bytes), try cursor.enumeration(bytes),
                run: try cursor.optionalSequence(bytes))
        case 3: return .announce(try IncidentKey(&cursor, bytes))
        case 4:
            return .checked(
                monitor: try cursor.integer(bytes),
                through: try cursor.optionalTime(bytes) ?? .absent)
        case 5:
            return .coverage(
                monitor: try cursor.integer(bytes), try MonitorCoverage(&cursor, bytes))
        case 70:
            return .openInReserve(
                try IncidentKey(&cursor, bytes), try IncidentCause(&cursor, bytes))
        case 71: return .noRoom(monitor: try cursor.integer(bytes))
        case 105: return .hold(try IncidentKey(&cursor, bytes))
        case 106: return .quietTimeOver(id: try cursor.integer(bytes))
        case 107: return .tellEnds
        case 108:
            return .name(try IncidentKey(&cursor, bytes), run: try cursor.optionalSequence(bytes))
        case 160: return .keepPeriods
        case 161:
            return .unjudged(monitor: try cursor.integer(bytes), try UnjudgedPeriod(&cursor, bytes))
        default: throw ByteDefect(offset: cursor.offset - 1)
        }
    }

    func append(to bytes: inout [UInt8]) {
        bytes.append(littleEndian: revision)
        bytes.append(littleEndian: position.value)
        bytes.append(littleEndian: UInt32(transitions.count))
        for transition in transitions {
            switch transition {
            case .open(let key, let cause):
                bytes.append(1)
                key.append(to: &bytes)
                cause.append(to: &bytes)
            case .close(let key, let ending, let run):
                bytes.append(2)
                key.append(to: &bytes)
                bytes.append(ending.rawValue)
                bytes.append(optional: run)
            case .announce(let key):
                bytes.append(3)
                key.append(to: &bytes)
            case .checked(let monitor, let through):
                bytes.append(4)
                bytes.append(littleEndian: monitor)
                bytes.append(littleEndian: through.microseconds)
            case .coverage(let monitor, let coverage):
                bytes.append(5)
                bytes.append(littleEndian: monitor)
                coverage.append(to: &bytes)
            case .openInReserve(let key, let cause):
                bytes.append(70)
                key.append(to: &bytes)
                cause.append(to: &bytes)
            case .noRoom(let monitor):
                bytes.append(71)
                bytes.append(littleEndian: monitor)
            case .hold(let key):
                bytes.append(105)
                key.append(to: &bytes)
            case .quietTimeOver(let id):
                bytes.append(106)
                bytes.append(littleEndian: id)
            case .keepPeriods: bytes.append(160)
            case .unjudged(let monitor, let period):
                bytes.append(161)
                bytes.append(littleEndian: monitor)
                period.append(to: &bytes)
            case .tellEnds: bytes.append(107)
            case .name(let key, let run):
                bytes.append(108)
                key.append(to: &bytes)
                bytes.append(optional: run)
            }
        }
    }
}
