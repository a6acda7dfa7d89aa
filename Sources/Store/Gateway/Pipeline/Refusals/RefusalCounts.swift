import HTTPWire
import JSON
import Ledger
import Records

/// Refused attempts that are not on record yet, in a table of a fixed size.
package struct RefusalCounts: Sendable {
    /// Attempts that are told apart. The rest are summed up as `others`, in one row for each action.
    static let limit: Int = 8

    private struct Row: Sendable {
        var attempt: RefusedAttempt
        var count: UInt64
        var firstAt: Timestamp
        var lastAt: Timestamp
    }

    private var rows: [Row] = []

    package init() {}

    package var isEmpty: Bool { rows.isEmpty }

    mutating func count(_ attempt: RefusedAttempt, at time: Timestamp) {
        add(Row(attempt: attempt, count: 1, firstAt: time, lastAt: time))
    }

    mutating func add(_ other: RefusalCounts) {
        for row in other.rows { add(row) }
    }

    private mutating func add(_ row: Row) {
        var row = row
        if rows.count >= Self.limit, !rows.contains(where: { $0.attempt == row.attempt }) {
            row.attempt = RefusedAttempt(action: row.attempt.action, reason: .others)
        }
        guard let place = rows.firstIndex(where: { $0.attempt == row.attempt }) else {
            return rows.append(row)
        }
        rows[place].count += row.count
        rows[place].firstAt = min(rows[place].firstAt, row.firstAt)
        rows[place].lastAt = max(rows[place].lastAt, row.lastAt)
    }

    func noteRevokedTokens(in tries: inout RevokedTokenTries) {
        for row in rows { tries.add(row.attempt, count: row.count, lastAt: row.lastAt) }
    }

    /// A stored administrative record for each row.
    func records(_ state: GatewayState) -> [[UInt8]] {
        rows.compactMap { Self.record(of: $0, state) }
    }

    private static func record(of row: Row, _ state: GatewayState) -> [UInt8]? {
        let attempt = row.attempt
        let details: JSONObject = [
            "reason": attempt.reason.rawValue, "newcomer": attempt.newcomer, "count": row.count,
            "first_at": row.firstAt, "last_at": row.lastAt,
        ]
        guard
            var record = RecordEncoder.administration(
                action: attempt.action.rawValue, subject: attempt.subject,
                details: details.jsonBytes,
                application: attempt.application, writtenBy: RefusalAction.writer)
        else { return nil }
        // The erasure of a user who was deleted meanwhile may be over already.
        let isDeleted = attempt.user.map { state.directory?.user($0) == nil } ?? false
        if let address = attempt.address, !isDeleted {
            RecordOrigin(address: address, user: attempt.user).put(in: &record)
        }
        return record
    }
}
