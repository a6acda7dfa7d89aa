import Bytes
package import Records

// Invariants:
// - a state table has no section for backups until an entry or a restore has changed the book, so
//   older logs keep their digests
// - no report removes a destination that has a backup and runs regularly
// - every backup in the book is one of this cluster, not of the one from which it was restored

/// The last backup of each destination.
package struct BackupBook: Equatable, Sendable {
    /// Destinations. A further one replaces the one that was used longest ago, among those without
    /// regular backups. If there is none, it has only its events.
    package static let limit: Int = 32

    /// The destination that reported last is the last.
    package private(set) var rows: [BackupRow] = []
    package private(set) var isWatched: Bool = true
    package private(set) var restoredAt: Timestamp?

    package init() {}

    package mutating func apply(_ change: BackupChange) {
        switch change {
        case .report(let report): add(report)
        case .retire(let destination): rows.removeAll { $0.isAt(destination) }
        case .watch(let isOn): isWatched = isOn
        case .copy: break
        }
    }

    private mutating func add(_ report: BackupReport) {
        // The person at the terminal has seen the error, which may be a mistyped command.
        if report.trigger == .terminal, report.failure != nil { return }
        let known = rows.firstIndex { $0.isAt(report.destination) }
        var row = known.map { rows.remove(at: $0) } ?? BackupRow(report)
        row.add(report)
        if rows.count == Self.limit {
            guard let spare = rows.firstIndex(where: { !$0.isRegular || $0.lastSuccess == nil })
            else { return }
            rows.remove(at: spare)
        }
        rows.append(row)
    }

    mutating func mapTimes(_ transform: (Timestamp) -> Timestamp) {
        for offset in rows.indices { rows[offset].mapTimes(transform) }
        restoredAt = restoredAt.map(transform)
    }

    mutating func restart(restoredAt time: Timestamp) { (rows, restoredAt) = ([], time) }

    func appendSection(to bytes: inout [UInt8]) {
        guard self != BackupBook() else { return }
        bytes += [StateSection.backups.rawValue, isWatched ? 1 : 0]
        bytes.append(optional: restoredAt)
        bytes.append(UInt8(rows.count))
        for row in rows { row.append(to: &bytes) }
    }

    mutating func readSection(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        guard cursor.remaining > 0, bytes[cursor.offset] == StateSection.backups.rawValue else {
            return
        }
        let start = try cursor.take(1).lowerBound
        isWatched = try cursor.flag(bytes)
        restoredAt = try cursor.optionalTime(bytes)
        for _ in 0..<(try cursor.integer(bytes, as: UInt8.self)) {
            rows.append(try BackupRow(&cursor, bytes))
        }
        guard rows.count <= Self.limit, self != BackupBook() else {
            throw ByteDefect(offset: start)
        }
    }
}

/// One destination of backups.
package struct BackupRow: Equatable, Sendable {
    /// Times in `runs`, enough for two weekends. The oldest is forgotten.
    private static let runLimit: Int = 15
    /// The least distance between two times in `runs`, so that retries do not look like a schedule.
    private static let spacingMicroseconds: Int64 = 20 * 3_600_000_000

    package private(set) var last: BackupReport
    /// The last success, while `last` is a failure.
    private var earlierSuccess: BackupReport?
    /// The trigger of the last unattended run, or `terminal` if there was none.
    package private(set) var trigger: BackupReport.Trigger = .terminal
    /// The times of unattended runs, about one a day at most, in ascending order.
    package private(set) var runs: [Timestamp] = []

    fileprivate init(_ report: BackupReport) { last = report }

    package var lastSuccess: BackupReport? { last.success == nil ? earlierSuccess : last }

    /// Whether further backups are expected there.
    package var isRegular: Bool {
        trigger == .service || runs.count > 1
            || trigger == .script && lastSuccess?.success?.keep ?? 0 > 0
    }

    /// Compares bytes, because the equality of strings depends on the version of Unicode.
    package func isAt(_ destination: String) -> Bool {
        last.destination.utf8.elementsEqual(destination.utf8)
    }

    fileprivate mutating func add(_ report: BackupReport) {
        earlierSuccess = report.success == nil ? lastSuccess : nil
        last = report
        guard report.trigger != .terminal else { return }
        trigger = report.trigger
        runs.removeAll { $0 > report.time }
        let gap = runs.last.map { report.time.microseconds - $0.microseconds }
        if gap ?? .max >= Self.spacingMicroseconds {
            runs = runs.suffix(Self.runLimit - 1) + [report.time]
        }
    }

    fileprivate mutating func mapTimes(_ transform: (Timestamp) -> Timestamp) {
        last.time = transform(last.time)
        if let time = earlierSuccess?.time { earlierSuccess?.time = transform(time) }
        runs = runs.map(transform).sorted()
    }

    fileprivate init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        let start = cursor.offset
        last = try BackupReport(&cursor, bytes)
        earlierSuccess = try cursor.flag(bytes) ? BackupReport(&cursor, bytes) : nil
        guard let trigger = BackupReport.Trigger(rawValue: try cursor.integer(bytes)) else {
            throw ByteDefect(offset: start)
        }
        self.trigger = trigger
        for _ in 0..<(try cursor.integer(bytes, as: UInt8.self)) {
            guard let time = try cursor.optionalTime(bytes), runs.last ?? time <= time,
                runs.count < Self.runLimit
            else { throw ByteDefect(offset: start) }
            runs.append(time)
        }
    }

    fileprivate func append(to bytes: inout [UInt8]) {
        last.append(to: &bytes)
        bytes.append(earlierSuccess == nil ? 0 : 1)
        earlierSuccess?.append(to: &bytes)
        bytes += [trigger.rawValue, UInt8(runs.count)]
        for time in runs { bytes.append(optional: time) }
    }
}
