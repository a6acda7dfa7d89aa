import BugZoo
package import Bytes
import Consensus
import Ledger
package import PeerWire
import Records
import SegmentLog

// Submits from gateways, event after event. What one turn has no time for goes on in the next, so that
// heartbeats leave and answers are taken in between. What is decided is answered when all it rests on is
// committed and applied.
//
// Invariants:
// - events are judged in the order in which their submits came: nothing overtakes `openSubmits`
// - of those the first alone may have been begun

/// A submit whose events are not all judged.
struct OpenSubmit {
    let client: ClientID
    let batch: UInt64
    /// Submits of the client before this one were given up.
    let oldest: UInt64
    /// Of the next event in the payload.
    var offset: Int
    var isBegun = false
    var proposed = false
    var decisions: [PendingSubmit.Decision] = []
    /// Kept when it waits for another turn.
    var payload: [UInt8] = []
}

/// A submit that waits until all it rests on is committed and applied.
struct PendingSubmit {
    enum Decision {
        /// `current` is `Receipt.currentRevision`, here and in the next case.
        case appended(IndexedRevision, current: Revision?)
        case duplicate(IndexedRevision, current: Revision?)
        /// A duplicate whose record may expire before it is answered.
        case repeated(Receipt)
        case conflict(Revision)
        case tokenRefused
        case erased
        /// The event is somebody else's.
        case foreign
        /// A record that decides about the event cannot be read now, or an earlier event waits for one.
        case unread
    }

    let client: ClientID
    let batch: UInt64
    /// Everything that the decisions rest on is at or before this entry.
    let await: LogIndex
    /// Confirmation that this node still led after the submit came; nil when what it appended
    /// says so by being committed.
    var ticket: ReadTicket?
    let proposed: Bool
    let decisions: [Decision]
}

extension Replica {
    /// Whether this turn has bytes left to read for judging. Half of them are for applying and answering,
    /// which would never go on otherwise.
    private var mayReadToJudge: Bool {
        log.bytesReadInTurn < (log.settings.readBytesPerTurn + 1) / 2
    }

    /// A submit from a gateway. It is answered in this turn or a later one; nothing is answered
    /// when the frame is malformed, for then the driver closes the connection.
    package mutating func submit(
        _ payload: Range<Int>, in bytes: Span<UInt8>, from client: ClientID, _ turn: inout Turn
    ) throws(ByteDefect) {
        let (id, oldest) = try Submit.head(payload, bytes)
        log.placement.gateways.heard(client, now: turn.now)
        let items = Submit.items(payload)
        // Before any event is acted on, so that a malformed frame changes nothing.
        var offset = items.lowerBound
        while offset < items.upperBound {
            let (item, next) = try Submit.item(at: offset, end: items.upperBound, bytes)
            guard item.isWithinLimits(bytes) else { throw ByteDefect(offset: offset) }
            offset = next
        }
        var submit = OpenSubmit(
            client: client, batch: id, oldest: oldest, offset: items.lowerBound)
        if openSubmits.isEmpty {
            let isOver = judge(&submit, bytes, end: payload.upperBound, &turn)
            heed(&turn)
            if isOver { return }
        } else if openSubmits.reduce(0, { $0 + $1.payload.count }) > log.settings.uncommittedBytes {
            note(client, id)
            return refuse(batch: id, .overloaded, client, &turn)
        }
        submit.offset -= payload.lowerBound
        submit.payload = bytes.copy(payload)
        openSubmits.append(submit)
    }

    /// Goes on with the submits that earlier turns had no time for.
    mutating func judgeOpenSubmits(_ turn: inout Turn) {
        // While leadership is handed over none is taken.
        guard log.serves else { return refuseOpenSubmits(&turn) }
        while !openSubmits.isEmpty, turn.failure == nil {
            var submit = openSubmits.removeFirst()
            let payload = submit.payload
            let isOver = judge(&submit, payload.span, end: payload.count, &turn)
            guard isOver else {
                openSubmits.insert(submit, at: 0)
                turn.wantsTurn = true
                return
            }
        }
    }

    /// Judges the events that are left of `submit`, whose payload ends at `end` of `bytes`. False when
    /// this turn has no time for all of them.
    private mutating func judge(
        _ submit: inout OpenSubmit, _ bytes: Span<UInt8>, end: Int, _ turn: inout Turn
    ) -> Bool {
        if !submit.isBegun {
            guard admit(submit, &turn) else { return true }
            unjudged.begin(submit.client, submit.batch, oldest: submit.oldest)
            submit.isBegun = true
        }
        while submit.offset < end {
            guard log.hasLookups, mayReadToJudge else { return false }
            guard let (item, next) = try? Submit.item(at: submit.offset, end: end, bytes) else {
                preconditionFailure("a submit that was not read before")
            }
            if log.batch.bytes.count + item.record.range.count > Limits.batchBytes {
                log.closeBatch(&turn)
            }
            log.lookupCount += 1
            guard let decision = decide(item, of: submit, bytes, &turn) else { return true }
            if case .appended = decision { submit.proposed = true }
            submit.decisions.append(decision)
            submit.offset = next
        }
        holdAnswer(to: submit, &turn)
        return true
    }

