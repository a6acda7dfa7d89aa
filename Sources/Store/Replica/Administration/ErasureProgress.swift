import Bytes
import Ledger
import PeerWire
import Records
import RevisionTables
import SegmentLog

// Invariants:
// - each unique_id is validated like a single erasure, and gets the same ERASE entry and record
// - the entries of one step are the log's open command: no other command comes between them
// - the author is authorized again for each step
// - a unique_id is reported as erased only when the applied state says so

/// How far a leader is with an `ErasureBatch`. It proposes as many erasures as a turn has time
/// for, and the next ones when those are applied.
struct ErasureProgress {
    /// Look-ups in the index for one unique_id.
    private static let lookupsPerID: Int = 3

    private let request: CommandRequest
    private let batch: ErasureBatch
    /// Whether the author may erase the events of all applications.
    private var reachesAll: Bool = false
    /// Offsets in the batch that are still to do; the next one last.
    private var remaining: [Int]
    /// Why a unique_id was not erased, by its offset.
    private var refusals: [Int: ErasureResults.Outcome] = [:]
    /// The coverage check of the next unique_id.
    private var coverage: CoverageCheck = .init()
    /// The newest entry that was proposed for the batch.
    private(set) var lastEntry: LogIndex?

    init(_ batch: ErasureBatch, of request: CommandRequest, _ ledger: Ledger) {
        self.request = request
        self.batch = batch
        remaining = batch.uniqueIDs.indices.reversed()
        reachesAll = Self.reachesAll(request, ledger)
        // In the order of the log, neighbours share the read of their entry.
        let sequences: [Sequence] = batch.uniqueIDs.map { id in
            let key: RevisionKey = ledger.index.key(id.span, 0..<id.count)
            return (try? ledger.index.newest(of: key, withOverlay: true))?.sequence ?? .zero
        }
        remaining.sort { (sequences[$0], $0) > (sequences[$1], $1) }
    }

    private static func reachesAll(_ request: CommandRequest, _ ledger: Ledger) -> Bool {
        ledger.directory.reaches(
            request.command.author, "erase", as: request.application, eventOf: nil)
    }

    var isProposed: Bool { remaining.isEmpty }

    /// Proposes the next erasures. False if an event cannot be read now: its sender asks again.
    mutating func proposeNext(_ log: inout ReplicatedLog, _ turn: inout Turn) -> Bool {
        turn.wantsTurn = true
        authorize(log.ledger, at: turn.wall)
        if let end = batch.checkedEnd {
            closeMarks(checkedTo: end, &log, &turn)
            return true
        }
        var proposed: Set<[UInt8]> = []
        var isReadable: Bool = true
        while let offset = remaining.last {
            isReadable = propose(offset, &proposed, &log, &turn)
            guard isReadable, turn.failure == nil, !coverage.takeUnfinished() else { break }
            remaining.removeLast()
            coverage = CoverageCheck()
            log.lookupCount += Self.lookupsPerID
            guard log.hasLookups, log.bytesReadInTurn < log.settings.readBytesPerTurn,
                log.catalogue.activeSegmentByteCount < log.settings.segmentBytes
            else { break }
        }
        if !proposed.isEmpty, let lastEntry {
            let open = ErasureBatch(uniqueIDs: Array(proposed), reason: batch.reason)
            log.openCommand = (lastEntry, .eraseBatch(open), nil)
        }
        return isReadable
    }

    /// Proposes all marks in one step, so that no event comes between the check and an erasure.
    private mutating func closeMarks(
        checkedTo end: Sequence, _ log: inout ReplicatedLog, _ turn: inout Turn
    ) {
        let isChecked = log.catalogue.nextSequence == end
        let held = Set(log.ledger.retention.holds.map(\.mark))
        var proposed: Set<Digest> = []
        for offset in remaining {
            let mark = Digest(batch.uniqueIDs[offset])
            if !reachesAll || RecordErasure.isMark(mark) {
                refusals[offset] = .refused
            } else if held.contains(mark) {
                refusals[offset] = .held
            } else if !log.ledger.retention.isClosed(mark) {
                guard isChecked else {
                    refusals[offset] = .unknownID
                    continue
                }
                guard proposed.insert(mark).inserted else { continue }
                lastEntry = log.proposeClosing(mark, reason: batch.reason, request, &turn)
            }
        }
        remaining = []
        if let lastEntry { log.openCommand = (lastEntry, .eraseBatch(batch), nil) }
    }

    /// Refuses the rest if a command since the last step took the author's permission away.
    private mutating func authorize(_ ledger: Ledger, at time: Timestamp) {
        reachesAll = Self.reachesAll(request, ledger)
        do throws(DirectoryObjection) {
            try ledger.directory.judge(
                request.command.change, author: request.command.author,
                application: request.application, at: time)
        } catch {
            for offset in remaining { refusals[offset] = .refused }
            remaining = []
        }
    }

    private mutating func propose(
        _ offset: Int, _ proposed: inout Set<[UInt8]>, _ log: inout ReplicatedLog,
        _ turn: inout Turn
    ) -> Bool {
        let id: [UInt8] = batch.uniqueIDs[offset]
        guard !proposed.contains(id) else { return true }
        let single = CommandRequest(
            id: request.id, record: request.record,
            command: DirectoryCommand(
                request: ErasureBatch.request, author: request.command.author,
                change: .erase(uniqueID: id, reason: batch.reason)))
        let refusal: CommandReply.Outcome? = log.refusal(
            ofErasing: id, single, checksOwner: !reachesAll, &coverage, &turn)
        // The index is opened anew, and then this unique_id is validated again.
        guard turn.failure == nil, !coverage.isUnfinished else { return true }
        guard let refusal else {
            lastEntry = log.propose(single, &turn)
            proposed.insert(id)
            return true
        }
        switch refusal {
        case .done: break
        case .none: return false
        case .held: refusals[offset] = .held
        case .heldForCase(let name): refusals[offset] = .heldForCase(name: name)
        case .unknownID: refusals[offset] = .unknownID
        default: refusals[offset] = .refused
        }
        return true
    }

    /// The results, once everything is proposed and applied.
    func results(_ ledger: Ledger) -> ErasureResults {
        let outcomes: [ErasureResults.Outcome] = batch.uniqueIDs.indices.map { offset in
            if let refusal = refusals[offset] { return refusal }
            if batch.checkedEnd != nil { return .erased(events: 0, newest: nil) }
            guard let erased = ledger.erased(batch.uniqueIDs[offset]) else {
                preconditionFailure("an erasure is missing at entry \(ledger.applied)")
            }
            return .erased(
                events: UInt64(erased.sequences.count),
                newest: reachesAll ? erased.sequences.last : nil)
        }
        return ErasureResults(index: ledger.applied, outcomes: outcomes)
    }
}
