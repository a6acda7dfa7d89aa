import Ledger
import PeerWire
import Reading
import Records
import SegmentLog

// One writer at a time copies the log to a destination:
// 1. Every writer repeats its report every few seconds.
// 2. While another writer holds the destination's lease, a report only learns who that is.
// 3. Otherwise the leader proposes the report if it changes anything, and replies once it is applied.
//    That entry takes the lease, and has no event, so it gives the writer nothing new to copy.
// 4. The holder's reports renew the lease in `LeaseKeeper`, which releases it after a silent term.
// A writer that has lost the lease may still be uploading. Destinations tolerate that.
//
// The position is in the log, so that it outlasts the writer and the leader. The writer cannot report
// the age: it may be dead, and after an idle day one new event is not a day old. So each node looks up
// the time of the first missing event, once, and sends it in its status.

extension Administration {
    /// Returns nil while the report waits, or is in the log and not applied.
    mutating func begin(
        _ report: CopyReport, _ stage: inout Request.Stage, _ log: inout ReplicatedLog,
        _ turn: inout Turn
    ) -> ClusterReply.Outcome? {
        guard log.ledger.rules.version.recordsCopies else {
            return .refused(
                .olderRelease, detail: "Following the log needs `daybook upgrade finish` first.")
        }
        if let until = report.until, until > log.ledger.nextSequence {
            let detail =
                "The log ends before sequence \(log.ledger.nextSequence), so no copy has more."
            return .refused(.beyondLog, detail: detail)
        }
        // The report before this one may take the lease.
        guard copyEntry <= log.ledger.applied else { return nil }
        let (book, destination) = (log.ledger.directory.copies, report.destination)
        let row = book.row(at: destination)
        if let row, !row.accepts(report.writer) {
            return .copy(CopyGrant(destination: destination, isGranted: false, writer: row.host))
        }
        guard row != nil || book.rows.count < CopyBook.limit else {
            return .refused(
                .tooManyCopies,
                detail: "\(CopyBook.limit) destinations follow the log already. "
                    + "Retire one with `daybook retire-backup`.")
        }
        let grant = CopyGrant(
            destination: destination, isGranted: true, writer: report.releases ? nil : report.host)
        guard book.isNews(report) else { return .copy(grant) }
        copyEntry = log.propose(.backup(.copy(report)), &turn)
        stage = .proposed(copyEntry, answer: .copy(grant))
        turn.wantsTurn = true
        return nil
    }
}

extension Replica {
    /// Starts a new term of the lease if the report's writer holds it.
    mutating func renewLease(by report: CopyReport, from client: ClientID, _ turn: inout Turn) {
        guard !report.releases, let row = log.ledger.directory.copies.row(at: report.destination),
            row.holder == report.writer
        else { return }
        noteLeases([LeaseRequest(row.lease.change(.hold, by: report.writer))], from: client, &turn)
    }

    /// Finds the oldest event that each copy lacks. The time of an event is looked up only once.
    mutating func findUncopiedEvents(_ turn: inout Turn) {
        guard !log.ledger.directory.copies.rows.isEmpty || !uncopied.isEmpty else { return }
        let next = log.ledger.nextSequence
        let wanted = log.ledger.directory.copies.rows.lazy.map(\.until).filter { $0 < next }
        guard !wanted.elementsEqual(uncopied.lazy.map(\.sequence)) else { return }
        var found: [UncopiedEvent] = []
        for sequence in wanted {
            // The log's time may be ahead of the clock, and must not hide that the event ages.
            let time =
                uncopied.first { $0.sequence == sequence }?.recordedAt
                ?? min(log.time(of: sequence), turn.wall)
            found.append(UncopiedEvent(sequence: sequence, recordedAt: time))
        }
        uncopied = found
        turn.hasNews = true
    }
}

extension ReplicatedLog {
    /// The time of the entry that holds an applied event, or of its segment's end if the places of
    /// that segment cannot be read.
    fileprivate func time(of sequence: Sequence) -> Timestamp {
        if let index = catalogue.index(holding: sequence), let header = catalogue.header(at: index)
        {
            return header.timestamp
        }
        let archive = catalogue.archive
        guard let offset = archive.place(holding: sequence) else {
            preconditionFailure("event \(sequence) is applied, and not in the log")
        }
        guard let places = try? source.places(of: offset, in: archive) else {
            return archive.segments[offset].seal.timestamp
        }
        let index = places.index(holding: sequence)
        return places.place(of: index, term: archive.term(at: index)).header.timestamp
    }
}
