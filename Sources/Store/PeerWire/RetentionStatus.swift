import Bytes
package import Records

/// A node's retention schedule and, on the leader, how far retention has come.
package struct RetentionStatus: Equatable, Sendable {
    package struct Schedule: Equatable, Sendable {
        /// Why no run begins. The number is the wire's.
        package enum Suspension: UInt8, Sendable {
            /// The setting comes from a backup, and has not been confirmed since.
            case restore = 1
            /// The log's rules cannot carry out the policy yet.
            case upgrade = 2
        }

        package let order: CompactionOrder
        package let periodMicroseconds: UInt64
        /// nil if a run is due at once, or the previous run is not known yet.
        package var nextRun: Timestamp?
        /// The time bound that runs by age have reached; nil before the first one.
        package var timeBound: Timestamp?
        /// Whether that bound is earlier than the policy asked for.
        package var isHeldBack: Bool = false
        /// When the cluster's setting was confirmed; nil for a schedule from the node's flags.
        package var setAt: Timestamp?
        package var suspension: Suspension?

        package init(order: CompactionOrder, periodMicroseconds: UInt64) {
            self.order = order
            self.periodMicroseconds = periodMicroseconds
        }
    }

    /// The oldest audit event that is neither compacted nor erased.
    package enum OldestEvent: Equatable, Sendable {
        case unknown
        case noEvents
        case event(Sequence, recordedAt: Timestamp)
    }

    package let schedule: Schedule?
    package let oldestEvent: OldestEvent
    /// Segments whose existing stubs still have to be recorded.
    package var segmentsToRecord: UInt64 = 0
    /// The oldest erasure or deletion whose bytes are still in segments; zero if there is none.
    package var oldestErasure: LogIndex = .zero
    /// The schedule of the node's flags, while the cluster's setting overrides it.
    package var ignoredFlags: Schedule?

    package init(schedule: Schedule?, oldestEvent: OldestEvent) {
        self.schedule = schedule
        self.oldestEvent = oldestEvent
    }

    init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        schedule = try Schedule.read(&cursor, bytes)
        switch try cursor.integer(bytes, as: UInt8.self) {
        case 0: oldestEvent = .unknown
        case 1: oldestEvent = .noEvents
        case 2:
            let sequence = Sequence(try cursor.integer(bytes))
            oldestEvent = .event(
                sequence, recordedAt: Timestamp(microseconds: try cursor.integer(bytes)))
        default: throw ByteDefect(offset: cursor.offset - 1)
        }
        segmentsToRecord = try cursor.integer(bytes)
        oldestErasure = LogIndex(try cursor.integer(bytes))
        ignoredFlags = try Schedule.read(&cursor, bytes)
    }

    func append(to payload: inout [UInt8]) {
        Schedule.append(schedule, to: &payload)
        switch oldestEvent {
        case .unknown: payload.append(0)
        case .noEvents: payload.append(1)
        case .event(let sequence, let recordedAt):
            payload.append(2)
            payload.append(littleEndian: sequence.value)
            payload.append(littleEndian: recordedAt.microseconds)
        }
        payload.append(littleEndian: segmentsToRecord)
        payload.append(littleEndian: oldestErasure.value)
        Schedule.append(ignoredFlags, to: &payload)
    }
}

extension RetentionStatus.Schedule {
    static func read(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) -> Self? {
        try cursor.flag(bytes) ? try Self(&cursor, bytes) : nil
    }

    static func append(_ schedule: Self?, to payload: inout [UInt8]) {
        payload.append(schedule == nil ? 0 : 1)
        schedule?.append(to: &payload)
    }

    private init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        order = try CompactionOrder(&cursor, bytes)
        periodMicroseconds = try cursor.integer(bytes)
        let next: Int64 = try cursor.integer(bytes)
        nextRun = next == .min ? nil : Timestamp(microseconds: next)
        let bound: Int64 = try cursor.integer(bytes)
        timeBound = bound == .min ? nil : Timestamp(microseconds: bound)
        isHeldBack = try cursor.flag(bytes)
        let confirmed: Int64 = try cursor.integer(bytes)
        setAt = confirmed == .min ? nil : Timestamp(microseconds: confirmed)
        let cause: UInt8 = try cursor.integer(bytes)
        suspension = Suspension(rawValue: cause)
        guard cause == 0 || suspension != nil else { throw ByteDefect(offset: cursor.offset - 1) }
    }

    private func append(to payload: inout [UInt8]) {
        order.append(to: &payload)
        payload.append(littleEndian: periodMicroseconds)
        payload.append(littleEndian: nextRun?.microseconds ?? .min)
        payload.append(littleEndian: timeBound?.microseconds ?? .min)
        payload.append(isHeldBack ? 1 : 0)
        payload.append(littleEndian: setAt?.microseconds ?? .min)
        payload.append(suspension?.rawValue ?? 0)
    }
}
