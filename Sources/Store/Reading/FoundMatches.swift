import Bytes
import PeerWire
import Records

/// Matches as a thread finds them.
struct FoundMatches: Sendable {
    enum Kind: Sendable {
        case event
        /// The row of an erased event.
        case erased
        /// An export counts these, and has no row for them.
        case leftOutCompacted, leftOutErased, leftOutExpired
        /// The row of consecutive expired events.
        case expired
    }

    struct Match: Sendable {
        let place: EventPlace
        /// The index key of an audit event's unique_id, where it matters which revision is the
        /// newest.
        let key: RevisionKey?
        /// The match's byte range in `rows`.
        let row: Range<Int>
        var kind: Kind
        /// Sequences from `place` on that it stands for. More than 1 only for expired events.
        var count: Int = 1

        var isLeftOut: Bool {
            kind == .leftOutCompacted || kind == .leftOutErased || kind == .leftOutExpired
        }

        var isExpired: Bool { kind == .expired || kind == .leftOutExpired }
        var sequences: Range<Sequence> { place.sequence..<place.sequence.advanced(by: count) }
    }

    var matches: [Match] = []
    var rows: [UInt8] = []
    /// The events whose rows still lack their leaf hashes, and the offsets for these in `rows`.
    private var leaves: LeafBatch = .init()
    private var hashOffsets: [Int] = []

    /// Appends an event's row, which is complete after `fillHashes`.
    mutating func appendRow(
        _ record: RecordView, in bytes: Span<UInt8>, _ sequence: Sequence, _ recordedAt: Timestamp,
        noteBytes: Int? = nil, fields: RowFields
    ) {
        let offset = EventRow.appendUnhashed(
            record, in: bytes, sequence: sequence, recordedAt: recordedAt, noteBytes: noteBytes,
            includesOutcome: true, fields: fields, to: &rows)
        guard let offset else { return }
        leaves.add(record, in: bytes, sequence: sequence, recordedAt: recordedAt)
        hashOffsets.append(offset)
    }

    mutating func fillHashes() {
        for (offset, leaf) in zip(hashOffsets, leaves.takeSubtrees()) {
            leaf.hash.putHex(at: offset, in: &rows)
        }
        hashOffsets = []
    }

    /// Rows that have reached 8 KiB will probably fill the slice. Growing in steps would copy them all.
    @inline(__always)
    mutating func expectRows(upTo byteLimit: Int) {
        guard rows.count >= 8_192, rows.capacity < byteLimit, byteLimit <= 2 << 20 else { return }
        rows.reserveCapacity(byteLimit + 8_192)
        matches.reserveCapacity(min(matches.count * (byteLimit / 6_144), 8_192))
    }
}
