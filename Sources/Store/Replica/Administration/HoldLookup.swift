import Ledger
import PeerWire
import Records
import RevisionTables

// Invariants:
// - an event counts as held by the same checks that refuse its erasure
// - the answer is the same for an event beyond the reader's reach as for one that does not exist

/// Finds out which of some events are under a legal hold, over several turns.
struct HoldLookup {
    /// Events that one turn looks up. The next turn continues after them.
    private static let turnLimit: Int = 64

    private let reader: ObjectReach
    private var remaining: ArraySlice<[UInt8]>
    private var coverage: CoverageCheck = .init()
    private var result: HeldEvents = .init()

    init(_ uniqueIDs: [[UInt8]], for reader: ObjectReach) {
        self.reader = reader
        remaining = uniqueIDs[...]
    }

    /// Returns nil while it needs another turn.
    mutating func advance(_ log: inout ReplicatedLog, _ turn: inout Turn) -> HeldEvents? {
        for id in remaining.prefix(Self.turnLimit) {
            guard check(id, &log, &turn) else { break }
            remaining.removeFirst()
            coverage = CoverageCheck()
            guard turn.failure == nil, log.bytesReadInTurn < log.settings.readBytesPerTurn else {
                break
            }
        }
        if remaining.isEmpty { return result }
        turn.wantsTurn = true
        return nil
    }

    /// Returns false if revisions of the event are left to read.
    private mutating func check(_ id: [UInt8], _ log: inout ReplicatedLog, _ turn: inout Turn)
        -> Bool
    {
        guard (try? log.covers(id, reader, &turn)) == true else {
            result.unchecked.append(id)
            return true
        }
        if log.ledger.isClosed(id) { return true }
        let key = log.ledger.index.key(id.span, 0..<id.count)
        var found = CoverageCheck.Result.undecided
        do throws(IndexDamage) {
            found = try coverage.advance(key, &log, &turn)
        } catch {
            turn.failure = .index(error.reason)
        }
        if coverage.takeUnfinished() { return false }
        if case .covered(let name) = found {
            let isShown = reader.covers(
                .hold(application: log.ledger.retention.cases[name]?.scope.owner))
            result.held.append(HeldEvents.Row(uniqueID: id, caseName: isShown ? name : []))
        } else if log.ledger.retention.hold(of: id) != nil {
            result.held.append(HeldEvents.Row(uniqueID: id))
        } else if found == .undecided {
            result.unchecked.append(id)
        }
        return true
    }
}
