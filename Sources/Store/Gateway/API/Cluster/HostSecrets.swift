import Bytes
import Crypto
package import Records

/// A gateway's access to the files of its host that invitations need.
package struct HostSecrets: Sendable {
    /// Reads a secret that no route reveals without an invitation.
    let invitationKey: @Sendable () throws -> [UInt8]
    /// Reads the keys and settings for the host that joins as this node.
    let archive: @Sendable (NodeID) throws -> [UInt8]

    package init(
        invitationKey: @escaping @Sendable () throws -> [UInt8],
        archive: @escaping @Sendable (NodeID) throws -> [UInt8]
    ) {
        self.invitationKey = invitationKey
        self.archive = archive
    }

    /// Shows that the maker of an invitation can read the host's files. Without it, a stolen token
    /// would yield all keys.
    package static func proof(node: NodeID, digest: [UInt8], key: [UInt8]) -> [UInt8] {
        let message = Array("daybook invitation \(node)\n".utf8) + digest
        var proof: [UInt8] = []
        MessageCode(key: key).code(of: message.span, in: 0..<message.count).append(to: &proof)
        return proof
    }
}
