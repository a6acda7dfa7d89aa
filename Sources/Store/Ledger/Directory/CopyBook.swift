import Bytes
package import Records

// Invariants:
// - a report changes a row only if its writer holds the lease, or nobody does
// - a repeated report changes nothing, so an idle writer needs no entries
// - a state table has no section for copies while the book is empty

/// The destinations that follow the log, each with its writer and its position.
package struct CopyBook: Equatable, Sendable {
    /// Destinations that follow the log. The report of a further one is refused.
    package static let limit: Int = 32

    /// The oldest destination is the first.
    package private(set) var rows: [CopyRow] = []

    package init() {}

    package func row(at destination: String) -> CopyRow? { rows.first { $0.isAt(destination) } }

    package mutating func apply(_ report: CopyReport, at time: Timestamp) {
        if let offset = rows.firstIndex(where: { $0.isAt(report.destination) }) {
            if rows[offset].accepts(report.writer) { rows[offset].apply(report, at: time) }
        } else if rows.count < Self.limit {
            var row = CopyRow(report, since: time)
            row.apply(report, at: time)
            rows.append(row)
        }
    }

    package func isNews(_ report: CopyReport) -> Bool {
        var result = self
        result.apply(report, at: .absent)
        return result != self
    }

    mutating func setHolder(_ holder: Identifier?, of destination: String) {
        for offset in rows.indices where rows[offset].isAt(destination) {
            rows[offset].holder = holder
        }
    }

    mutating func retire(_ destination: String) { rows.removeAll { $0.isAt(destination) } }

    mutating func mapTimes(_ transform: (Timestamp) -> Timestamp) {
        for offset in rows.indices {
            rows[offset].since = transform(rows[offset].since)
            rows[offset].failedAt = rows[offset].failedAt.map(transform)
        }
    }

    func appendSection(to bytes: inout [UInt8]) {
        guard !rows.isEmpty else { return }
        bytes += [StateSection.copies.rawValue, UInt8(rows.count)]
        for row in rows { row.append(to: &bytes) }
    }

    mutating func readSection(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        guard cursor.remaining > 0, bytes[cursor.offset] == StateSection.copies.rawValue else {
            return
        }
        let start = try cursor.take(1).lowerBound
        let count = Int(try cursor.integer(bytes, as: UInt8.self))
        guard (1...Self.limit).contains(count) else { throw ByteDefect(offset: start) }
        for _ in 0..<count { rows.append(try CopyRow(&cursor, bytes)) }
    }
}

/// One destination that follows the log.
package struct CopyRow: Equatable, Sendable {
    package let destination: String
    /// The time of the first report.
    package fileprivate(set) var since: Timestamp
    /// The writer that has the lease; nil if it is free.
    package fileprivate(set) var holder: Identifier?
    /// The host of the current or last writer.
    package private(set) var host: String
    /// The first sequence that the destination is not known to have.
    package private(set) var until: Sequence = .zero
    package private(set) var failure: String?
    /// The time of the first failure since the last success.
    package fileprivate(set) var failedAt: Timestamp?

    fileprivate init(_ report: CopyReport, since: Timestamp) {
        (destination, host) = (report.destination, report.host)
        self.since = since
    }

    package var lease: LeaseRecord {
        LeaseRecord(
            subject: .copy(destination), generation: .permanent,
            termNanoseconds: LeaseTerm.copyNanoseconds,
            holder: holder ?? Identifier(high: 0, low: 0),
            until: holder == nil ? .absent : .untilReleased)
    }

    /// Whether a report of this writer counts.
    package func accepts(_ writer: Identifier) -> Bool { holder == nil || holder == writer }

    /// Compares bytes, because the equality of strings depends on the version of Unicode.
    fileprivate func isAt(_ name: String) -> Bool { destination.utf8.elementsEqual(name.utf8) }

    fileprivate mutating func apply(_ report: CopyReport, at time: Timestamp) {
        (holder, host) = (report.releases ? nil : report.writer, report.host)
        // The position may fall, because somebody may have emptied the destination.
        until = report.until ?? until
        // A writer that has just taken over has tried nothing yet, so it cannot clear an error.
        guard report.failure != nil || report.until != nil else { return }
        failure = report.failure
        failedAt = failure == nil ? nil : failedAt ?? time
    }

    fileprivate init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        let start = cursor.offset
        destination = try cursor.text(bytes)
        host = try cursor.text(bytes)
        guard let since = try cursor.optionalTime(bytes) else { throw ByteDefect(offset: start) }
        self.since = since
        until = Sequence(try cursor.counter(bytes))
        if try cursor.flag(bytes) {
            holder = Identifier(bytes, at: try cursor.take(Identifier.encodedSize).lowerBound)
        }
        failedAt = try cursor.optionalTime(bytes)
        if failedAt != nil { failure = try cursor.text(bytes) }
    }

    fileprivate func append(to bytes: inout [UInt8]) {
        bytes.append(counted: destination)
        bytes.append(counted: host)
        bytes.append(optional: since)
        bytes.append(littleEndian: until.value)
        bytes.append(holder == nil ? 0 : 1)
        holder?.append(to: &bytes)
        bytes.append(optional: failedAt)
        if let failure { bytes.append(counted: failure) }
    }
}

extension Directory {
    mutating func apply(backup change: BackupChange, at time: Timestamp) {
        backups.apply(change)
        switch change {
        case .copy(let report): copies.apply(report, at: time)
        case .retire(let destination): copies.retire(destination)
        case .report, .watch: break
        }
    }
}

extension LogRules {
    /// False for a report of a copy under rules that do not know it.
    func admits(copyChange change: DirectoryCommand.Change) -> Bool {
        if case .directory(.backup(.copy)) = change { recordsCopies } else { true }
    }
}
