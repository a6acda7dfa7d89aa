package import Ledger
import Monitoring
package import Records
package import Times

/// Holds back queued messages about problems whose monitor has been muted since.
package struct QuietMail: Sendable {
    /// Microseconds after which a message that expires is tried all the same, an hour before it is given up.
    private static let longestWait: Int = MailLimits.lifetime - 3_600 * 1_000_000

    private var calendar: QuietCalendar = .init()
    /// When each held message is judged again.
    private var ends: [UInt64: Timestamp] = [:]
    private var revision: UInt64 = 0

    package init() {}

    /// The numbers of the held messages. Any change of the book may have ended a mute.
    package mutating func held(_ book: MonitorBook, now: Timestamp) -> Set<UInt64> {
        ends = book.revision == revision ? ends.filter { now < $0.value } : [:]
        revision = book.revision
        return Set(ends.keys)
    }

    /// Judges the messages of an attempt whose runs have been read. True if it holds any of them.
    package mutating func hold(
        _ mails: [OwedMail], _ context: NoticeContext, _ book: MonitorBook, _ zones: TimeZones,
        now: Timestamp
    ) -> Bool {
        calendar.update(book, zones, now: now)
        for mail in mails {
            guard let notice = mail.notice, Self.isOfOpenIncidents(mail, book) else { continue }
            var end =
                mail.isKept
                ? Timestamp(microseconds: .max)
                : mail.owedAt.advanced(byMicroseconds: Self.longestWait)
            for incident in notice.allItems.map(\.incident) {
                let run =
                    notice.furtherOpen > 0 ? nil : incident.cause.run.flatMap { context.runs[$0] }
                let row = book.monitor(incident.key.monitor)
                end = min(end, row.map { calendar.end(of: $0, naming: run) } ?? .absent)
            }
            ends[mail.id] = now < end ? end : nil
        }
        return mails.contains { ends[$0.id] != nil }
    }

    /// Whether the message is held whatever its hosts and scripts are, which only its sender knows.
    package static func isWhollyMuted(
        _ mail: OwedMail, _ book: MonitorBook, _ zones: TimeZones, now: Timestamp
    ) -> Bool {
        guard let notice = mail.notice, isOfOpenIncidents(mail, book) else { return false }
        return notice.allItems.map(\.incident.key.monitor).allSatisfy { id in
            book.monitor(id)?.isMuted(at: now) == true
                || book.quietTimes.rows.contains {
                    $0.monitor == id && $0.time.hostName.isEmpty && $0.time.scriptName.isEmpty
                        && $0.time.window(at: now, zones)?.contains(now) == true
                }
        }
    }

    /// Others are not held, because the message of an incident's end would wait behind them.
    private static func isOfOpenIncidents(_ mail: OwedMail, _ book: MonitorBook) -> Bool {
        guard let items = mail.notice?.allItems, !items.isEmpty else { return false }
        return items.allSatisfy {
            ($0.news == .opened || $0.news == .reminder)
                && book.incidents[$0.incident.key]?.id == $0.incident.id
        }
    }
}
