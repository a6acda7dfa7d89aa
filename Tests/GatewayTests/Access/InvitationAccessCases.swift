import Bytes
import Crypto
import Records

@testable import Gateway

/// Node 4 is invited. Node 5 has fetched, and its invitation has expired since. Node 3 was invited
/// before the peers' authority was replaced.
enum InvitationAccessCases {
    private static let secret: [UInt8] = .init(repeating: 1, count: 32)
    private static let other: [UInt8] = .init(repeating: 2, count: 32)

    static let all: [AccessCase] =
        [invite("with the host's files", key: secret), invite("without them", key: other)]
        + ["POST /v1/cluster/join", "POST /v1/cluster/join/status"].flatMap { route in
            [
                join(route, "with the secret", node: 4, secret),
                join(route, "with another secret", node: 4, other),
                join(route, "as another node", node: 3, secret),
                join(route, "after the hour, as the host that fetched", node: 5, secret),
            ]
        }

    static func prepare(_ gateway: inout TestGateway) {
        gateway.core.state.hostSecrets = HostSecrets(
            invitationKey: { secret }, archive: { _ in [] })
        gateway.isEncrypted = true
        let (digest, now) = (Digest(SHA256().hash(secret)), gateway.wall)
        for (node, end) in [(NodeID(4), now.advanced(byMicroseconds: 1)), (NodeID(5), now)] {
            let row = InvitationRow(node: node, secretDigest: stored(node), expiresAt: end)
            gateway.make(.invitation(.create(row)), at: now)
        }
        gateway.make(
            .invitation(.fetch(NodeID(5), secretDigest: stored(NodeID(5)), keyDigest: digest)),
            at: now)
        let void = InvitationRow(
            node: NodeID(3), secretDigest: stored(NodeID(3), key: other),
            expiresAt: now.advanced(byMicroseconds: 1))
        gateway.make(.invitation(.create(void)), at: now)
    }

    private static func stored(_ node: NodeID, key: [UInt8] = secret) -> Digest {
        Digest(
            SHA256().hash(HostSecrets.proof(node: node, digest: SHA256().hash(secret), key: key)))
    }

    private static func invite(_ meaning: String, key: [UInt8]) -> AccessCase {
        let proof = Hex.encode(HostSecrets.proof(node: NodeID(4), digest: other, key: key))
        return AccessCase(
            route: "POST /v1/cluster/invitations", meaning: meaning,
            body: #"{"node":4,"digest":"\#(Hex.encode(other))","proof":"\#(proof)"}"#)
    }

    private static func join(_ route: String, _ meaning: String, node: Int, _ shown: [UInt8])
        -> AccessCase
    {
        AccessCase(
            route: route, meaning: meaning,
            body:
                #"{"node":\#(node),"secret":"\#(Hex.encode(shown))","key":"\#(Hex.encode(secret))"}"#
        )
    }
}
