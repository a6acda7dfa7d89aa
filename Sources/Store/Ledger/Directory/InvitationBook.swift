package import Bytes
package import Records

// Invariants:
// - only a learner has an invitation, and one at most
// - a secret is bound to one key at most
// - a state table has no section for invitations while there are none, so older logs keep their digests

/// The invitations of hosts that have no vote yet.
package struct InvitationBook: Equatable, Sendable {
    /// In ascending order of their nodes.
    package private(set) var rows: [InvitationRow] = []

    package init() {}

    package func row(_ node: NodeID) -> InvitationRow? { rows.first { $0.node == node } }

    /// Throws unless the holder of this secret and key may fetch the cluster's keys now.
    package func validateFetch(
        of node: NodeID, secretDigest: Digest, keyDigest: Digest?, at now: Timestamp
    ) throws(DirectoryObjection) {
        guard let row = row(node), row.secretDigest == secretDigest else {
            throw .unknownInvitation
        }
        guard row.keyDigest == nil || row.keyDigest == keyDigest else { throw .invitationUsed }
        // The expiry comes last, so that a stolen line does not look merely expired.
        guard now < row.expiresAt else { throw .unknownInvitation }
    }

    mutating func apply(_ change: InvitationChange) {
        switch change {
        case .create(let new):
            // A repeated request must not free the secret for another key.
            guard row(new.node)?.secretDigest != new.secretDigest else { return }
            rows = (rows.filter { $0.node != new.node } + [new]).sorted { $0.node < $1.node }
        case .fetch(let node, _, let keyDigest):
            guard let index = rows.firstIndex(where: { $0.node == node }) else { return }
            rows[index].keyDigest = keyDigest
        case .end(let node): rows.removeAll { $0.node == node }
        }
    }

    mutating func moveBack(to now: Timestamp) {
        let end = now.advanced(byMicroseconds: InvitationRow.lifetimeMicroseconds)
        for offset in rows.indices { rows[offset].expiresAt = min(rows[offset].expiresAt, end) }
    }

    func appendSection(to bytes: inout [UInt8]) {
        guard !rows.isEmpty else { return }
        bytes.append(StateSection.invitations.rawValue)
        bytes.append(littleEndian: UInt32(rows.count))
        for row in rows { row.append(to: &bytes) }
    }

    mutating func readSection(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        guard cursor.remaining > 0, bytes[cursor.offset] == StateSection.invitations.rawValue else {
            return
        }
        let start = try cursor.take(1).lowerBound
        for _ in 0..<(try cursor.integer(bytes, as: UInt32.self)) {
            let row = try InvitationRow(&cursor, bytes)
            if let last = rows.last, last.node >= row.node { throw ByteDefect(offset: start) }
            rows.append(row)
        }
        guard !rows.isEmpty else { throw ByteDefect(offset: start) }
    }
}
