import Bytes
import ClientCommands
import CommandLine
import Crypto
import Gateway
import JSON
import Linux
import Records

/// The gateway that an invitation names, as the joining host sees it.
struct Inviter {
    /// Holds the key to which the first fetch binds the invitation, until the host has joined.
    static let keyPath: String = "\(HostFiles.directory)/join-key"
    /// A host whose clock differs by more does not join.
    private static let clockSeconds: Int64 = 30

    private let line: InvitationLine
    private let client: HostClient
    /// The key in place of the file `keyPath`.
    private let key: [UInt8]?

    init(_ line: InvitationLine, key: [UInt8]? = nil) throws {
        (self.line, self.key) = (line, key)
        client = try HostClient(address: line.gateway, pin: line.pin)
    }

    /// Checks release, clock and the way to the other nodes. Returns the port of this host's node.
    func check() throws -> UInt16 {
        let status = try JSONAnswer(parsing: post("join/status"))
        let version = status.text("version", status.document.root)
        guard version == Version.text else {
            throw CommandFailure(
                .refused,
                "this host has release \(Version.text), and \(line.gateway) runs \(version): install "
                    + "the same on both")
        }
        let members = HostClient.Member.list("members", in: status)
        guard let time = RFC3339.timestamp(status.text("time", status.document.root)),
            let own = members.first(where: { $0.id == line.node }),
            let port = HostNetwork.port(of: own.address)
        else { throw CommandFailure(.notReady, "the inviter does not list this host: try again") }
        let ahead = (Clock.wallMicroseconds() - time.microseconds) / 1_000_000
        guard abs(ahead) <= Self.clockSeconds else {
            throw CommandFailure(
                .refused,
                "this host's clock is \(abs(ahead)) s \(ahead > 0 ? "ahead of" : "behind") that of "
                    + "\(line.gateway): run `timedatectl set-ntp true` on both")
        }
        for member in members where member.isReachable && member.id != line.node {
            guard let reason = HostNetwork.connectionError(to: member.address) else { continue }
            throw CommandFailure(
                .notReady,
                "this host cannot reach \(member.address): \(reason). Check the name and the "
                    + "firewalls" + (key == nil ? ", and run this command again" : ""))
        }
        return port
    }

    /// Uses the invitation up for all other hosts.
    func fetch() throws -> JoinArchive {
        if key == nil, !SmallFile.exists(Self.keyPath) {
            try SmallFile.writeDurably(
                Self.keyPath, RandomBytes.make(count: InvitationLine.secretBytes))
        }
        return try JoinArchive(post("join"))
    }

    /// This host's node as the inviter sees it; nil if the inviter or the invitation is gone.
    func ownNode() -> HostClient.Member? {
        guard let status = try? JSONAnswer(parsing: post("join/status")) else { return nil }
        return HostClient.Member.list("members", in: status).first { $0.id == line.node }
    }

    private func post(_ path: String) throws -> [UInt8] {
        var fields: JSONObject = ["secret": Hex.encode(line.secret)]
        if let key {
            fields.add("key", Hex.encode(key))
        } else if SmallFile.exists(Self.keyPath) {
            let key = try SmallFile.read(Self.keyPath, limit: InvitationLine.secretBytes)
            fields.add("key", Hex.encode(key))
        }
        do throws(CommandFailure) { return try client.post(path, node: line.node, fields) } catch {
            guard error.code == .notReady else { throw error }
            throw CommandFailure(
                .notReady,
                "\(error). \(line.gateway) must lead to the inviting host, with no proxy in between"
                    + (key != nil
                        ? ""
                        : ". If its name is wrong, invite again with --host-name; if its HTTPS key has "
                            + "changed, just invite again"))
        }
    }
}