    private mutating func decide(
        _ item: Submit.Item, of submit: OpenSubmit, _ bytes: Span<UInt8>, _ turn: inout Turn
    ) -> PendingSubmit.Decision? {
        if unjudged.holdsBack(item.record, in: bytes, of: submit.client) { return .unread }
        let decision = log.decide(item, bytes, &turn)
        if case .unread = decision {
            unjudged.note(item.record, in: bytes, of: submit.client, submit.batch)
        }
        return decision
    }

    /// Whether the events of `submit` may be judged at all; else it is refused.
    private mutating func admit(_ submit: OpenSubmit, _ turn: inout Turn) -> Bool {
        let (client, id) = (submit.client, submit.batch)
        guard log.serves, log.consensus.role == .leader,
            refusals.admit(client, id, oldest: submit.oldest)
        else {
            note(client, id)
            refuse(batch: id, .none, client, &turn)
            return false
        }
        guard !log.lacksRoom(now: turn.now), hasRoom else {
            note(client, id)
            refuse(batch: id, hasRoom ? .full : .overloaded, client, &turn)
            return false
        }
        return true
    }

    private var hasRoom: Bool {
        log.consensus.log.byteCount(
            after: log.consensus.commitIndex, through: log.catalogue.lastIndex)
            + log.batch.bytes.count < log.settings.uncommittedBytes
    }

    /// Has a submit whose events are judged wait until it may be answered.
    private mutating func holdAnswer(to submit: OpenSubmit, _ turn: inout Turn) {
        var ticket: ReadTicket?
        if !submit.proposed, !PlantedBug.duplicateBeforeCommit.isPlanted {
            ticket = log.requestRead(&turn)
            guard ticket != nil else {
                note(submit.client, submit.batch)
                refuse(batch: submit.batch, .none, submit.client, &turn)
                return
            }
        }
        let last = log.batch.isEmpty ? log.catalogue.lastIndex : log.catalogue.lastIndex.next
        let isEarly =
            submit.proposed
            ? PlantedBug.receiptBeforeCommit.isPlanted
            : PlantedBug.duplicateBeforeCommit.isPlanted
        submits.append(
            PendingSubmit(
                client: submit.client, batch: submit.batch, await: isEarly ? .zero : last,
                ticket: ticket, proposed: submit.proposed, decisions: submit.decisions))
        // Behind it: where one node is the majority, the read is confirmed at once.
        if ticket != nil { log.carryOut(&turn) }
    }

    /// Refuses what is not judged: this node takes no events any more.
    mutating func refuseOpenSubmits(_ turn: inout Turn) {
        for submit in openSubmits {
            note(submit.client, submit.batch)
            refuse(batch: submit.batch, submit.proposed ? .unknown : .none, submit.client, &turn)
        }
        openSubmits.removeAll()
    }

    // MARK: Answering

    /// Answers the submits whose events, and all that they rest on, are committed and applied.
    mutating func answerSubmits(_ turn: inout Turn) {
        var waiting: [PendingSubmit] = []
        for submit in submits {
            guard submit.await <= log.ledger.applied, submit.ticket == nil,
                log.bytesReadInTurn < log.settings.readBytesPerTurn
            else {
                waiting.append(submit)
                continue
            }
            if answer(submit, &turn) { continue }
            // An entry that it needs is being repaired.
            if archive.isRepairOverdue(now: turn.now) {
                refuse(batch: submit.batch, .unknown, submit.client, &turn)
            } else {
                waiting.append(submit)
            }
        }
        submits = waiting
        if log.bytesReadInTurn >= log.settings.readBytesPerTurn { turn.wantsTurn = true }
    }

    /// False when an entry that it needs cannot be read.
    private mutating func answer(_ submit: PendingSubmit, _ turn: inout Turn) -> Bool {
        var receipts: [Receipt] = []
        receipts.reserveCapacity(submit.decisions.count)
        for decision in submit.decisions {
            guard let receipt = log.receipt(decision, &turn) else { return false }
            receipts.append(receipt)
        }
        turn.send(to: .client(submit.client)) { bytes in
            Frame.append(.receipts, to: &bytes) { payload in
                Receipts.begin(
                    batch: submit.batch, outcome: .decided, leader: log.consensus.id, in: &payload)
                for receipt in receipts { Receipts.append(receipt, to: &payload) }
            }
        }
        return true
    }

    /// Remembers that a submit of the client was refused, as long as it is there.
    mutating func note(_ client: ClientID, _ batch: UInt64) {
        if isConnected(client) { refusals.note(client, batch) }
    }

    func refuse(batch: UInt64, _ result: Receipts.Outcome, _ client: ClientID, _ turn: inout Turn) {
        turn.send(to: .client(client)) { bytes in
            Frame.append(.receipts, to: &bytes) { payload in
                Receipts.begin(
                    batch: batch, outcome: result, leader: log.consensus.leader, in: &payload)
            }
        }
    }
}
