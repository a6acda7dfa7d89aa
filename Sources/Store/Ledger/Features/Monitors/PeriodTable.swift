import Bytes
package import Records

// Invariant: the table stays empty until a report switches it on, so older logs keep their digests.

/// The periods that monitors cannot judge, and the times from which their schedules count.
///
/// These are outages, past mutes and each monitor's last run before an expiry. `UnjudgedPeriods` looks
/// at them only once a run is missing.
package struct PeriodTable: Equatable, Sendable {
    /// The id under which Daybook's outages are listed.
    package static let allMonitors: UInt64 = 0
    /// Outages that are remembered, and past mutes of a monitor. Beyond it the one that was added first is
    /// forgotten.
    package static let limit: Int = 32

    /// The time of the last report or release of the lease; nil while the table is off.
    package private(set) var evaluatedAt: Timestamp?
    /// Keyed by monitor, like `scheduledAt`.
    package private(set) var periods: [UInt64: [UnjudgedPeriod]] = [:]
    /// Has only the monitors whose rule has changed later than their schedule.
    private var scheduledAt: [UInt64: Timestamp] = [:]

    package var isOn: Bool { evaluatedAt != nil }

    /// When the monitor got its present schedule. No cron time is due before that.
    package func scheduledAt(of row: MonitorRow) -> Timestamp {
        scheduledAt[row.id] ?? row.changedAt
    }

    /// The longest outage that touches these times.
    package func outage(from: Timestamp, through end: Timestamp) -> UnjudgedPeriod? {
        func length(_ period: UnjudgedPeriod) -> Int128 {
            Int128(period.until.microseconds) - Int128(period.from.microseconds)
        }
        return periods[Self.allMonitors]?.filter { $0.from <= end && from <= $0.until }
            .max { length($0) < length($1) }
    }

    mutating func switchOn(_ monitors: [MonitorRow], at time: Timestamp) {
        guard !isOn else { return }
        evaluatedAt = time
        for row in monitors { mute(row.id, until: row.mutedUntil, at: time) }
    }

    mutating func noteEvaluation(at time: Timestamp) { if isOn { evaluatedAt = time } }

    mutating func add(_ period: UnjudgedPeriod, monitor: UInt64) {
        var list = periods[monitor] ?? []
        guard isOn, period.from < period.until, !list.contains(period) else { return }
        let same = list.indices.filter { list[$0].cause == period.cause }
        if same.count >= (period.cause == .expired ? 1 : Self.limit) { list.remove(at: same[0]) }
        periods[monitor] = list + [period]
    }

    /// Ends the present mute, which is the only quiet period that reaches into the future.
    mutating func mute(_ monitor: UInt64, until: Timestamp?, at time: Timestamp) {
        for (offset, period) in (periods[monitor] ?? []).enumerated() where period.cause == .quiet {
            periods[monitor]?[offset].until = min(period.until, time)
        }
        if let until { add(UnjudgedPeriod(.quiet, from: time, until: until), monitor: monitor) }
    }

    /// Keeps the past of quiet times that were removed.
    mutating func keep(_ rows: [QuietTimeRow], at time: Timestamp) {
        for row in rows {
            var period = row.period
            period.until = min(period.until, time)
            add(period, monitor: row.monitor)
        }
    }

    mutating func noteChange(of row: MonitorRow, to rule: MonitorRule) {
        let isSame = row.definition.rule.schedule == rule.schedule
        scheduledAt[row.id] = isOn && isSame ? scheduledAt(of: row) : nil
    }

    mutating func remove(_ monitor: UInt64) {
        (periods[monitor], scheduledAt[monitor]) = (nil, nil)
    }

    /// Replaces all times but the end of a present mute, which a client chose.
    mutating func mapTimes(of monitors: [MonitorRow], _ transform: (Timestamp) -> Timestamp) {
        evaluatedAt = evaluatedAt.map(transform)
        scheduledAt = scheduledAt.mapValues(transform)
        let muteEnds = Set(monitors.compactMap(\.mutedUntil))
        periods = periods.mapValues { list in
            list.compactMap { original in
                var period = original
                period.from = transform(period.from)
                if !muteEnds.contains(period.until) { period.until = transform(period.until) }
                return period.from < period.until ? period : nil
            }
        }
    }

    /// Forgets times that a restored log's clock had put after `time`.
    mutating func rewind(_ monitors: [MonitorRow], to time: Timestamp) {
        evaluatedAt = evaluatedAt.map { min($0, time) }
        scheduledAt = scheduledAt.mapValues { min($0, time) }
        for row in monitors { mute(row.id, until: nil, at: time) }
        periods = periods.mapValues { $0.filter { $0.from < $0.until && $0.until <= time } }
        for row in monitors { mute(row.id, until: row.mutedUntil, at: time) }
    }

    func appendSection(to bytes: inout [UInt8]) {
        guard let evaluatedAt else { return }
        bytes.append(StateSection.unjudgedPeriods.rawValue)
        bytes.append(littleEndian: evaluatedAt.microseconds)
        bytes.append(littleEndian: UInt32(periods.count))
        for (monitor, list) in periods.sorted(by: { $0.key < $1.key }) {
            bytes.append(littleEndian: monitor)
            bytes.append(littleEndian: UInt32(list.count))
            for period in list { period.append(to: &bytes) }
        }
        bytes.append(littleEndian: UInt32(scheduledAt.count))
        for (monitor, time) in scheduledAt.sorted(by: { $0.key < $1.key }) {
            bytes.append(littleEndian: monitor)
            bytes.append(littleEndian: time.microseconds)
        }
    }

    mutating func readSection(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        guard cursor.remaining > 0, bytes[cursor.offset] == StateSection.unjudgedPeriods.rawValue
        else { return }
        _ = try cursor.take(1)
        evaluatedAt = try cursor.time(bytes)
        for _ in 0..<(try cursor.integer(bytes, as: UInt32.self)) {
            let monitor: UInt64 = try cursor.integer(bytes)
            periods[monitor] = try cursor.list(bytes, UnjudgedPeriod.init)
        }
        for _ in 0..<(try cursor.integer(bytes, as: UInt32.self)) {
            let monitor: UInt64 = try cursor.integer(bytes)
            scheduledAt[monitor] = try cursor.time(bytes)
        }
    }
}
