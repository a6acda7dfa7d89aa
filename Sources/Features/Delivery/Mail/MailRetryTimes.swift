import Ledger
import Records

/// When owed mail is due on this gateway's monotonic clock.
///
/// The directory has due times by the leader's clock, which can be wrong, and before rules 8 by the
/// log's time. So a retry is also due once its pause has elapsed since this gateway saw the failure.
struct MailRetryTimes: Sendable {
    /// No pause is longer than the life of a mail.
    private static let longestMicroseconds: Int64 = .init(MailLimits.lifetime)

    /// The scheduling fields of a pending mail. It has no texts, so reading all rows is cheap.
    struct Row: Sendable {
        let id: UInt64
        let attempts: UInt32
        let dueAt: Timestamp
        let isChat: Bool
        /// When the pause after its newest failure ends; nil before the first attempt.
        let retryAt: Instant?

        /// The first attempt is due at once.
        func dueTime(at moment: Moment) -> Instant {
            guard let retryAt else { return moment.now }
            let remaining: UInt64 = MailRetryTimes.nanoseconds(from: moment.wall, to: dueAt)
            return min(retryAt, moment.now.advanced(byNanoseconds: remaining))
        }
    }

    /// One for each owed mail of the book that was observed last, in the same order.
    private(set) var rows: [Row] = []

    /// Starts the pauses of new failures, and forgets mail that is no longer owed.
    mutating func observe(_ book: MailBook, now: Instant) {
        let owed: [OwedMail] = book.owed
        var current: [Row] = []
        current.reserveCapacity(owed.count)
        var known: ArraySlice<Row> = rows[...]
        for offset in owed.indices {
            let (id, attempts): (UInt64, UInt32) = (owed[offset].id, owed[offset].attempts)
            while let first = known.first, first.id < id { known.removeFirst() }
            var retryAt: Instant?
            if let first = known.first, first.id == id, first.attempts == attempts {
                retryAt = first.retryAt
            } else if attempts > 0 {
                retryAt = now.advanced(byNanoseconds: Self.pause(of: owed[offset], in: book))
            }
            current.append(
                Row(
                    id: id, attempts: attempts, dueAt: owed[offset].dueAt,
                    isChat: owed[offset].order.target != nil, retryAt: retryAt))
        }
        rows = current
    }

    func dueTime(of mail: OwedMail, at moment: Moment) -> Instant {
        var (low, high): (Int, Int) = (0, rows.count)
        while low < high {
            let middle: Int = (low + high) / 2
            if rows[middle].id < mail.id { low = middle + 1 } else { high = middle }
        }
        guard low < rows.count, rows[low].id == mail.id else { return moment.now }
        return rows[low].dueTime(at: moment)
    }

    /// Nanoseconds. Without its notification, which may have been evicted, it is overestimated.
    private static func pause(of mail: OwedMail, in book: MailBook) -> UInt64 {
        let failedAt: Timestamp =
            book.notifications.last { $0.mail == mail.id }?.updatedAt ?? mail.owedAt
        return nanoseconds(from: failedAt, to: mail.dueAt)
    }

    private static func nanoseconds(from start: Timestamp, to end: Timestamp) -> UInt64 {
        guard start < end else { return 0 }
        let (distance, overflows) = end.microseconds.subtractingReportingOverflow(
            start.microseconds)
        return UInt64(overflows ? longestMicroseconds : min(distance, longestMicroseconds)) * 1_000
    }
}
