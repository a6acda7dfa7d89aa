package import Bytes
import Crypto
import PeerWire
package import Records
import SegmentLog

/// Which restore a founder's disk came from.
///
/// All founders of a cluster must begin with the same log, or the majority replaces the log of the
/// others. The mark is the low half of the disk's incarnation, which peers exchange in the handshake
/// before any entry: 40 bits of a constant, and 24 of the restored log's digest.
package struct RestoreMark: Equatable, Sendable {
    private static let tag: UInt64 = 0xD8_52_53_54_B7
    private static let digestBits: UInt64 = 24

    private let value: UInt64

    /// `digest` is that of the restored log's last segment.
    package init(log digest: Digest) {
        var bytes: [UInt8] = []
        digest.append(to: &bytes)
        value = bytes.prefix(3).reduce(Self.tag) { $0 << 8 | UInt64($1) }
    }

    /// nil for a disk that was founded empty, or has joined.
    init?(of incarnation: Identifier) {
        guard incarnation.low >> Self.digestBits == Self.tag else { return nil }
        value = incarnation.low
    }

    /// A new incarnation with this mark.
    package func makeIncarnation() -> Identifier {
        Identifier(high: RandomBytes.makeSeed(), low: value)
    }
}

extension NodeServer {
    /// Refuses a peer that was restored unless this node has the same restore, or has joined. A founder
    /// that was not restored at all also stops: it would take events into a log without history.
    func restoreObjection(to peer: Handshake) -> HandshakeRefusal? {
        guard let node = peer.node, let theirs = RestoreMark(of: peer.incarnation),
            !identity.isJoining
        else { return nil }
        guard let own = RestoreMark(of: identity.incarnation) else {
            let reason: String =
                "node \(node) was restored from a backup, and node \(identity.nodeID) was not"
            fatalFailure = NodeFailure(
                "\(reason). Stop all nodes that were not restored, move their directories away, "
                    + "and restore them from the same backup with the same release and options. "
                    + "Events that they have accepted are only in those directories")
            return HandshakeRefusal(.other, reason)
        }
        guard own != theirs else { return nil }
        return HandshakeRefusal(
            .other,
            "nodes \(min(node, identity.nodeID)) and \(max(node, identity.nodeID)) were restored from "
                + "different backups, or with different options: restore all from the same one")
    }
}
