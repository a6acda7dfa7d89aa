import CommandLine
import Crypto
import Linux
import Records
import StoreCommands

/// Making clusters and nodes: what `daybook init` does.
enum Founding {
    /// The only member of a store of `serve`.
    static let singleMember: Member = .single

    /// Makes a new cluster: its genesis entry and its administrator's token.
    static func makeCluster(_ members: [Member], now: Timestamp, isTokenOnHost: Bool = false) -> (
        genesis: Entry, token: String
    ) {
        let secret = RandomBytes.make(count: TokenText.secretByteCount)
        let id = TokenID(RandomBytes.makeSeed())
        let administrator = TokenRow(
            id: id, kind: .administrator, application: "", name: "founding administrator",
            permissions: ["*"], secretDigest: SHA256().hash(secret), createdAt: now)
        var genesis = Genesis(
            clusterID: .random(), members: members.sorted { $0.id < $1.id },
            administrator: administrator, timeZone: ZoneDatabase.machineZone ?? "UTC")
        genesis.isTokenOnHost = isTokenOnHost
        let text = TokenText(kind: .administrator, id: id, secret: secret).text
        return (genesis.entry(createdAt: now), text)
    }

    /// Makes a cluster's files. The token goes first: a genesis without it could never be used.
    /// `restore`: as in `GenesisFile`. Durable on return.
    static func writeCluster(
        _ members: [Member], genesis genesisPath: String, token tokenPath: String,
        restore: String? = nil, isTokenOnHost: Bool = false
    ) throws -> Entry {
        let (entry, token) = makeCluster(members, now: .now, isTokenOnHost: isTokenOnHost)
        try SmallFile.writeDurably(tokenPath, Array((token + "\n").utf8), mode: 0o600)
        try LogKeyFile.write(for: try Genesis(entry), beside: genesisPath)
        try GenesisFile(entry, restore: restore).write(to: genesisPath)
        return entry
    }

    /// Reads the genesis entry that `init cluster` wrote.
    static func readGenesis(_ path: String) throws -> (entry: Entry, genesis: Genesis) {
        let file = try GenesisFile(reading: path)
        return (file.entry, file.genesis)
    }

    /// Reads `1=host:port,2=host:port`.
    static func members(_ text: String) throws -> [Member] {
        var members: [Member] = []
        for part in text.split(separator: ",") {
            let sides = part.split(separator: "=", maxSplits: 1)
            guard sides.count == 2, let number = UInt32(sides[0]) else {
                throw UsageError(
                    "\"\(part)\" is not a valid member: expected ID=HOST:PORT, such as 1=db1:7401")
            }
            guard number > 0 else {
                throw UsageError("\"\(part)\" is not a valid member: node IDs start at 1, not 0")
            }
            guard !members.contains(where: { $0.id == NodeID(number) }) else {
                throw UsageError("node \(number) is listed twice: each member needs its own ID")
            }
            members.append(Member(id: NodeID(number), address: String(sides[1])))
        }
        guard !members.isEmpty, members.count <= Limits.members else {
            throw UsageError("a cluster must have 1 to \(Limits.members) members")
        }
        return members
    }

    /// Reads the members of a new cluster. Its genesis keeps their addresses, so each needs a port.
    static func founders(_ text: String) throws -> [Member] {
        let founders: [Member] = try members(text)
        for founder in founders {
            let parts: [Substring] = founder.address.split(
                separator: ":", omittingEmptySubsequences: false)
            guard parts.count >= 2, let port = UInt16(parts[parts.count - 1]), port > 0 else {
                throw UsageError(
                    "the address of node \(founder.id) must be HOST:PORT with a port from 1 to "
                        + "65535, not \"\(founder.address)\"")
            }
        }
        return founders
    }
}
