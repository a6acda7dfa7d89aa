import Consensus
import Ledger
package import PeerWire
package import Records
import SegmentLog

// Monitors a node's connections. Round trips tune timeouts and date the node's state; bytes of
// unfinished frames show that the leader is alive.
//
// Invariants:
// - a probe is never a sign of life: a leader whose disk hangs still replies to it
// - state is dated by when a probe was sent, never by when its reply was read

/// When the next probes are due. They go out in turns that heartbeats cause anyway.
struct ProbeSchedule {
    /// Between probes to peers that neither lead nor follow this node.
    static let idleNanoseconds: UInt64 = 1_000_000_000

    let nonce: UInt64
    /// The time of the next probes between a leader and its followers.
    var deadline: Instant = .zero
    /// The time of the next probes to all peers.
    var idleDeadline: Instant = .zero
    /// The leader when the last ones were sent.
    var leader: NodeID?
}

extension Replica {
    /// The period after the leader's last append in which file chunks count as heartbeats. A node
    /// serves files also when it no longer leads.
    static let fetchGraceNanoseconds: UInt64 = 5_000_000_000

    /// Bytes of a frame have come from the peer, and more are missing. Heartbeats wait behind them.
    package mutating func arriving(_ kind: FrameKind, from peer: NodeID, _ turn: inout Turn) {
        peerWatch.note(peer, now: turn.now)
        if kind == .fetched { archive.fetcher.receiving(from: peer, now: turn.now) }
        guard peer == log.consensus.leader, let heardLeaderAt else { return }
        switch kind {
        case .appendRequest: self.heardLeaderAt = turn.now
        case .fetched where turn.now.nanoseconds(since: heardLeaderAt) < Self.fetchGraceNanoseconds:
            break
        default: return
        }
        log.consensus.leaderIsSending(now: turn.now, into: &log.core)
        log.carryOut(&turn)
    }

    mutating func sendProbes(_ turn: inout Turn) {
        let leader: NodeID? = log.consensus.leader
        guard turn.now >= probes.deadline || leader != probes.leader else { return }
        // A little less than a heartbeat, so that the turn of the next one is never too early.
        probes.deadline = turn.now.advanced(
            byNanoseconds: log.settings.consensus.heartbeatNanoseconds / 4 * 3)
        probes.leader = leader
        let isForAll: Bool = log.consensus.role == .leader || turn.now >= probes.idleDeadline
        if isForAll {
            probes.idleDeadline = turn.now.advanced(byNanoseconds: ProbeSchedule.idleNanoseconds)
        }
        let request = Probe(nonce: probes.nonce, sentAt: turn.now, body: .request)
        for peer in log.peers where (isForAll || peer == leader) && log.speakers.hasMet(peer) {
            send(request, to: peer, &turn)
        }
    }

    mutating func receive(
        _ probe: Probe, from peer: NodeID, disk: Identifier, _ turn: inout Turn
    ) {
        switch probe.body {
        case .request:
            let commit: Probe.Commit? = log.consensus.commitConfirmedAt(now: turn.now).map { time in
                Probe.Commit(
                    index: log.consensus.commitIndex,
                    ageNanoseconds: turn.now.nanoseconds(since: time))
            }
            let body: Probe.Body = .reply(term: log.consensus.term, commit: commit)
            send(Probe(nonce: probe.nonce, sentAt: probe.sentAt, body: body), to: peer, &turn)
        case .reply(let term, let commit):
            guard probe.nonce == probes.nonce, probe.sentAt <= turn.now,
                log.isTrusted(peer, disk: disk)
            else { return }
            log.consensus.noteReply(from: peer, term: term, sentAt: probe.sentAt, now: turn.now)
            guard let commit, commit.ageNanoseconds <= probe.sentAt.nanoseconds else { return }
            freshness.heard(
                commit: commit.index,
                at: Instant(nanoseconds: probe.sentAt.nanoseconds - commit.ageNanoseconds))
        }
    }

    /// Dates a leader's own state.
    mutating func noteOwnCommit(now: Instant) {
        guard let time = log.consensus.commitConfirmedAt(now: now) else { return }
        freshness.heard(commit: log.consensus.commitIndex, at: time)
    }

    private func send(_ probe: Probe, to peer: NodeID, _ turn: inout Turn) {
        turn.send(to: .peer(peer)) { bytes in
            Frame.append(.probe, to: &bytes) { probe.append(to: &$0) }
        }
    }
}
