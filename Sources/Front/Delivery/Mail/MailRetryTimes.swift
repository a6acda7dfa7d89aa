import Ledger
import Records

/// When owed mail is due on this gateway's monotonic clock.
///
/// The directory has due times in the log's time, which can be far ahead after a leader's clock was
/// wrong. So a retry is also due once its pause has elapsed since this gateway saw the failure.
struct MailRetryTimes: Sendable {
    /// No pause is longer than the life of a mail.
    private static let longestMicroseconds: Int64 = Int64(MailLimits.lifetime)

    private var retries: [UInt64: (attempts: UInt32, at: Instant)] = [:]

    /// Starts the pauses of new failures, and forgets mail that is no longer owed.
    mutating func observe(_ book: MailBook, now: Instant) {
        guard !book.owed.isEmpty || !retries.isEmpty else { return }
        var current: [UInt64: (attempts: UInt32, at: Instant)] = [:]
        for mail in book.owed where mail.attempts > 0 {
            if let known = retries[mail.id], known.attempts == mail.attempts {
                current[mail.id] = known
                continue
            }
            // Without its notification, which may have been evicted, the pause is overestimated.
            let failedAt: Timestamp =
                book.notifications.last { $0.mail == mail.id }?.updatedAt ?? mail.owedAt
            let pause: UInt64 = Self.nanoseconds(from: failedAt, to: mail.dueAt)
            current[mail.id] = (mail.attempts, now.advanced(byNanoseconds: pause))
        }
        retries = current
    }

    /// The first attempt is due at once.
    func dueTime(of mail: OwedMail, at moment: Moment) -> Instant {
        guard let retry = retries[mail.id] else { return moment.now }
        let remaining: UInt64 = Self.nanoseconds(from: moment.wall, to: mail.dueAt)
        return min(retry.at, moment.now.advanced(byNanoseconds: remaining))
    }

    private static func nanoseconds(from start: Timestamp, to end: Timestamp) -> UInt64 {
        guard start < end else { return 0 }
        let (distance, overflows) = end.microseconds.subtractingReportingOverflow(
            start.microseconds)
        return UInt64(overflows ? longestMicroseconds : min(distance, longestMicroseconds)) * 1_000
    }
}
