/// When mail is tried again. `MailBook` keeps that time, and a gateway's `MailScheduler` makes the attempt.
enum MailRetries {
    /// Microseconds from a failed attempt to the next; doubles with each.
    static let firstPause = 5 * 1_000_000
    static let longestPause = 900 * 1_000_000
    /// The same for a message about incidents, behind which all news for its recipient wait.
    static let longestNoticePause: Int = 120 * 1_000_000
    /// Microseconds until a refused message about incidents is tried again.
    static let refusalPause: Int = 3_600 * 1_000_000

    /// Microseconds from the failed attempt of this number, from 1, to the next.
    static func pause(after attempt: UInt32) -> Int {
        attempt > 8 ? longestPause : min(firstPause << Int(attempt - 1), longestPause)
    }

    /// The same behind an attempt without an answer, when the mail was owed for so many microseconds: it may be
    /// under way, and nobody is to get it more than four times.
    static func pauseUnanswered(age: Int) -> Int { max(3_600 * 1_000_000, 2 * age) }
}
