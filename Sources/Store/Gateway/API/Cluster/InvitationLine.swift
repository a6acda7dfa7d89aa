import Bytes
import Crypto
package import Records

/// The line that `daybook host invite` prints and `host join` reads: `daybook-invitation:HOST:BASE64`.
///
/// The encoded part has a version byte, the other properties in their order, and a checksum that also
/// covers HOST. The checksum only detects a bad copy.
package struct InvitationLine: Equatable, Sendable {
    /// No description quotes the line, which holds a secret.
    package enum Defect: String, Error, CustomStringConvertible {
        case otherText = "this is not an invitation: paste a line from `daybook host invite`"
        case damaged = "the invitation is incomplete or was changed: copy the whole line again"
        case newer = "the invitation is from a newer release: install that release on this host"

        package var description: String { rawValue }
    }

    package static let prefix: String = "daybook-invitation:"
    package static let secretBytes: Int = 32
    /// A longer line counts as damaged.
    private static let byteLimit: Int = 1_024
    private static let version: UInt8 = 1
    private static let checksumBytes: Int = 4

    /// The invited host's name or address.
    package let host: String
    package let node: NodeID
    package let cluster: Identifier
    package let secret: [UInt8]
    /// The SHA-256 of the gateway's HTTPS key.
    package let pin: [UInt8]
    /// The inviter's `HOST:PORT`.
    package let gateway: String

    package init(
        host: String, node: NodeID, cluster: Identifier, secret: [UInt8], pin: [UInt8],
        gateway: String
    ) {
        self.host = host
        self.node = node
        self.cluster = cluster
        self.secret = secret
        self.pin = pin
        self.gateway = gateway
    }

    package init(parsing line: [UInt8]) throws(Defect) {
        guard line.starts(with: Self.prefix.utf8) else { throw .otherText }
        let rest = line.dropFirst(Self.prefix.utf8.count)
        guard line.count <= Self.byteLimit, let colon = rest.lastIndex(of: UInt8(ascii: ":")),
            let bytes = Base64.decode(String(decoding: rest[(colon + 1)...], as: UTF8.self))
        else { throw .damaged }
        let host = String(decoding: rest[..<colon], as: UTF8.self)
        let payload = Array(bytes.dropLast(Self.checksumBytes))
        guard Self.text(host: host, payload: payload).utf8.elementsEqual(line) else {
            throw .damaged
        }
        if let version = payload.first, version > Self.version { throw .newer }
        guard let read = try? Self.decode(payload.span, host: host), read.node.value > 0,
            Self.isAddress(host), Self.isAddress(read.gateway)
        else { throw .damaged }
        self = read
    }

    package var text: String {
        var payload = [Self.version]
        payload.append(littleEndian: node.value)
        payload.append(littleEndian: cluster.high)
        payload.append(littleEndian: cluster.low)
        payload += secret + pin
        payload.append(counted: gateway)
        return Self.text(host: host, payload: payload)
    }

    /// The line with the right checksum for any payload.
    package static func text(host: String, payload: [UInt8]) -> String {
        let checksum = SHA256().hash(Array(host.utf8) + payload).prefix(checksumBytes)
        return "\(prefix)\(host):\(Base64.encode(payload + checksum, alphabet: .urlSafe))"
    }

    private static func decode(_ bytes: Span<UInt8>, host: String) throws(ByteDefect) -> Self {
        var cursor = ByteCursor(0..<bytes.count)
        guard try cursor.integer(bytes) as UInt8 == version else { throw ByteDefect(offset: 0) }
        let line = InvitationLine(
            host: host, node: NodeID(try cursor.integer(bytes) as UInt32),
            cluster: Identifier(high: try cursor.integer(bytes), low: try cursor.integer(bytes)),
            secret: bytes.copy(try cursor.take(secretBytes)),
            pin: bytes.copy(try cursor.take(SHA256.digestSize)), gateway: try cursor.text(bytes))
        try cursor.finish()
        return line
    }

    private static func isAddress(_ text: String) -> Bool {
        !text.isEmpty
            && text.utf8.allSatisfy("abcdefghijklmnopqrstuvwxyz0123456789-.:[]".utf8.contains)
    }
}
