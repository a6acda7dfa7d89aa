import Bytes
package import Records

/// The contents of a listed host's data directory.
package enum VolumeState: Equatable, Sendable {
    case empty
    /// Backups show that a cluster has existed, or cannot be read. Only release 0.7.0 fills in `newest`.
    case emptyWithBackups(newest: String)
    /// A join was interrupted before the node had a log.
    case joining
    /// A store of this cluster; `unknown` while a founding or a restore is under way.
    case store(Identifier)

    var newestBackup: String { if case .emptyWithBackups(let newest) = self { newest } else { "" } }

    /// Whether an invitation can be installed without replacing a log.
    package var isVacant: Bool { if case .store = self { false } else { true } }
}

/// A request or a response of `POST /v1/cluster/enrol`, before it is encrypted.
package struct EnrolmentMessage: Equatable, Sendable {
    private static let version: UInt8 = 1

    package var sender: String = ""
    package var addressee: String = ""
    /// A new random number in each request, which the response repeats.
    package var nonce: Identifier = .unknown
    /// The sender's `EnrolmentHost.process`.
    package var process: Identifier = .unknown
    /// A digest of the sender's list of hosts.
    package var list: Identifier = .unknown
    package var release: String = ""
    package var volume: VolumeState = .empty
    /// Whether the sender's cluster has yet to reach three voters.
    package var isFounding: Bool = false
    /// An `InvitationLine` for the addressee, or empty.
    package var invitation: String = ""
    /// The reason why the addressee gets no invitation, or empty.
    package var obstacle: String = ""
    /// Only responses to a host of the same release have this, because 0.7.0 refuses further bytes.
    package var report: CopyReport?

    package init() {}

    /// nil unless `bytes` would give exactly this input.
    package init?(parsing input: [UInt8]) {
        guard let message = try? Self.decode(input.span), message.bytes == input else { return nil }
        self = message
    }

    package var bytes: [UInt8] {
        let (kind, cluster): (UInt8, Identifier) =
            switch volume {
            case .empty: (0, .unknown)
            case .emptyWithBackups: (1, .unknown)
            case .joining: (2, .unknown)
            case .store(let cluster): (3, cluster)
            }
        var bytes = [Self.version, kind, isFounding ? 1 : 0]
        for number in [cluster, nonce, process, list] {
            bytes.append(littleEndian: number.high)
            bytes.append(littleEndian: number.low)
        }
        for text in [sender, addressee, release, invitation, obstacle, volume.newestBackup] {
            bytes.append(counted: text)
        }
        guard let report else { return bytes }
        bytes.append(counted: report.restoreFlags)
        bytes.append(littleEndian: UInt32(report.copies.count))
        for copy in report.copies {
            bytes.append(copy.kind.rawValue)
            for number in [copy.cluster.high, copy.cluster.low, copy.nextSequence] {
                bytes.append(littleEndian: number)
            }
            bytes.append(littleEndian: UInt64(bitPattern: copy.time.microseconds))
            bytes.append(counted: copy.place)
            bytes.append(counted: copy.problem)
        }
        return bytes
    }

    private static func decode(_ bytes: Span<UInt8>) throws(ByteDefect) -> Self {
        var (cursor, message) = (ByteCursor(0..<bytes.count), Self())
        let head = bytes.copy(try cursor.take(3))
        var numbers: [Identifier] = []
        while numbers.count < 4 {
            numbers.append(
                Identifier(high: try cursor.integer(bytes), low: try cursor.integer(bytes)))
        }
        (message.nonce, message.process, message.list) = (numbers[1], numbers[2], numbers[3])
        message.sender = try cursor.text(bytes)
        message.addressee = try cursor.text(bytes)
        message.release = try cursor.text(bytes)
        message.invitation = try cursor.text(bytes)
        message.obstacle = try cursor.text(bytes)
        let volumes: [VolumeState] = [
            .empty, .emptyWithBackups(newest: try cursor.text(bytes)), .joining, .store(numbers[0]),
        ]
        guard Int(head[1]) < volumes.count else { throw ByteDefect(offset: 1) }
        (message.volume, message.isFounding) = (volumes[Int(head[1])], head[2] == 1)
        if cursor.remaining > 0 { message.report = try decodeReport(bytes, &cursor) }
        return message
    }

    private static func decodeReport(_ bytes: Span<UInt8>, _ cursor: inout ByteCursor)
        throws(ByteDefect) -> CopyReport
    {
        let flags = try cursor.text(bytes)
        let count: UInt32 = try cursor.integer(bytes)
        var copies: [LogCopy] = []
        while copies.count < count {
            guard let kind = LogCopy.Kind(rawValue: try cursor.integer(bytes)) else {
                throw ByteDefect(offset: cursor.offset - 1)
            }
            let cluster = Identifier(
                high: try cursor.integer(bytes), low: try cursor.integer(bytes))
            let end: UInt64 = try cursor.integer(bytes)
            let time = Timestamp(microseconds: Int64(bitPattern: try cursor.integer(bytes)))
            var copy = LogCopy(kind, at: try cursor.text(bytes))
            (copy.cluster, copy.nextSequence, copy.time) = (cluster, end, time)
            copy.problem = try cursor.text(bytes)
            copies.append(copy)
        }
        return CopyReport(copies, restoreFlags: flags)
    }
}
