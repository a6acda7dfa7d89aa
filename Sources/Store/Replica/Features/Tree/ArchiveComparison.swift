import Bytes
import Consensus
import PeerWire
import Records

// Invariants:
// - a node takes a majority's archive only if that majority has verified it against the same tree
// - unless its own events contradict the tree, it takes no archive with more stubs: a majority that
//   was forged alike must not destroy the last copy of an event
// - with as many stubs as a peer, it blames itself only while no majority has, or may yet report, its archive

/// Compares this node's archive with its peers'. That finds what no leaf shows: a stub in place of
/// an event, and edits of unsigned bytes.
struct ArchiveComparison {
    enum Verdict: Equatable {
        case agreed
        /// A peer's archive differs, and nothing says yet that this one is wrong.
        case disputed
        /// This node has to take the majority's archive.
        case outvoted
    }

    /// A peer that has sent no summary for so long does not count.
    static let expiryNanoseconds: UInt64 = 10_000_000_000

    /// The newest summary of each peer.
    private var peers: [(id: NodeID, summary: ArchiveSummary, heard: Instant)] = []
    /// When each peer last reported, with or without a summary.
    private var heard: [NodeID: Instant] = [:]
    /// Peers whose verified archive speaks against this one, until they agree again. `isTie`: only the
    /// lack of a majority does.
    private var objections: [(id: NodeID, alteration: Alteration, isTie: Bool)] = []

    var objection: Alteration? { objections.first?.alteration }

    mutating func note(_ summary: ArchiveSummary?, of id: NodeID, now: Instant) {
        heard[id] = now
        guard let summary else { return }
        peers.removeAll { $0.id == id }
        peers.append((id, summary, now))
    }

    mutating func keep(_ members: [NodeID], now: Instant) {
        peers.removeAll {
            !members.contains($0.id) || now.nanoseconds(since: $0.heard) > Self.expiryNanoseconds
        }
        heard = heard.filter { now.nanoseconds(since: $0.value) <= Self.expiryNanoseconds }
        objections.removeAll { !members.contains($0.id) }
    }

    func differs(from own: ArchiveSummary) -> Bool {
        peers.contains { $0.summary.isComparable(with: own) && $0.summary.digest != own.digest }
    }

    /// `isAltered`: events of this node contradict its tree. `sharesTree`: whether a peer's tree
    /// is known to be this node's over the whole archive.
    mutating func judge(
        _ own: ArchiveSummary, of node: NodeID, isAltered: Bool, voters: [NodeID],
        sharesTree: (NodeID) -> Bool
    ) -> Verdict {
        let comparable = peers.filter { $0.summary.isComparable(with: own) }
        let same: [NodeID] = comparable.filter { $0.summary.digest == own.digest }.map(\.id)
        objections.removeAll { same.contains($0.id) }
        let majority: Int = voters.count / 2 + 1
        let supporters: Int = (same + [node]).count(where: voters.contains)
        if supporters >= majority { objections.removeAll(where: \.isTie) }
        let undecided = voters.count { voter in
            heard[voter] != nil && !comparable.contains { $0.id == voter }
        }
        let isSupported: Bool = supporters + undecided >= majority
        let verified = comparable.filter {
            !same.contains($0.id) && $0.summary.verifiedStubCount != nil && sharesTree($0.id)
        }
        for (id, summary, _) in verified {
            let theirs: UInt64 = summary.verifiedStubCount ?? 0
            let votes: Int = verified.count { $0.summary == summary && voters.contains($0.id) }
            let losesNothing: Bool = own.verifiedStubCount.map { $0 >= theirs } ?? false
            if votes >= majority, isAltered || losesNothing { return .outvoted }
            guard let stubs = own.verifiedStubCount,
                stubs > theirs || !isSupported && stubs == theirs,
                !objections.contains(where: { $0.id == id })
            else { continue }
            objections.append(
                (
                    id,
                    Alteration(.archive, at: .zero, found: own.digest, expected: summary.digest),
                    stubs == theirs
                ))
        }
        return same.count == comparable.count ? .agreed : .disputed
    }
}
