import BugZoo
package import Bytes
import Consensus
import Ledger
package import PeerWire
import Records
import SegmentLog

// Processes submits (batches of events from gateways), one event at a time. Events left over at the
// end of a loop iteration wait for the next, so that heartbeats and responses are not delayed. A
// submit is answered once every entry that its decisions depend on is committed and applied.
//
// Invariants:
// - events are validated in the order in which their submits came: nothing overtakes `openSubmits`
// - only the first of `openSubmits` can be partly validated

/// A batch from a gateway that still has events to validate.
struct OpenSubmit {
    let client: ClientID
    let batch: UInt64
    /// The id of the oldest batch for which the gateway still awaits a response.
    let oldest: UInt64
    /// Byte offset of the next event in the payload.
    var offset: Int
    var isBegun = false
    var proposed = false
    var decisions: [PendingSubmit.Decision] = []
    /// A copy of the frame's payload, made only if the submit must wait for another loop iteration.
    var payload: [UInt8] = []
}

/// A validated batch whose response waits until the entries that it depends on are committed and
/// applied.
struct PendingSubmit {
    enum Decision {
        /// The event was appended. Here and in `duplicate`, `current` becomes
        /// `Receipt.currentRevision`.
        case appended(IndexedRevision, current: Revision?)
        case duplicate(IndexedRevision, current: Revision?)
        /// A duplicate whose receipt was read early, because the original record may expire soon.
        case repeated(Receipt)
        case conflict(Revision)
        case tokenRefused
        case erased
        /// The event belongs to another writer.
        case foreign
        /// A stored record needed to validate this event, or an earlier post with the same
        /// unique_id, cannot be read now. The client must retry.
        case unread
    }

    let client: ClientID
    let batch: UInt64
    /// The last log entry that the decisions depend on.
    let await: LogIndex
    /// The pending check that this node still led after the submit arrived; nil once confirmed, or
    /// if committing the appended events proves it.
    var ticket: ReadTicket?
    let proposed: Bool
    let decisions: [Decision]
}

extension Replica {
    /// Whether validation may read more in this loop iteration. Half of the read budget is reserved
    /// for applying and responding, which would otherwise starve.
    private var mayReadToJudge: Bool {
        log.bytesReadInTurn < (log.settings.readBytesPerTurn + 1) / 2
    }

    /// Handles a batch of events from a gateway. The response may be sent in a later event loop
    /// iteration. Throws without responding if the frame is malformed; the caller then disconnects.
    package mutating func submit(
        _ payload: Range<Int>, in bytes: Span<UInt8>, from client: ClientID, _ turn: inout Turn
    ) throws(ByteDefect) {
        let (id, oldest) = try Submit.head(payload, bytes)
        log.placement.gateways.heard(client, now: turn.now)
        let items = Submit.items(payload)
        // Decode all events before acting on any, so that a malformed frame changes nothing.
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

    /// Continues validating the submits left over from earlier loop iterations.
    mutating func judgeOpenSubmits(_ turn: inout Turn) {
        // Refuse the waiting batches if this node has stopped serving, as in a leadership transfer.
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

    /// Validates the remaining events of `submit`, whose payload ends at `end` in `bytes`. Returns
    /// false if this loop iteration's budget runs out first.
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

    /// Whether this node can accept `submit` now. If not, sends the refusal.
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

    /// Queues a validated submit until its response may be sent.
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
        // Run the leadership check only after `submits.append`: in a single-node cluster it
        // completes immediately, and must find the submit in the queue.
        if ticket != nil { log.carryOut(&turn) }
    }

    /// Refuses all submits that are not fully validated, because this node no longer accepts
    /// events.
    mutating func refuseOpenSubmits(_ turn: inout Turn) {
        for submit in openSubmits {
            note(submit.client, submit.batch)
            refuse(batch: submit.batch, submit.proposed ? .unknown : .none, submit.client, &turn)
        }
        openSubmits.removeAll()
    }

    // MARK: Answering

    /// Sends receipts for the submits whose entries and dependencies are committed and applied.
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
            // An entry that the response needs is being repaired.
            if archive.isRepairOverdue(now: turn.now) {
                refuse(batch: submit.batch, .unknown, submit.client, &turn)
            } else {
                waiting.append(submit)
            }
        }
        submits = waiting
        if log.bytesReadInTurn >= log.settings.readBytesPerTurn { turn.wantsTurn = true }
    }

    /// Sends the submit's receipts. Returns false if a needed entry cannot be read.
    private mutating func answer(_ submit: PendingSubmit, _ turn: inout Turn) -> Bool {
        guard let receipts = log.receipts(submit.decisions, &turn) else { return false }
        turn.send(to: .client(submit.client)) { bytes in
            Frame.append(.receipts, to: &bytes) { payload in
                Receipts.begin(
                    batch: submit.batch, outcome: .decided, leader: log.consensus.id, in: &payload)
                for receipt in receipts { Receipts.append(receipt, to: &payload) }
            }
        }
        return true
    }

    /// Remembers that the batch was refused, if its client is still connected.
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
