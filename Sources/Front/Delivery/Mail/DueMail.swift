import Ledger
import Records

/// The mail that a gateway tries next. It is asked in every turn, and reads the owed mail only if
/// that has changed or a retry has become due.
struct DueMail: Sendable {
    /// At most `MailScheduler.attemptLimit`; those that were tried least often come first.
    private(set) var first: [OwedMail] = []
    /// When further mail becomes due, on this gateway's clock.
    private(set) var nextTime: Instant?
    /// Owed mails that were read; tests bound it.
    private(set) var visitCount: Int = 0

    /// The same in the log's time.
    private var nextWallTime: Timestamp?
    /// Shares its storage with the directory's list, so that comparing them is free until a change.
    private var owed: [OwedMail] = []
    private var busy: Set<UInt64> = []
    private var retries: MailRetryTimes = MailRetryTimes()

    /// `busy`: mail whose attempt is under way, or whose outcome is not in the directory yet.
    mutating func update(_ book: MailBook, busy: Set<UInt64>, at moment: Moment) {
        let isCurrent: Bool =
            book.owed == owed && busy == self.busy
            && nextTime.map { moment.now < $0 } ?? true
            && nextWallTime.map { moment.wall < $0 } ?? true
        (owed, self.busy) = (book.owed, busy)
        guard !isCurrent else { return }
        visitCount += owed.count
        retries.observe(book, now: moment.now)
        (nextTime, nextWallTime) = (nil, nil)
        var due: [OwedMail] = []
        for mail in owed where mail.order.target == nil && !busy.contains(mail.id) {
            let time: Instant = retries.dueTime(of: mail, at: moment)
            if time <= moment.now {
                due.append(mail)
            } else {
                nextTime = min(nextTime ?? time, time)
                nextWallTime = min(nextWallTime ?? mail.dueAt, mail.dueAt)
            }
        }
        due.sort { ($0.attempts, $0.dueAt, $0.id) < ($1.attempts, $1.dueAt, $1.id) }
        first = Array(due.prefix(MailScheduler.attemptLimit))
    }
}
