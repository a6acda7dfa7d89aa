import Bytes
import ClientCommands
import CommandLine
import Crypto
import Gateway
import JSON
import Records

/// Adds hosts as learners and records their invitations, through this host's gateway.
struct InvitationIssuer {
    private let client: HostClient
    private let cluster: Identifier
    private let gateway: String
    private let pin: [UInt8]
    private let nodePort: UInt16
    private let key: [UInt8]
    private var highestNode: UInt32

    /// `gateway` and `pin` are as in `InvitationLine`, and `key` is `JoinArchive.invitationKey`.
    init(
        _ client: HostClient, cluster: Identifier, gateway: String, pin: [UInt8], nodePort: UInt16,
        key: [UInt8]
    ) throws {
        (self.client, self.cluster, self.gateway) = (client, cluster, gateway)
        (self.pin, self.nodePort, self.key) = (pin, nodePort, key)
        // A removed host may still run, and would take the place of a new one with its number.
        highestNode = try client.members().map(\.id.value).reduce(client.highestRemovedNode(), max)
    }

    static func member(_ name: String, in members: [HostClient.Member]) -> HostClient.Member? {
        members.first { SetupHosts.isSameHost($0.host.lowercased(), name) }
    }

    /// nil if the host has joined already. `reason` goes into the administrative event.
    mutating func invite(_ guest: String, reason: String? = nil) throws -> InvitationLine? {
        let present = Self.member(guest, in: try client.members())
        if let present, present.hasDisk || present.isVoter { return nil }
        if present == nil {
            highestNode &+= 1
            let address = SetupHosts.endpoint(guest, port: nodePort)
            try client.post("members", node: NodeID(highestNode), ["address": address])
        }
        let node = present?.id ?? NodeID(highestNode)
        let secret = RandomBytes.make(count: InvitationLine.secretBytes)
        let digest = SHA256().hash(secret)
        let proof = HostSecrets.proof(node: node, digest: digest, key: key)
        let fields: JSONObject = [
            "digest": Hex.encode(digest), "proof": Hex.encode(proof), "reason": reason,
        ]
        try client.post("invitations", node: node, fields)
        return InvitationLine(
            host: guest, node: node, cluster: cluster, secret: secret, pin: pin, gateway: gateway)
    }
}
