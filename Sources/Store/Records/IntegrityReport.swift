package import Bytes
import Crypto

/// One place where a node's files are not what they should be.
package struct Alteration: Equatable, Sendable {
    /// The kind of difference, which defines the two hashes. The numbers are stored and sent.
    package enum Kind: UInt8, Sendable {
        /// The signed bytes of an event. Leaf hashes.
        case content = 1
        /// A stub stands for an event that was never removed. SHA-256 of the stored bytes.
        case removed = 2
        /// Stored bytes that the leaf does not cover. SHA-256 of the stored bytes.
        case metadata = 3
        /// The segment that begins at this sequence, in no known event. File digests.
        case segment = 4
        /// The tree's files, but not the event. Leaf hashes.
        case tree = 5
        /// The segment that begins at this sequence fails its checksums. Zeros and its digest.
        case damaged = 6
        /// Some archived segment is not a peer's. Digests of both archives.
        case archive = 7
        /// No removal record has the stubs of the segment that begins at this sequence. Digests of
        /// a bitmap that differs: the segment's, and the newest record's or zeros.
        case unrecorded = 8

        package var slug: String { "\(self)" }
        /// Whether readers may have got other events than those of the log.
        package var isOfEvents: Bool { self != .damaged && self != .tree }
    }

    package let sequence: Sequence
    package let kind: Kind
    package let found: Digest
    package let expected: Digest

    package init(_ kind: Kind, at sequence: Sequence, found: Digest, expected: Digest) {
        self.sequence = sequence
        self.kind = kind
        self.found = found
        self.expected = expected
    }

    package init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        sequence = Sequence(try cursor.counter(bytes))
        guard let kind = Kind(rawValue: try cursor.integer(bytes)) else {
            throw ByteDefect(offset: cursor.offset - 1)
        }
        self.kind = kind
        found = try Digest(&cursor, bytes)
        expected = try Digest(&cursor, bytes)
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.append(littleEndian: sequence.value)
        bytes.append(kind.rawValue)
        found.append(to: &bytes)
        expected.append(to: &bytes)
    }

    /// A sentence without its full stop.
    package var message: String { Self.message(kind, at: sequence) }

    package static func message(_ kind: Kind, at sequence: Sequence) -> String {
        let edit = "; the checksums are valid, so this is an edit and no disk fault"
        return switch kind {
        case .content: "event \(sequence) was changed" + edit
        case .removed: "event \(sequence) was replaced by a stub without a removal" + edit
        case .metadata: "unsigned fields of event \(sequence) were changed" + edit
        case .segment: "the segment with the events from \(sequence) on was changed" + edit
        case .tree: "the tree's hash of event \(sequence) was changed, by an edit or a disk fault"
        case .archive: "its archived segments differ from a peer's" + edit
        case .unrecorded:
            "the segment with the events from \(sequence) on has stubs that no removal record "
                + "names" + edit
        case .damaged:
            "the segment with the events from \(sequence) on fails its checksums, "
                + "as after a disk fault"
        }
    }
}

/// Alterations in bounded memory.
package struct Alterations: Equatable, Sendable {
    /// Further ones are only counted.
    package static let limit = 64

    package private(set) var listed: [Alteration] = []
    package private(set) var count: UInt64 = 0

    package init() {}

    package init(_ alteration: Alteration) { append(alteration) }

    package var isEmpty: Bool { count == 0 }

    package mutating func append(_ alteration: Alteration) {
        if listed.count < Self.limit { listed.append(alteration) }
        count += 1
    }

    package mutating func append(contentsOf other: Alterations) {
        listed += other.listed.prefix(Self.limit - listed.count)
        count += other.count
    }

    /// Reads at least one.
    init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        count = try cursor.counter(bytes)
        guard count > 0 else { throw ByteDefect(offset: cursor.offset - 8) }
        for _ in 0..<min(count, UInt64(Self.limit)) {
            listed.append(try Alteration(&cursor, bytes))
        }
    }

    func append(to bytes: inout [UInt8]) {
        bytes.append(littleEndian: count)
        for alteration in listed { alteration.append(to: &bytes) }
    }
}

/// Alterations that a node found in its own files, on their way into the log as an administrative
/// event.
package struct IntegrityReport: Equatable, Sendable {
    /// The request id of its command, by which it is recorded once.
    package let id: Identifier
    package let node: NodeID
    package let isRepaired: Bool
    /// Never empty.
    package let alterations: Alterations

    /// Reports of one node with the same `occasion` are the same report.
    package init(node: NodeID, isRepaired: Bool, _ alterations: Alterations, occasion: [UInt8]) {
        precondition(!alterations.isEmpty, "a report of node \(node) without alterations")
        var bytes: [UInt8] = Array("integrity".utf8) + [isRepaired ? 1 : 0] + occasion
        bytes.append(littleEndian: node.value)
        let digest: [UInt8] = SHA256().hash(bytes)
        id = Identifier(digest.span, at: 0)
        self.node = node
        self.isRepaired = isRepaired
        self.alterations = alterations
    }

    package init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        id = Identifier(bytes, at: try cursor.take(Identifier.encodedSize).lowerBound)
        node = NodeID(try cursor.integer(bytes))
        isRepaired = try cursor.integer(bytes, as: UInt8.self) != 0
        alterations = try Alterations(&cursor, bytes)
    }

    package func append(to bytes: inout [UInt8]) {
        id.append(to: &bytes)
        bytes.append(littleEndian: node.value)
        bytes.append(isRepaired ? 1 : 0)
        alterations.append(to: &bytes)
    }

    package var first: Alteration { alterations.listed[0] }

    /// The stored record of its administrative event.
    package var record: [UInt8] {
        let rows: [String] = alterations.listed.map {
            "{\"sequence\":\($0.sequence),\"kind\":\"\($0.kind.slug)\","
                + "\"found\":\"\($0.found)\",\"expected\":\"\($0.expected)\"}"
        }
        let details: String =
            "{\"node\":\(node),\"count\":\(alterations.count),"
            + "\"differences\":[\(rows.joined(separator: ","))]}"
        var record: [UInt8] = []
        RecordEncoder.appendAdministration(
            action: isRepaired ? "nodes/repair" : "nodes/alarm", subject: "\(node)",
            details: Array(details.utf8), application: "", writtenBy: "scrubber", to: &record)
        return record
    }

    /// Its notification.
    package var notification: MailChange {
        let total: String = alterations.count > 1 ? " (\(alterations.count) differences)" : ""
        return .integrity(
            isRepaired: isRepaired, sequence: first.sequence,
            reason: "node \(node)\(total): \(first.message)")
    }
}
