import Ledger
import Records

/// Finds mail about incidents that no gateway tries, because none has a mail server. No client waits
/// for such mail, so nothing else would report it before it is given up.
struct UnclaimedNotices: Sendable {
    /// Between two looks at the owed mail while none of it is such mail.
    private static let intervalNanoseconds: UInt64 = 1_000_000_000

    /// The ids of the notices that were pending when the lease was found free.
    private var candidates: [UInt64] = []
    private var nextLookAt: Instant = .zero

    var deadline: Instant? { candidates.isEmpty ? nil : nextLookAt }

    /// The numbers of mail that has waited for `ChatScheduler.unclaimedNanoseconds` without a holder
    /// of the lease, and has no notification.
    mutating func find(in book: MailBook, at moment: Moment) -> [UInt64] {
        guard !book.owed.isEmpty, book.leaseRecord.until <= moment.wall else {
            self = UnclaimedNotices()
            return []
        }
        guard moment.now >= nextLookAt else { return [] }
        let late: [UInt64] = candidates.filter { book.owed($0)?.isReported == false }
        let next = Set(book.nextNotices(held: []).map(\.id))
        candidates = []
        for mail in book.owed where mail.notice != nil && mail.order.target == nil {
            // Nobody claims the lease for a notice that waits for an earlier one.
            let isNext = next.contains(mail.id) || !mail.order.isOfIncidents
            if isNext, !mail.isReported { candidates.append(mail.id) }
        }
        nextLookAt = moment.now.advanced(
            byNanoseconds: candidates.isEmpty
                ? Self.intervalNanoseconds : ChatScheduler.unclaimedNanoseconds)
        return late
    }
}
