import Ledger
import Records

/// The mail that a gateway tries next. It is asked in every turn, and reads the owed mail only if
/// that has changed. When an attempt begins or a retry becomes due, it reads only their numbers.
struct DueMail: Sendable {
    /// At most `MailScheduler.attemptLimit`; those that were tried least often come first.
    private(set) var first: [OwedMail] = []
    /// When further mail becomes due, on this gateway's clock.
    private(set) var nextTime: Instant?
    /// Owed mails that were read; tests bound it.
    private(set) var visitCount: Int = 0
    var order: NoticeOrder = .init()

    /// The same in the log's time.
    private var nextWallTime: Timestamp?
    /// Shares its storage with the directory's list, so that comparing them is free until a change.
    private var owed: [OwedMail] = []
    private var busy: Set<UInt64> = []
    private var muted: Set<UInt64> = []
    private var occupied: Set<String> = []
    /// Notices that wait for an earlier one, or for the end of a mute.
    private var held: Set<UInt64> = []
    private var retries: MailRetryTimes = .init()

    /// `busy`: mail whose attempt is under way, or whose outcome is not in the directory yet.
    /// `occupied`: recipients to whom a message about incidents is under way.
    mutating func update(
        _ book: MailBook, busy: Set<UInt64>, muted: Set<UInt64> = [], occupied: Set<String> = [],
        at moment: Moment
    ) {
        let hasChanged = book.owed != owed || muted != self.muted || occupied != self.occupied
        let isCurrent: Bool =
            !hasChanged && busy == self.busy && nextTime.map { moment.now < $0 } ?? true
            && nextWallTime.map { moment.wall < $0 } ?? true
        (owed, self.busy, self.muted, self.occupied) = (book.owed, busy, muted, occupied)
        guard !isCurrent else { return }
        if hasChanged {
            visitCount += owed.count
            retries.observe(book, now: moment.now)
            order.update(book, held: muted, at: moment.wall)
            let waiting = owed.filter {
                $0.order.isOfIncidents
                    && (!order.next.contains($0.id) || occupied.contains($0.order.recipient))
            }
            held = Set(waiting.map(\.id))
        }
        select(at: moment)
    }

    private mutating func select(at moment: Moment) {
        (nextTime, nextWallTime) = (nil, nil)
        let rows: [MailRetryTimes.Row] = retries.rows
        var best: [Int] = []
        for (offset, row) in rows.enumerated() where !row.isChat && !held.contains(row.id) {
            let time: Instant = row.dueTime(at: moment)
            guard time <= moment.now else {
                let (soonest, soonestWall): (Instant, Timestamp) = (
                    min(nextTime ?? time, time), min(nextWallTime ?? row.dueAt, row.dueAt)
                )
                if soonest != nextTime || soonestWall != nextWallTime, !busy.contains(row.id) {
                    (nextTime, nextWallTime) = (soonest, soonestWall)
                }
                continue
            }
            // Numbers ascend, so the earlier row wins a tie.
            let previous: Int? = best.lastIndex {
                (rows[$0].attempts, rows[$0].dueAt) <= (row.attempts, row.dueAt)
            }
            let rank: Int = previous.map { $0 + 1 } ?? 0
            guard rank < MailScheduler.attemptLimit, !busy.contains(row.id) else { continue }
            best.insert(offset, at: rank)
            if best.count > MailScheduler.attemptLimit { best.removeLast() }
        }
        first = best.map { owed[$0] }
    }
}
