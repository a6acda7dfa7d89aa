import Bytes
import Records
import SegmentLog

// Invariants:
// - every byte of a file is covered by a checksum, or compared with a constant
// - blocks rise, do not overlap, and lie within the segment

/// The end of a column file: what it was made from, and where its sections are
/// (docs/reference/segment-format.md#column-files).
struct ColumnDirectory: Equatable, Sendable {
    /// "DAYBKCOL"
    private static let magic: UInt64 = 0x4c4f_434b_4259_4144
    private static let versions: [UInt32] = [2, EventOutcome.rulesVersion, FoldedText.version]
    /// The directory's length (4) and checksum (4), and the magic.
    private static let footerBytes: Int = 16

    let digest: Digest
    /// The `compactedThrough` of the manifest that the links were looked up with.
    private var compactedThrough: LogIndex = .zero
    /// The first sequences of the earlier segments that links lead into.
    private var linked: [Sequence] = []
    /// Stands for those of them that an expiry has changed.
    private var expiryStamp: UInt64 = 0
    var blocks: [BlockHeader] = []

    init(digest: Digest) { self.digest = digest }

    mutating func setLinkedSegments(_ places: Set<Int>, of manifest: Manifest) {
        compactedThrough = manifest.compactedThrough
        linked = places.sorted().map { manifest.segments[$0].firstSequence }
        expiryStamp = stamp(in: manifest)
    }

    /// False once a link may lead to an expired event. An earlier revision of that one could have
    /// survived, and would pass for the newest. An older manifest may have events that no link leads to.
    func hasValidLinks(in manifest: Manifest) -> Bool {
        compactedThrough <= manifest.compactedThrough && stamp(in: manifest) == expiryStamp
    }

    private func stamp(in manifest: Manifest) -> UInt64 {
        var stamp: UInt64 = 0
        for sequence in linked {
            guard let place = manifest.place(holding: sequence), manifest.segments[place].hasExpiry
            else { continue }
            stamp &+= manifest.segments[place].digest.start.0
        }
        return stamp
    }

    /// The directory and the footer.
    var encoded: [UInt8] {
        var bytes: [UInt8] = []
        for version in Self.versions { bytes.append(littleEndian: version) }
        digest.append(to: &bytes)
        bytes.append(littleEndian: compactedThrough.value)
        bytes.append(littleEndian: expiryStamp)
        bytes.append(littleEndian: UInt32(linked.count))
        for sequence in linked { bytes.append(littleEndian: sequence.value) }
        bytes.append(littleEndian: UInt32(blocks.count))
        for block in blocks { block.append(to: &bytes) }
        let checksum: UInt32 = CRC32C.checksum(bytes.span)
        bytes.append(littleEndian: UInt32(bytes.count))
        bytes.append(littleEndian: checksum)
        bytes.append(littleEndian: Self.magic)
        return bytes
    }

    /// The directory of the segment's file, and the file's size. nil if the file is missing, unreadable,
    /// damaged at its end, or outdated.
    static func load(
        _ segment: SegmentDescriptor, of manifest: Manifest, from disk: any Disk
    ) -> (directory: ColumnDirectory, byteCount: Int)? {
        let file: String = segment.columns
        guard let size = try? disk.byteCount(of: file), size >= footerBytes,
            let footer = try? disk.read(file, at: size - footerBytes, count: footerBytes),
            footer.count == footerBytes, footer.span.littleEndian(UInt64.self, at: 8) == magic
        else { return nil }
        let count = Int(footer.span.littleEndian(UInt32.self, at: 0))
        let start: Int = size - footerBytes - count
        guard count <= Section.byteLimit, start >= 0,
            let bytes = try? disk.read(file, at: start, count: count),
            CRC32C.checksum(bytes.span) == footer.span.littleEndian(UInt32.self, at: 4),
            let directory = try? ColumnDirectory(
                bytes.span, sequences: segment.firstSequence..<segment.nextSequence,
                sectionBytes: start),
            directory.digest == segment.digest, directory.hasValidLinks(in: manifest)
        else { return nil }
        return (directory, size)
    }

    private init(
        _ bytes: Span<UInt8>, sequences: Range<Sequence>, sectionBytes: Int
    ) throws(ByteDefect) {
        var cursor = ByteCursor(0..<bytes.count)
        for version in Self.versions {
            guard try cursor.integer(bytes, as: UInt32.self) == version else {
                throw ByteDefect(offset: cursor.offset)
            }
        }
        digest = try Digest(&cursor, bytes)
        compactedThrough = LogIndex(try cursor.integer(bytes))
        expiryStamp = try cursor.integer(bytes)
        for _ in 0..<(try cursor.integer(bytes, as: UInt32.self)) {
            linked.append(Sequence(try cursor.integer(bytes)))
        }
        var offset: Int = 0
        var next: Sequence = sequences.lowerBound
        for _ in 0..<(try cursor.integer(bytes, as: UInt32.self)) {
            let block = try BlockHeader(&cursor, bytes, offset: &offset)
            guard next <= block.sequences.lowerBound,
                block.sequences.upperBound <= sequences.upperBound
            else { throw ByteDefect(offset: cursor.offset) }
            next = block.sequences.upperBound
            blocks.append(block)
        }
        guard offset == sectionBytes else { throw ByteDefect(offset: cursor.offset) }
        try cursor.finish()
    }
}
