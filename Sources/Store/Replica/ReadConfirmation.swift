import BugZoo
import Consensus
import Ledger
package import PeerWire
package import Reading
package import Records
import SegmentLog

// Decides which node may serve a read, and when: linearizably through ReadIndex (Raft dissertation
// section 6.4), or from local state. The `Reading` module performs the read.

extension Replica {
    /// Queues a gateway's query, or tells the gateway to ask another node.
    package mutating func query(_ query: Query, from client: ClientID, _ turn: inout Turn) {
        // A follower whose archive is too old redirects the read; the leader lets it wait instead.
        if !log.serves, query.needsNewerArchive(than: log.catalogue.archive, log.ledger) {
            return elsewhere(query.id, client, &turn)
        }
        switch query.consistency {
        case .linearizable:
            guard log.serves, reads.count < log.settings.waitingQueries,
                let ticket = log.requestRead(&turn)
            else {
                elsewhere(query.id, client, &turn)
                return
            }
            reads.add(query, from: client, ticket: ticket, index: log.consensus.commitIndex)
            log.carryOut(&turn)
            heed(&turn)
        case .after(let sequence):
            let isThere = log.ledger.nextSequence >= sequence
            guard isThere || PlantedBug.readIgnoresSequence.isPlanted else {
                elsewhere(query.id, client, &turn)
                return
            }
            reads.add(query, from: client)
        case .stale: reads.add(query, from: client)
        }
    }

    /// Registers a callback that gets each read's fingerprint before the read is planned, and nil
    /// after.
    package mutating func observeReads(_ observer: @escaping (ReadFingerprint?) -> Void) {
        reads.onPlanning = observer
    }

    /// Starts the queued reads whose consistency requirement is met, and resumes reads that waited
    /// for new events, until this event loop iteration's lookup budget is spent.
    mutating func answerQueries(_ turn: inout Turn) {
        let isDue = reads.isDue(
            applied: log.ledger.applied, next: log.ledger.nextSequence, now: turn.now)
        guard isDue else { return }
        log.beginLookups()
        let index = log.index
        let limit = index.blockCount + log.settings.lookupsPerTurn
        var context: ReadContext = readContext(now: turn.now)
        do throws(IndexDamage) {
            let isWhole = try reads.begin(
                &context, patienceNanoseconds: log.settings.pageWaitNanoseconds, into: &turn.reads
            ) { lookups in lookups + index.blockCount < limit }
            if !isWhole { turn.wantsTurn = true }
        } catch {
            turn.failure = .index(error.reason)
        }
        log.lookupCount += context.lookups
    }

    /// The state from which reads are planned. It must not outlive the loop iteration.
    package func readContext(now: Instant) -> ReadContext {
        let cache = log.cache
        var context = ReadContext(
            log.ledger, log.catalogue, log.index.tables, leader: log.consensus.leader,
            staleMilliseconds: staleMilliseconds(now: now), now: now, held: { cache[$0] })
        context.columnFiles = archive.columns.fileState(log)
        context.durableIndex = log.consensus.durablePosition.index
        return context
    }

    /// Redirects the reads that waited for `ticket`: leadership was lost before it was confirmed.
    mutating func failQueries(_ ticket: ReadTicket, _ turn: inout Turn) {
        for read in reads.fail(ticket) { elsewhere(read.id, read.client, &turn) }
    }

    /// Finishes a read from a reader thread: drops matches that have a newer revision or have been
    /// erased meanwhile, and sends the response.
    package mutating func settle(_ unsettled: UnsettledSlice, _ turn: inout Turn) {
        var slice = unsettled
        do {
            log.lookupCount += try slice.settle(log.ledger)
        } catch {
            turn.failure = .index(error.reason)
            return
        }
        turn.send(to: .client(slice.client)) { for piece in slice.frame { $0 += piece } }
    }

    private func elsewhere(_ id: UInt64, _ client: ClientID, _ turn: inout Turn) {
        var head = RowsHead(id: id, outcome: .elsewhere)
        head.leader = log.consensus.leader
        head.end = log.ledger.nextSequence
        turn.send(to: .client(client)) { bytes in
            Frame.append(.rows, to: &bytes) { head.append(to: &$0) }
        }
    }

    /// Milliseconds since this node last heard from the leader or, if it is the leader, from a
    /// majority.
    func heardMilliseconds(now: Instant) -> UInt32 {
        milliseconds(since: log.consensus.majorityHeardAt(now: now) ?? heardLeaderAt, now: now)
    }

    /// An upper bound on how far the applied state lags the committed log, in milliseconds. It
    /// applies to leaders too, which may have been deposed without knowing.
    func staleMilliseconds(now: Instant) -> UInt32 {
        milliseconds(since: freshness.time, now: now)
    }

    private func milliseconds(since time: Instant?, now: Instant) -> UInt32 {
        guard let time else { return .max }
        return UInt32(clamping: now.nanoseconds(since: time) / 1_000_000)
    }
}
