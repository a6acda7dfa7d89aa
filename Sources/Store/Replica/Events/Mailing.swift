import Consensus
import Ledger
package import Records
import SegmentLog

// Mail: bookkeeping that gateways report and the leader writes down, and the clock of the log where
// nothing else is written. Gateways report again what the directory does not show.

/// Mail updates that the leader has yet to propose.
struct PendingMail {
    /// Reports that wait. More are reported again.
    static let limit = 4_096

    var reports: [MailReport] = []
    /// Where the newest one is in the log: one at a time, so that none is written down twice.
    var proposed = LogIndex.zero
    /// When the log's time has to go on by itself.
    var deadline: Instant?
}

extension Replica {
    /// Reports about mail, from a gateway.
    package mutating func noteMail(_ reports: [MailReport]) {
        guard log.serves else { return }
        chores.wake(.bookkeeping)
        for report in reports.compactMap(admitted)
        where mailing.reports.count < PendingMail.limit && !mailing.reports.contains(report) {
            if case .monitors(let new) = report {
                guard new.position <= log.ledger.nextSequence else { continue }
                // Only one of them can count, and each may be large.
                mailing.reports.removeAll { if case .monitors = $0 { true } else { false } }
            }
            if [.upgradeAlerts, .countRuns, .reserveWatches, .keepNotices].contains(report) {
                continue
            }
            mailing.reports.append(report)
        }
    }

    /// The part of a gateway's report that the leader accepts; nil if it is ignored.
    private func admitted(_ report: MailReport) -> MailReport? {
        switch report {
        case .compactionPassed, .revisionsLost: nil
        // A gateway of 0.7.0 claims mail this way until it hears that old rules were raised.
        case .claim, .release: nil
        case .refusals: log.ledger.rules.version.recordsRefusedPosts ? report : nil
        case .sink(let report): log.ledger.directory.admitted(report).map { .sink($0) }
        default: report
        }
    }

    /// Proposes one entry for the reports that wait, or because time alone changes something.
    mutating func proposeMail(_ turn: inout Turn) {
        mailing.deadline = nil
        guard log.serves, mailing.proposed <= log.ledger.applied else { return }
        let time = log.nextClock(turn)
        if let upgrade = log.ledger.neededAlertUpgrade { mailing.reports.insert(upgrade, at: 0) }
        let news = mailing.reports.filter { log.ledger.directory.isNews($0, at: time) }
        let reports = Array(news.prefix(MailReport.limit))
        mailing.reports = Array(news.dropFirst(MailReport.limit))
        let next = log.ledger.nextMailTime
        guard !reports.isEmpty || next.map({ $0 <= time }) ?? false else {
            mailing.deadline = next.map { next in
                let microseconds = max(next.microseconds - time.microseconds, 1_000)
                return turn.now.advanced(byNanoseconds: UInt64(microseconds) * 1_000)
            }
            return
        }
        for sink in reports.compactMap(emptiedSink) {
            // This begins a new round, in which the report pauses nothing.
            log.propose(
                FiledRecord("sinks/resume", subject: sink.name, writtenBy: "leader"),
                by: TokenID(0),
                with: .directory(.changeSink(sink.id, .resume(from: .zero))), &turn)
        }
        mailing.proposed = log.propose(.mail(.reports(reports)), &turn)
    }

    /// The sink whose receiver has taken a restart row, and now needs all events.
    private func emptiedSink(_ report: MailReport) -> SubscriptionRow? {
        guard case .sink(let report) = report,
            let row = log.ledger.directory.subscription(report.sink)
        else { return nil }
        return report.news == .paused(SinkPause.emptied(row.name)) ? row : nil
    }
}
