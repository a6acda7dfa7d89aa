import Bytes
import Crypto
import Records
import SegmentLog

/// An edit of one archived event on a stopped node, with checksums and manifest made right.
struct Forgery {
    enum Kind: CaseIterable {
        /// The salt, and so the leaf.
        case content
        /// The same, and the tree is made again from it.
        case contentAndTree
        /// The content digest, which no leaf covers.
        case metadata
        /// A stub with the true leaf. Only in compacted segments: others cannot change their length.
        case stub

        var alteration: Alteration.Kind {
            switch self {
            case .content, .contentAndTree: .content
            case .metadata: .metadata
            case .stub: .removed
            }
        }
    }

    private struct Target {
        let entry: EntryHeader
        let offset: Int
        let record: RecordView
        let sequence: Sequence
        let recordedAt: Timestamp
    }

    /// The polynomial of CRC-32C: bytes that differ by it have the same checksum.
    private static let polynomial: [UInt8] = [0xF1, 0x76, 0xEC, 0x05, 0x01]

    let kind: Kind
    let sequence: Sequence

    /// nil, and nothing is changed, if the segment has no audit event.
    init?(
        _ segment: SegmentDescriptor, of manifest: Manifest, on disk: SimulatedDisk,
        _ random: inout RandomSource
    ) throws {
        guard var bytes = disk.contents(of: segment.file) else { return nil }
        let header = try SegmentHeader(verifying: bytes.span)
        let targets: [Target] = try Self.targets(in: bytes, from: header.byteCount)
        guard !targets.isEmpty else { return nil }
        let target: Target = random.pick(targets)
        kind = random.pick(Kind.allCases.filter { $0 != .stub || segment.generation > 0 })
        sequence = target.sequence
        switch kind {
        case .content, .contentAndTree: Self.change(&bytes, at: target.record.salt.lowerBound)
        case .metadata: Self.change(&bytes, at: target.record.digest.lowerBound)
        case .stub: try Self.hide(target, in: &bytes)
        }
        if kind == .contentAndTree { disk.lose(FileName.treeHead) }
        var hasher = ChunkHasher()
        hasher.update(bytes.span, in: 0..<bytes.count)
        let forged = SegmentDescriptor(
            header: header, seal: segment.seal, byteCount: bytes.count,
            digest: hasher.finish().root(SHA256()), stateTable: segment.stateTable)
        var manifest: Manifest = manifest
        manifest.replace(with: [forged], through: .zero)
        disk.replace(segment.file, with: bytes)
        for copy in 0..<Manifest.copies {
            disk.replace(FileName.manifest(copy), with: manifest.encoded(SHA256()))
        }
    }

    private static func targets(in bytes: [UInt8], from start: Int) throws -> [Target] {
        var targets: [Target] = []
        var offset: Int = start
        while offset < bytes.count {
            let entry = try EntryHeader(decoding: bytes.span, at: offset)
            var records = StoredRecords(entry, at: offset)
            while let stored = try records.next(bytes.span) {
                guard case .record(let record) = stored, record.resource == .auditEvent else {
                    continue
                }
                targets.append(
                    Target(
                        entry: entry, offset: offset, record: record, sequence: records.sequence,
                        recordedAt: records.recordedAt))
            }
            offset += entry.byteCount
        }
        return targets
    }

    private static func change(_ bytes: inout [UInt8], at offset: Int) {
        for (index, byte) in polynomial.enumerated() { bytes[offset + index] ^= byte }
    }

    /// The offsets are those of an entry's header in docs/reference/record-format.md.
    private static func hide(_ target: Target, in bytes: inout [UInt8]) throws {
        var leaf = Leaf(hash: SHA256())
        let leafEntry: [UInt8] = leaf.entry(
            of: target.record, in: bytes.span, sequence: target.sequence,
            recordedAt: target.recordedAt)
        var entry = Array(bytes[target.offset..<target.record.range.lowerBound])
        RecordStub.erased(leafEntry: leafEntry, closedMark: .zero).append(to: &entry)
        let bodyEnd: Int = target.offset + target.entry.bodyRange.upperBound
        entry += bytes[target.record.range.upperBound..<bodyEnd]
        entry.put(littleEndian: UInt32(entry.count - EntryHeader.encodedSize), at: 48)
        entry += [UInt8](repeating: 0, count: -entry.count & 7)
        entry.put(littleEndian: UInt32(entry.count), at: 4)
        bytes.replaceSubrange(target.offset..<(target.offset + target.entry.byteCount), with: entry)
        var (offset, checksum): (Int, UInt32) = (target.offset, target.entry.previousChecksum)
        while offset < bytes.count {
            let end: Int = offset + Int(bytes.span.littleEndian(UInt32.self, at: offset + 4))
            bytes.put(littleEndian: checksum, at: offset + 36)
            let covered = Array(bytes[offset..<(offset + 52)] + bytes[(offset + 56)..<end])
            checksum = CRC32C.checksum(covered.span)
            bytes.put(littleEndian: checksum, at: offset + 52)
            offset = end
        }
    }
}
