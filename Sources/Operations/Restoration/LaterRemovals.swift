import Bytes
import Ledger
import Records
package import SegmentLog

/// The erasures, holds, withdrawals of access and dropped receivers that other stores of the same
/// history have beyond the source of a restore. The restore repeats them in the new log.
package struct LaterRemovals {
    /// Sequences that the record of an erasure names, as in a leader's. Older ones are erased too.
    private static let namedSequences: Int = 1_000
    /// The details of a repeated change, by which a later restore tells it from a decision.
    static let details: [UInt8] = .init(#"{"reason":"a restore repeated this change"}"#.utf8)

    package private(set) var erasures: LostErasures = .init()
    package private(set) var changes: [RepeatedChange] = []
    package private(set) var stops: [OutboundStop] = []

    package init() {}

    /// `declinesErasures` undoes the erasures of the events that `source` has.
    package init<Source: Disk>(
        after source: StoredLog<Source>, in others: [StoredLog<Source>], declinesErasures: Bool
    ) throws {
        let history = try StoreHistory(present: source, old: others, isBeforeRestore: true)
        erasures = try LostErasures(in: history, declines: declinesErasures)
        changes = Withdrawals(in: history, of: Array(history.oldIndices), erasures).all
        stops = history.outboundStops.map(\.stop)
    }

    /// Leaves out the changes that a restore without the old tokens and sessions does not need.
    package mutating func forgetCredentials() {
        changes.removeAll { $0.kind == .token || $0.kind == .session }
    }

    /// Appends an entry for each. All but the erasures are applied: those need the new cluster's SEAL.
    func record(
        in segment: inout OpenSegment, _ ledger: inout Ledger, before size: Sequence,
        by author: OpenSegment.Author
    ) {
        for lost in erasures.standing {
            let erasure = erasure(lost, before: size, ledger, by: author.id)
            let named = lost.events.sequences.filter { $0 < size }.suffix(Self.namedSequences)
            let list = named.map { "\($0)" }.joined(separator: ",")
            let subject = lost.isOfRecords ? lost.mark : ledger.subject(of: lost.mark)
            segment.append(
                .erase, action: RemovalRecord.erasureAction, subject: subject.description,
                details: Array(#"{"reason":"\#(erasure.reason)","sequences":[\#(list)]}"#.utf8),
                by: author, payload: ControlPayload.erase(erasure).append)
        }
        func repeated(
            _ change: DirectoryCommand.Change, _ action: String, _ subject: String,
            _ details: [UInt8]
        ) {
            var command = DirectoryCommand(
                request: Identifier(high: 0, low: segment.last?.index.next.value ?? 0),
                author: author.id, change: change)
            if case .directory = change { command.endsLostAccess = true }
            let header = segment.append(
                .directory, action: action, subject: subject, details: details, by: author,
                payload: command.append)
            _ = ledger.salvage(command, at: header)
        }
        if let decline = erasures.decline {
            repeated(.look(at: []), ErasureDecline.action, "", decline.details)
        }
        for one in changes { repeated(one.change, one.action, one.subject, Self.details) }
        for (change, action, subject) in stops.map(\.recorded) {
            repeated(.directory(change), action, subject, Self.details)
        }
    }

    /// Makes the erasures pending in the new cluster, whose first leader removes the bytes. The
    /// restored events end before `size`.
    func erase(
        in ledger: inout Ledger, before size: Sequence, at seal: EntryHeader, by author: TokenID
    ) {
        for lost in erasures.standing {
            var events = lost.events
            events.sequences.removeAll { $0 >= size }
            ledger.salvage(erasure(lost, before: size, ledger, by: author), of: events, at: seal)
        }
    }

    private func erasure(
        _ lost: LostErasures.Erasure, before size: Sequence, _ ledger: Ledger, by author: TokenID
    ) -> Erasure {
        var erasure = Erasure(
            request: ErasureBatch.request, author: author, closedMark: lost.mark, uniqueID: [],
            reason: "a restore repeated the erasure of \(RFC3339.text(lost.erasedAt))")
        if lost.isOfRecords { erasure.records = lost.events.sequences.filter { $0 < size } }
        if ledger.rules.version >= .v5 { erasure.owner = lost.owner }
        return erasure
    }
}
