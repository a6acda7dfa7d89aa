package import Bytes
package import Records

/// What one node asks another's files for.
package enum FetchItem: Equatable, Sendable {
    /// The manifest as it is on the peer's disk.
    case manifest
    /// The state table of an archived segment, by its SEAL.
    case stateTable(LogIndex)
    /// The digests of all chunks of an archived segment's file.
    case chunkDigests(SegmentName)
    /// One chunk of it.
    case chunk(SegmentName, number: UInt32)
    /// The chunk as a zstd frame, or uncompressed if that has the same length. Only gateways ask
    /// for it.
    case frame(SegmentName, number: UInt32)
    /// An entry of this checksum at this place in the log.
    case entry(LogIndex, checksum: UInt32)
    /// The entry at this place in the log, whichever that is.
    case entryAt(LogIndex)
    /// Bytes of the manifest from an offset on: a `FilePart`.
    case manifestPart(from: UInt64)
    /// The same of a state table, by its SEAL.
    case stateTablePart(LogIndex, from: UInt64)
    case tree(TreeItem)
    /// Committed entries that follow this one: `FetchedEntries`. The outcome is `absent` if a
    /// compaction has rewritten them. Only gateways ask for it.
    case entries(after: LogIndex)

    /// Who speaks less does not know it.
    package var spoken: PeerVersion {
        switch self {
        case .entries, .frame: .v11
        default: .v10
        }
    }

    /// Whether the answer ends with a signed checkpoint.
    package var endsWithNote: Bool {
        switch self {
        case .tree(.checkpoint), .tree(.inclusion), .tree(.run): true
        default: false
        }
    }

    /// The question for a part of it; nil where the whole always fits into a frame.
    package func part(from offset: UInt64) -> FetchItem? {
        switch self {
        case .manifest: .manifestPart(from: offset)
        case .stateTable(let seal): .stateTablePart(seal, from: offset)
        case .chunkDigests, .chunk, .frame, .entry, .entryAt, .manifestPart, .stateTablePart, .tree,
            .entries:
            nil
        }
    }
}

/// Names a file of the archive; whether it is the right one, its digest says.
package struct SegmentName: Equatable, Sendable {
    package let firstIndex: LogIndex
    package let generation: UInt32

    package init(firstIndex: LogIndex, generation: UInt32) {
        self.firstIndex = firstIndex
        self.generation = generation
    }
}

/// A question for a piece of a peer's files.
package struct Fetch: Equatable, Sendable {
    package let id: UInt64
    package let item: FetchItem

    package init(id: UInt64, item: FetchItem) {
        self.id = id
        self.item = item
    }

    package init(_ payload: Range<Int>, _ bytes: Span<UInt8>) throws(ByteDefect) {
        var cursor = ByteCursor(payload)
        id = try cursor.integer(bytes)
        let kind = try cursor.integer(bytes, as: UInt8.self)
        let index = LogIndex(try cursor.integer(bytes))
        let first = try cursor.integer(bytes, as: UInt32.self)
        let second = try cursor.integer(bytes, as: UInt32.self)
        let name = SegmentName(firstIndex: index, generation: first)
        let offset = UInt64(second) << 32 | UInt64(first)
        switch kind {
        case 1: item = .manifest
        case 2: item = .stateTable(index)
        case 3: item = .chunkDigests(name)
        case 4: item = .chunk(name, number: second)
        case 5: item = .entry(index, checksum: first)
        case 6: item = .entryAt(index)
        case 7: item = .manifestPart(from: offset)
        case 8: item = .stateTablePart(index, from: offset)
        case 50 where index.value < LogIndex.limit: item = .entries(after: index)
        case 51: item = .frame(name, number: second)
        default:
            guard let asked = TreeItem(kind: kind, index.value, first, second) else {
                throw ByteDefect(offset: payload.lowerBound + 8)
            }
            item = .tree(asked)
        }
        try cursor.finish()
    }

    package func append(to payload: inout [UInt8]) {
        payload.append(littleEndian: id)
        let (kind, index, first, second): (UInt8, LogIndex, UInt32, UInt32) =
            switch item {
            case .manifest: (1, .zero, 0, 0)
            case .stateTable(let seal): (2, seal, 0, 0)
            case .chunkDigests(let name): (3, name.firstIndex, name.generation, 0)
            case .chunk(let name, let number): (4, name.firstIndex, name.generation, number)
            case .entry(let index, let checksum): (5, index, checksum, 0)
            case .entryAt(let index): (6, index, 0, 0)
            case .manifestPart(let offset): (7, .zero, Self.low(offset), Self.high(offset))
            case .stateTablePart(let seal, let offset):
                (8, seal, Self.low(offset), Self.high(offset))
            case .tree(let item): item.encoded
            case .entries(let index): (50, index, 0, 0)
            case .frame(let name, let number): (51, name.firstIndex, name.generation, number)
            }
        payload.append(kind)
        payload.append(littleEndian: index.value)
        payload.append(littleEndian: first)
        payload.append(littleEndian: second)
    }

    private static func low(_ offset: UInt64) -> UInt32 { UInt32(truncatingIfNeeded: offset) }
    private static func high(_ offset: UInt64) -> UInt32 { UInt32(offset >> 32) }
}

