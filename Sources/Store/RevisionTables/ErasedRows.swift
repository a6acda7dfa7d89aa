import Bytes
package import Records
package import SegmentLog

/// The file that lists the erased events whose rows are still in tables. No stamp shows these, so it is
/// written before the manifest that finishes their erasure.
package enum ErasedRows {
    /// "DAYBKERS"
    private static let magic: UInt64 = 0x5352_454b_4259_4144

    /// `sequences` rise. Durable on return.
    package static func store(
        _ sequences: [Sequence], in file: String = FileName.erasedRows, on disk: some Disk
    ) throws(DiskError) {
        var bytes: [UInt8] = []
        bytes.append(littleEndian: magic)
        for sequence in sequences { bytes.append(littleEndian: sequence.value) }
        bytes.append(littleEndian: CRC32C.checksum(bytes.span))
        try disk.replace(file, with: bytes)
    }

    /// Empty without a file; nil if it is damaged.
    package static func load(from disk: some Disk) throws(DiskError) -> [Sequence]? {
        guard let bytes = try disk.contents(of: FileName.erasedRows) else { return [] }
        let end = bytes.count - 4
        guard end >= 8, end % 8 == 0, bytes.span.littleEndian(UInt64.self, at: 0) == magic,
            bytes.span.littleEndian(UInt32.self, at: end)
                == CRC32C.checksum(bytes.span.extracting(0..<end))
        else { return nil }
        return stride(from: 8, to: end, by: 8).map { Sequence(bytes.span.littleEndian(at: $0)) }
    }
}
