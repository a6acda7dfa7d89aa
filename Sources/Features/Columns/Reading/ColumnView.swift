package import Bytes
package import Records
package import RevisionTables
package import SegmentLog

/// A snapshot of the applied log, which the node's loop passes to a reader thread.
package struct ColumnView: Sendable {
    let archive: Manifest
    /// The index tables, which cover the whole archive.
    let tables: IndexTables
    /// The segments after the archive. Empty for a read that uses only files.
    let tail: [SegmentEntrySource]
    let files: ColumnFileState

    /// Fails if the tables do not cover the archive.
    package init?(
        archive: Manifest, tables: IndexTables, tail: [SegmentEntrySource], files: ColumnFileState
    ) {
        guard tables.nextSequence == archive.nextSequence else { return nil }
        self.archive = archive
        self.tables = tables
        self.tail = tail
        self.files = files
    }

    var nextSequence: Sequence { tail.last?.sequences.upperBound ?? archive.nextSequence }
}

/// The state of the node's column files.
package struct ColumnFileState: Equatable, Sendable {
    /// A counter that increases with each column file written.
    package let version: UInt64
    /// The number of archived segments without a column file.
    package let missingCount: Int
    /// Whether a unique_id's revision numbers may start over; see `ColumnRecipe`.
    let mayRevisionsRestart: Bool

    package init(version: UInt64, missingCount: Int, mayRevisionsRestart: Bool) {
        self.version = version
        self.missingCount = missingCount
        self.mayRevisionsRestart = mayRevisionsRestart
    }
}

/// The segments whose files a reader found missing, damaged or outdated.
package struct UnusableColumnFiles: Equatable, Sendable {
    /// The `ColumnFileState.version` that the reader saw. If it has changed, the files may have
    /// been rewritten.
    package let version: UInt64
    package let segments: [Digest]
}

/// Where the committed entries of one segment are.
package struct SegmentEntrySource: Sendable {
    private static let windowBytes: Int = 256 * 1_024

    let firstIndex: LogIndex
    let file: String
    let sequences: Range<Sequence>
    /// The byte range of the entries in the segment's file.
    let written: Range<Int>
    /// The entries after `written`, which may exist only in memory.
    let unwritten: [Entry]

    /// Describes a segment that is not archived yet.
    package init(
        firstIndex: LogIndex, sequences: Range<Sequence>, written: Range<Int>, unwritten: [Entry]
    ) {
        self.firstIndex = firstIndex
        file = FileName.segment(firstIndex)
        self.sequences = sequences
        self.written = written
        self.unwritten = unwritten
    }

    init(_ segment: SegmentDescriptor) {
        firstIndex = segment.firstIndex
        file = segment.file
        sequences = segment.firstSequence..<segment.nextSequence
        let headerBytes: Int = segment.header(after: nil).byteCount
        written = headerBytes..<max(segment.byteCount, headerBytes)
        unwritten = []
    }

    /// Reads the entry at `offset`, and perhaps more bytes, without verifying them; empty if it
    /// cannot be read.
    func window(at offset: Int, disk: any Disk) -> [UInt8] {
        let bytes: [UInt8] = read(at: offset, count: Self.windowBytes, disk: disk)
        do { _ = try EntryHeader(decoding: bytes.span, at: 0) } catch {
            guard case .truncated(_, let needed) = error else { return [] }
            return read(at: offset, count: needed, disk: disk)
        }
        return bytes
    }

    func read(at offset: Int, count: Int, disk: any Disk) -> [UInt8] {
        if offset < written.upperBound {
            let count: Int = min(count, written.upperBound - offset)
            return (try? disk.read(file, at: offset, count: count)) ?? []
        }
        var start: Int = written.upperBound
        for entry in unwritten {
            if start == offset { return entry.bytes }
            start += entry.bytes.count
        }
        return []
    }
}
