import Bytes
import ExportFormat
import JSON
package import PeerWire
package import Records
import Transparency

/// An export that proves its period: what the cluster is asked before the first event is read.
package struct PeriodPlan: BufferedReader {
    let replay: ReplayPlan
    private let origin: ProofArchive.Origin
    /// The first events that were recorded in the period and behind it, once they are known.
    private var begin: Sequence?
    private var end: Sequence?
    private var ends: RunEnds = .init()
    private var horizon: ExpiryHorizon?
    /// Whether the time that the client gave for `awaited` is spent.
    private var hasWaited = false
    /// A complete export's search for removal records, once its range is known.
    private var removals: (run: RunProof, search: RemovalSearch)?
    /// A removal or erasure record that it needs, and that the last checkpoint did not have.
    private var unsignedRecord: Sequence?

    /// Whether the client has asked to wait for a signature.
    private let mayWait: Bool
    /// An export without an end, while it is unknown whether its checkpoint has all its events.
    private var unchecked: (plan: ReplayPlan, search: UnsignedSearch)?
    /// The last event before the export began, once it has waited for that to be signed.
    private var newest: Sequence?

    init(_ replay: ReplayPlan, _ origin: ProofArchive.Origin, mayWait: Bool) {
        self.mayWait = mayWait
        self.replay = replay
        self.origin = origin
    }

    private var isComplete: Bool { replay.slice.form == .signedEvidence }

    package var heldBytes: Int {
        (removals?.search.heldBytes ?? 0) + (unchecked?.plan.form.heldBytes ?? 0)
    }

    package var firstQuestion: Query.Subject? { .slice(replay.slice) }
    package var firstFetch: FetchItem? { .tree(question) }

    package mutating func advance(
        _ input: ReadInput, _ context: ReaderContext, _ state: GatewayState
    ) throws(Refusal) -> [ExchangeAction] {
        if case .slice(let slice) = input, let (plan, search) = unchecked {
            return [check(plan, search, slice, context, state)]
        }
        var ready: ReplayPlan?
        do throws(Refusal) {
            switch input {
            case .slice(let slice): ready = try take(slice)
            case .fetched(let found?, _, _) where found.outcome == .found:
                ready = try take(found.bytes)
            case .fetched(let found?, _, _) where found.isExpired:
                return [
                    .refuse(
                        Refusal(.notReady, "Events of this period have just expired. Try again."))
                ]
            case .fetched(let found, let item, let isSigning):
                let response = ClusterResponse.response(
                    found, to: item, requestID: context.requestID, state)
                // A new log, or one that has just got its key, is about to sign its first checkpoint.
                return [
                    found?.outcome == .absent && isSigning
                        ? wait(otherwise: response) : .respond(response)
                ]
            default: break
            }
        } catch  where error.status == .notReady {
            return [wait(otherwise: state.refuse(error, on: .native, requestID: context.requestID))]
        }
        if let ready { return [start(ready)] }
        return [nextRead.map { .ask(.linearizable, .slice($0)) } ?? .fetch(.tree(question))]
    }

    /// An export without an end stops at the checkpoint, which may be older than its newest events.
    private mutating func start(_ plan: ReplayPlan) -> ExchangeAction {
        guard until == nil, let signed = plan.slice.until, newest.map({ $0 >= signed }) ?? true
        else { return .carryOut(.readLog(plan)) }
        let search = UnsignedSearch(plan.slice.filter, from: signed, until: newest?.advanced(by: 1))
        unchecked = (plan, search)
        return .ask(.linearizable, .slice(search.nextRead))
    }

    /// Waits once for unsigned events. If they stay unsigned, the response says that it lacks them.
    private mutating func check(
        _ plan: ReplayPlan, _ search: UnsignedSearch, _ slice: Slice, _ context: ReaderContext,
        _ state: GatewayState
    ) -> ExchangeAction {
        var (plan, search): (ReplayPlan, UnsignedSearch) = (plan, search)
        unchecked = nil
        switch search.take(slice) {
        case .unfinished:
            unchecked = (plan, search)
            return .ask(.linearizable, .slice(search.nextRead))
        case .nothing: return .carryOut(.readLog(plan))
        case .found(let last) where mayWait && newest == nil:
            (newest, removals) = (last, nil)
            return .awaitSignature(
                of: last, then: .readLog(self),
                otherwise: state.refuse(
                    Refusal(.notReady), on: .native, requestID: context.requestID))
        case .found:
            plan.form.lacksUnsigned = true
            return .carryOut(.readLog(plan))
        }
    }

    /// Waits for a checkpoint, once, if the client prefers that.
    private func wait(otherwise response: Response) -> ExchangeAction {
        var resumed = self
        resumed.hasWaited = true
        return hasWaited
            ? .respond(response)
            : .awaitSignature(of: awaited, then: .readLog(resumed), otherwise: response)
    }

    /// To be read next; nil when `question` is next.
    package var nextRead: SliceRequest? {
        if let removals { return removals.search.nextRead }
        guard case .run = question else { return nil }
        return ends.nextRead(from: from, until: until)
    }

    /// To be asked next.
    package var question: TreeItem {
        if let path = removals?.search.nextPath { return path }
        let filter = replay.slice.filter
        if let since = filter.recordedSince, begin == nil { return .moment(since) }
        if let until = filter.recordedUntil, end == nil { return .moment(until) }
        let count = until.map { UInt32(clamping: $0.value - min(from, $0).value) }
        return .run(from: from, count: count ?? .max)
    }

    /// The event that has to be signed, when `take` has refused with `not-ready`.
    package var awaited: Sequence { unsignedRecord ?? until?.advanced(by: -1) ?? from }

    /// The event in front of the period shows where that begins.
    private var from: Sequence {
        let first = begin.map { $0 > .zero ? $0.advanced(by: -1) : $0 } ?? .zero
        return max(replay.slice.from, first)
    }

    /// Behind the event behind the period; nil for all that is signed.
    private var until: Sequence? {
        guard let end else { return replay.slice.until }
        let last = end.advanced(by: 1)
        return replay.slice.until.map { min($0, last) } ?? last
    }

    /// Takes what was answered to `question`. Returns what to read, once all is known.
    package mutating func take(_ answer: [UInt8]) throws(Refusal) -> ReplayPlan? {
        if removals != nil {
            try removals?.search.take(path: answer)
            return completeReplay
        }
        guard case .run = question else {
            guard answer.count == 8 else { throw Refusal(.applicationCrash) }
            let sequence = Sequence(answer.span.littleEndian(at: 0))
            if replay.slice.filter.recordedSince != nil, begin == nil {
                begin = sequence
            } else {
                end = sequence
            }
            return nil
        }
        if let until, until <= from {
            throw Refusal.judging([
                ParameterFault("until", .notAllowed, "the period has to end after it begins")
            ])
        }
        guard let proof = RunProof(String(decoding: answer, as: UTF8.self)) else {
            throw Refusal(.applicationCrash)
        }
        let signed = Sequence(proof.first + proof.count)
        guard proof.count > 0, until.map({ $0 <= signed }) ?? true else {
            throw Refusal(
                .notReady,
                "The end of this period is not signed yet, which takes up to a minute. Ask again.")
        }
        guard isComplete else { return replay(of: proof, removals: nil) }
        guard let treeSize = NoteBody(endOf: answer)?.size else { throw Refusal(.applicationCrash) }
        let last: Sequence = max(min(signed, end ?? signed), Sequence(proof.first))
        let first: Sequence = min(max(Sequence(proof.first), begin ?? .zero), last)
        removals = (proof, RemovalSearch(period: first..<last, treeSize: treeSize))
        return completeReplay
    }

    /// Takes the response to `nextRead`. Returns what to read, once all is known.
    package mutating func take(_ slice: Slice) throws(Refusal) -> ReplayPlan? {
        guard removals != nil else {
            try widen(by: slice)
            return nil
        }
        do { try removals?.search.take(slice) } catch {
            // If the export waits and goes on, it begins again with a newer checkpoint.
            removals = nil
            switch error {
            case .refused(let refusal): throw refusal
            case .unsigned(let record):
                unsignedRecord = record
                throw Refusal(
                    .notReady,
                    "The record of a removal in this period is not signed yet, which takes up to "
                        + "a minute. Try again.")
            }
        }
        return completeReplay
    }

    /// Moves the ends of a period out of pruned runs. Ends that were given as sequences stay exact.
    private mutating func widen(by slice: Slice) throws(Refusal) {
        var (first, last): (Sequence, Sequence?) = (from, until)
        horizon = ExpiryHorizon.later(horizon, slice.head.horizon)
        ends.take(slice, from: &first, until: &last)
        guard first >= replay.slice.from else {
            let detail: String = "a proof cannot begin among expired events: use from=\(first)"
            throw Refusal.judging([ParameterFault("from", .notAllowed, detail)])
        }
        // A pruned run at the start of the log has no event before it.
        let hasLeaf: Bool = !slice.places.isEmpty
        if first != from { begin = hasLeaf ? first.advanced(by: 1) : first }
        guard let last, last != until else { return }
        guard last <= replay.slice.until ?? last else {
            let detail: String = "a proof cannot end among expired events: use until=\(last)"
            throw Refusal.judging([ParameterFault("until", .notAllowed, detail)])
        }
        end = last.advanced(by: -1)
    }

    private var completeReplay: ReplayPlan? {
        guard let (run, search) = removals, search.nextRead == nil, search.nextPath == nil else {
            return nil
        }
        return replay(of: run, removals: search.proofs)
    }

    private func replay(of run: RunProof, removals: RemovalProofs?) -> ReplayPlan {
        var slice = replay.slice
        (slice.from, slice.until) = (Sequence(run.first), Sequence(run.first + run.count))
        var archive = ProofArchive(
            origin, ofAdministration: slice.filter.resources == .administration,
            proof: Array(run.text.utf8), run: run.first..<(run.first + run.count),
            removals: removals)
        archive.mentionsExpiry = slice.from < horizon?.before ?? .zero
        var form = StreamForm(archive)
        form.query = replay.form.query
        form.omitsNames = replay.form.omitsNames || isComplete
        return ReplayPlan(
            access: replay.access, slice: slice, newest: nil, form: form, follow: false,
            stale: false, after: nil)
    }
}
