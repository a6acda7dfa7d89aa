import Consensus
import Ledger
package import PeerWire
import Records
import SegmentLog

// Invariants:
// - a reset comes from this node's owner or from a member, never from a gateway
// - a repeated reset makes one token, because it is proposed only when all earlier commands are applied
// - its entry is an ordinary `createToken`, which every release applies
//
// `daybook token reset` makes a secret, and sends its hash to the local node until that node has
// applied the token. A follower forwards the request. The record has `written_by` `token-reset`, and
// the `node` in its details. An interrupted command can leave a token whose secret nobody has.

extension Replica {
    /// Passes the owner's request to the leader. It may get lost, so the caller repeats it until it is done.
    package mutating func resetToken(_ reset: TokenReset, _ turn: inout Turn) -> TokenReset.Progress
    {
        if log.ledger.directory.token(reset.id)?.secretDigest == reset.secretDigest { return .done }
        guard let leader = log.consensus.leader else { return .noLeader }
        if leader == log.identity.nodeID {
            pendingReset = (reset, leader)
            return .pending
        }
        turn.send(to: .peer(leader)) { bytes in
            Frame.append(.tokenReset, to: &bytes) { reset.append(to: &$0) }
        }
        return .pending
    }

    mutating func receive(_ reset: TokenReset, from peer: NodeID, disk: Identifier) {
        guard log.memberRow(peer) != nil, log.isTrusted(peer, disk: disk) else { return }
        pendingReset = (reset, peer)
    }

    /// The limits on tokens do not apply: only an administrator could make room.
    mutating func proposeTokenReset(_ turn: inout Turn) {
        guard let (reset, node) = pendingReset, log.openCommand == nil else { return }
        pendingReset = nil
        guard log.serves, log.memberRows.contains(where: { $0.id == node }),
            log.ledger.directory.token(reset.id) == nil,
            log.ledger.directory.session(reset.id) == nil
        else { return }
        let row = TokenRow(
            id: reset.id, kind: .administrator, application: "",
            name: TokenRow.name(resetOn: node), permissions: ["*"],
            secretDigest: reset.secretDigest, createdAt: .absent)
        let details =
            #"{"id":"\#(row.id)","kind":"admin","application":"","name":"\#(row.name)","#
            + #""permissions":["*"],"reach":"all","node":\#(node)}"#
        var record: [UInt8] = []
        RecordEncoder.appendAdministration(
            action: "tokens/create", subject: "\(row.id)", details: Array(details.utf8),
            application: "", writtenBy: "token-reset", to: &record)
        let command = DirectoryCommand(
            request: Identifier(high: row.id.value, low: row.id.value), author: TokenID(0),
            change: .createToken(row))
        _ = log.propose(CommandRequest(id: 0, record: record, command: command), &turn)
    }
}
