import Bytes
import Crypto
package import Records
package import SegmentInspection
package import SegmentLog

// Invariants:
// - `segments` continue the backup's manifest without a gap, as far as the pieces are intact
// - a piece that is missing or changed is a `defect`, unless no piece lies beyond the missing one
// - no entry stays in memory: a segment's bytes are read and checked again when they are needed

/// The pieces in a backup's directory, seen as the segments that the nodes had after the backup.
package struct PieceChain {
    /// The first piece that cannot be used. The chain ends before it.
    package struct Defect: Equatable, Sendable {
        package let file: String
        /// nil if the piece is missing.
        package let cause: TailPiece.Defect?
    }

    package struct Segment {
        let header: SegmentHeader
        fileprivate var parts: [(piece: PieceName, range: Range<Int>)] = []

        package var file: SegmentFile { SegmentFile(unarchived: header.firstIndex) }

        /// The segment as a node would have it. Only the last one can lack its SEAL.
        package func bytes(on disk: some Disk) throws(DiskError) -> [UInt8] {
            var bytes = header.encoded
            for (piece, range) in parts {
                guard let stored = try disk.contents(of: "\(piece)", limit: TailPiece.byteLimit),
                    Digest(SHA256().hash(stored)) == piece.digest
                else {
                    throw DiskError(
                        operation: "read", file: "\(piece)", code: DiskError.inputOutput)
                }
                bytes += stored[range]
            }
            return bytes
        }
    }

    package private(set) var segments: [Segment] = []
    /// The number of intact pieces.
    package private(set) var count: Int = 0
    package private(set) var defect: Defect?
    /// The newest signed checkpoint, and the piece that has it. Its signature is not checked here.
    package private(set) var checkpoint: (file: String, signed: TailPiece.SignedCheckpoint)?
    /// The sequence after the backup's own events.
    package let firstSequence: Sequence
    /// The last entry of the backup and its intact pieces.
    private var last: EntryHeader?

    package var nextSequence: Sequence { last?.nextSequence ?? .zero }
    /// The log's time at its last entry.
    package var endedAt: Timestamp? { last?.timestamp }

    /// Reads all pieces of the chain. Without a manifest, none of them can be used.
    package init(on disk: some Disk) throws(DiskError) {
        let manifest = try Manifest.load(from: disk, SHA256())
        last = manifest?.segments.last?.seal
        firstSequence = manifest?.nextSequence ?? .zero
        let (names, isWhole) = PieceName.chain(among: try disk.list().compactMap { PieceName($0) })
        for name in names {
            guard let bytes = try disk.contents(of: "\(name)", limit: TailPiece.byteLimit) else {
                defect = Defect(file: "\(name)", cause: nil)
                return
            }
            do throws(TailPiece.Defect) {
                try append(TailPiece(bytes, named: name), in: manifest?.clusterID)
            } catch {
                defect = Defect(file: "\(name)", cause: error)
                return
            }
        }
        guard !isWhole else { return }
        defect = Defect(file: "the piece after entry \(last?.index ?? .zero)", cause: nil)
    }

    private mutating func append(_ piece: TailPiece, in cluster: Identifier?)
        throws(TailPiece.Defect)
    {
        guard piece.clusterID == cluster, piece.entries[0].follows(last) else { throw .malformed }
        var start = piece.bodyOffset
        var end = start
        for entry in piece.entries {
            if segments.isEmpty || last?.kind == .seal {
                segments.append(
                    Segment(header: SegmentHeader(clusterID: piece.clusterID, after: last)))
            }
            (last, end) = (entry, end + entry.byteCount)
            guard entry.kind == .seal || end == piece.bytes.count else { continue }
            segments[segments.count - 1].parts.append((piece.name, start..<end))
            start = end
        }
        count += 1
        if let signed = piece.checkpoint { checkpoint = ("\(piece.name)", signed) }
    }
}
