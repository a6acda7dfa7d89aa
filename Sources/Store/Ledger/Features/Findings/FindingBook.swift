import Bytes
package import Records

// Invariants:
// - committed state, the same on every replica, and on every gateway that has heard as much
// - no two rows have the same key
// - a problem ends only after it was questioned, and no gateway has confirmed it since
// - an ended problem stays until each of its recipients has got its end

/// Daybook's own lasting problems, and which recipients have heard of them.
///
/// The difference goes into the same queue as incidents, one message at a time. A new `FindingKind` is
/// sent without further code; FindingRelations.swift lists the exceptions.
///
/// Findings are not incidents: they carry their text, and must be told when no lease can be had. No
/// gateway owns one, because gateways see different things and have no identity across restarts. While
/// all agree, nothing is written.
package struct FindingBook: Equatable, Sendable {
    /// Rows. Beyond this many, the oldest ended one is forgotten; if all are open, new ones wait.
    package static let limit: Int = 1_000

    package struct Row: Equatable, Sendable {
        package let finding: LastingFinding
        /// The time at which a gateway did not find the problem; nil again once another confirms it.
        package fileprivate(set) var questionedAt: Timestamp?
        package fileprivate(set) var endedAt: Timestamp?
        /// The recipients that got its start.
        package fileprivate(set) var told: [String] = []
        /// The recipients that have yet to get its end.
        fileprivate var awaitingEnd: [String] = []
    }

    /// The setting `notify`; nil until it is set.
    package internal(set) var notify: [String]?
    /// Oldest first.
    package private(set) var rows: [Row] = []

    package init() {}

    package var open: [Row] { rows.filter { $0.endedAt == nil } }

    package func openRow(_ key: LastingFinding.Key) -> Row? {
        rows.first { $0.finding.key == key && $0.endedAt == nil }
    }

    /// Whether the report would change anything. If not, it need not go into the log.
    package func isNews(_ report: FindingReport, recipients: [String]) -> Bool {
        guard let row = openRow(report.key) else {
            if case .opened = report { return open.count < Self.limit }
            return false
        }
        switch report {
        case .opened(_, let told):
            return told.contains { recipients.contains($0) && !row.told.contains($0) }
        case .questioned: return row.questionedAt == nil
        case .confirmed: return row.questionedAt != nil
        case .ended(_, let time): return row.questionedAt == time
        }
    }

    mutating func apply(_ report: FindingReport, recipients: [String], at time: Timestamp) {
        guard isNews(report, recipients: recipients) else { return }
        if case .opened(let finding, _) = report, openRow(finding.key) == nil { add(finding) }
        update(report.key) { row in
            switch report {
            case .opened(_, let told): row.told = recipients.filter((row.told + told).contains)
            case .questioned: row.questionedAt = time
            case .confirmed: row.questionedAt = nil
            case .ended:
                row.endedAt = row.questionedAt
                row.awaitingEnd = recipients.filter(row.finding.isFor)
            }
        }
    }

    /// A problem that returns is told to everybody again, because its end may be on its way.
    private mutating func add(_ finding: LastingFinding) {
        rows.removeAll { $0.finding.key == finding.key }
        if rows.count >= Self.limit, let oldest = rows.firstIndex(where: { $0.endedAt != nil }) {
            rows.remove(at: oldest)
        }
        rows.append(Row(finding: finding))
    }

    private mutating func update(_ key: LastingFinding.Key, _ change: (inout Row) -> Void) {
        if let offset = rows.firstIndex(where: { $0.finding.key == key }) { change(&rows[offset]) }
    }

    // MARK: Recipients

    /// The difference between the present state and what `recipient` last got.
    func due(to recipient: String) -> [FindingNotice.Item] {
        rows.compactMap { row in
            let wasTold = row.told.contains(recipient)
            let isDue =
                row.endedAt == nil
                ? !wasTold && row.finding.isFor(recipient) : row.awaitingEnd.contains(recipient)
            return isDue ? .init(row.finding, endedAt: row.endedAt, wasTold: wasTold) : nil
        }
    }

    mutating func noteDelivery(of notice: FindingNotice, to recipient: String) {
        for item in notice.items {
            update(item.finding.key) { row in
                row.told.removeAll { $0 == recipient }
                if item.endedAt == nil {
                    row.told.append(recipient)
                } else if item.endedAt == row.endedAt {
                    row.awaitingEnd.removeAll { $0 == recipient }
                }
            }
        }
    }

    /// Forgets all other recipients, and the ended problems that nobody waits for.
    mutating func keep(_ recipients: [String]) {
        for offset in rows.indices {
            rows[offset].told.removeAll { !recipients.contains($0) }
            rows[offset].awaitingEnd.removeAll { !recipients.contains($0) }
        }
        rows.removeAll { $0.endedAt != nil && $0.awaitingEnd.isEmpty }
    }

    /// A target with a new secret may reach other people, so it is told of the open problems again.
    mutating func forgetDeliveries(to target: String) {
        for offset in rows.indices {
            rows[offset].told.removeAll { ChatTarget($0)?.name == target }
        }
    }

    // MARK: The state table and the way to gateways

    func appendSection(to bytes: inout [UInt8]) {
        guard notify != nil || !rows.isEmpty else { return }
        bytes += [StateSection.findings.rawValue, notify == nil ? 0 : 1]
        if let notify { bytes.append(texts: notify) }
        bytes.append(littleEndian: UInt32(rows.count))
        for row in rows {
            row.finding.append(to: &bytes)
            bytes.append(optional: row.questionedAt)
            bytes.append(optional: row.endedAt)
            bytes.append(texts: row.told)
            bytes.append(texts: row.awaitingEnd)
        }
    }

    mutating func readSection(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        guard cursor.remaining > 0, bytes[cursor.offset] == StateSection.findings.rawValue else {
            return
        }
        _ = try cursor.take(1)
        notify = try cursor.flag(bytes) ? try cursor.recipients(bytes) : nil
        rows = try cursor.list(bytes, limit: Self.limit) { cursor, bytes throws(ByteDefect) in
            Row(
                finding: try LastingFinding(&cursor, bytes),
                questionedAt: try cursor.optionalTime(bytes),
                endedAt: try cursor.optionalTime(bytes), told: try cursor.recipients(bytes),
                awaitingEnd: try cursor.recipients(bytes))
        }
    }
}
