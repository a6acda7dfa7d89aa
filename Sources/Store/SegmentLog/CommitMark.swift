import Bytes
package import Records

/// An entry that this node had on disk and knew to be committed.
///
/// Raft forgets the commit index at a restart, and relies on the majority's disks instead. The mark
/// lets a node notice when those have lost committed entries. It is written without a sync, so it
/// may be old, damaged or missing, and then protects fewer entries.
package struct CommitMark: Equatable, Sendable {
    /// Term, index, time and a checksum.
    package static let encodedSize: Int = 28

    package let position: LogPosition
    /// Tells entries of the same position apart. Unlike their checksum, it survives a compaction.
    private let timestamp: Timestamp

    package init(_ entry: EntryHeader) {
        position = entry.position
        timestamp = entry.timestamp
    }

    /// nil if the bytes are damaged.
    package init?(decoding bytes: Span<UInt8>) {
        guard bytes.count >= Self.encodedSize,
            bytes.littleEndian(UInt32.self, at: 24) == CRC32C.checksum(bytes.extracting(0..<24))
        else { return nil }
        position = LogPosition(
            term: Term(bytes.littleEndian(UInt64.self, at: 0)),
            index: LogIndex(bytes.littleEndian(UInt64.self, at: 8)))
        timestamp = Timestamp(microseconds: bytes.littleEndian(Int64.self, at: 16))
    }

    /// nil if the file is missing, damaged or unreadable.
    package static func load(from disk: some Disk) -> CommitMark? {
        let bytes = try? disk.contents(of: FileName.commitMark, limit: encodedSize)
        return bytes.flatMap { CommitMark(decoding: $0.span) }
    }

    package func store(on disk: some Disk) throws(DiskError) {
        var bytes: [UInt8] = []
        bytes.append(littleEndian: position.term.value)
        bytes.append(littleEndian: position.index.value)
        bytes.append(littleEndian: timestamp.microseconds)
        let checksum = CRC32C.checksum(bytes.span)
        bytes.append(littleEndian: checksum)
        if try disk.byteCount(of: FileName.commitMark) == nil {
            try disk.createUnsynced(FileName.commitMark)
        }
        try disk.writeUnsynced([bytes], to: FileName.commitMark, at: 0)
    }

    /// Allows the marked entry to be replaced. Durable on return.
    package static func remove(from disk: some Disk) throws(DiskError) {
        if try disk.byteCount(of: FileName.commitMark) != nil {
            try disk.remove(FileName.commitMark)
        }
    }
}