/// The answer to a `Fetch`. Whoever asked verifies the bytes.
package struct Fetched: Equatable, Sendable {
    package enum Outcome: UInt8, Sendable {
        case found = 1
        /// The peer never had it, or has something else in its place.
        case absent = 2
        /// The peer had it, and cannot read it any more, or cannot tell.
        case damaged = 3
    }

    /// Of an answer; what is longer fits into no frame.
    package static let longestBytes = Frame.payloadBytes - 9

    package let id: UInt64
    package let outcome: Outcome
    /// What was asked for; about an entry the peer's `LogStanding` in front of it.
    package let bytes: [UInt8]

    package init(id: UInt64, outcome: Outcome, bytes: [UInt8] = []) {
        self.id = id
        self.outcome = outcome
        self.bytes = bytes
    }

    package init(_ payload: Range<Int>, _ bytes: Span<UInt8>) throws(ByteDefect) {
        var cursor = ByteCursor(payload)
        id = try cursor.integer(bytes)
        guard let outcome = Outcome(rawValue: try cursor.integer(bytes)) else {
            throw ByteDefect(offset: payload.lowerBound + 8)
        }
        self.outcome = outcome
        self.bytes = bytes.copy(try cursor.take(cursor.remaining))
    }

    package func append(to payload: inout [UInt8]) {
        payload.append(littleEndian: id)
        payload.append(outcome.rawValue)
        payload.append(contentsOf: bytes)
    }
}

/// What a node says of its log with an answer about an entry.
package struct LogStanding: Equatable, Sendable {
    package static let encodedSize = 25

    /// Promised durably.
    package let term: Term
    /// The node leads that term.
    package let leads: Bool
    /// The end of its log.
    package let last: LogPosition

    package init(term: Term, leads: Bool, last: LogPosition) {
        self.term = term
        self.leads = leads
        self.last = last
    }
}

extension Fetched {
    /// About an entry: its bytes, or nil when the log does not have it.
    package init(id: UInt64, standing: LogStanding, entry: [UInt8]?) {
        var bytes: [UInt8] = []
        bytes.append(littleEndian: standing.term.value)
        bytes.append(standing.leads ? 1 : 0)
        bytes.append(littleEndian: standing.last.term.value)
        bytes.append(littleEndian: standing.last.index.value)
        if let entry { bytes.append(contentsOf: entry) }
        self.init(id: id, outcome: entry == nil ? .absent : .found, bytes: bytes)
    }

    /// Of an answer about an entry; nil if the peer could not tell.
    package var standing: LogStanding? {
        guard outcome != .damaged, bytes.count >= LogStanding.encodedSize else { return nil }
        return LogStanding(
            term: Term(bytes.span.littleEndian(at: 0)), leads: bytes[8] == 1,
            last: LogPosition(
                term: Term(bytes.span.littleEndian(at: 9)),
                index: LogIndex(bytes.span.littleEndian(at: 17))))
    }

    /// The entry that was found.
    package var entry: [UInt8] { Array(bytes.dropFirst(LogStanding.encodedSize)) }
}
