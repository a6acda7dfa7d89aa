package import Bytes
package import Records
package import RevisionTables
package import SegmentLog

/// The applied log at one moment, as the node's loop describes it to the reader.
package struct ColumnView: Sendable {
    let archive: Manifest
    /// They cover the archive.
    let tables: IndexTables
    /// The segments after the archive. Empty for a read that uses only files.
    let tail: [SegmentEntrySource]
    let files: ColumnFileState

    /// nil if the tables do not cover the archive.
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

/// What the node knows of its column files.
package struct ColumnFileState: Equatable, Sendable {
    /// Rises with each file that is written.
    package let version: UInt64
    /// Archived segments without a file.
    package let missingCount: Int
    /// As in `ColumnRecipe`.
    let mayRevisionsRestart: Bool

    package init(version: UInt64, missingCount: Int, mayRevisionsRestart: Bool) {
        self.version = version
        self.missingCount = missingCount
        self.mayRevisionsRestart = mayRevisionsRestart
    }
}

/// The segments whose files a reader found missing, damaged or outdated.
package struct UnusableColumnFiles: Equatable, Sendable {
    /// As in `ColumnFileState`. With another one the files may have been written since.
    package let version: UInt64
    package let segments: [Digest]
}

/// Where the committed entries of one segment are.
package struct SegmentEntrySource: Sendable {
    private static let windowBytes: Int = 256 * 1_024

    let firstIndex: LogIndex
    let file: String
    let sequences: Range<Sequence>
    /// The entries in the file.
    let written: Range<Int>
    /// Those that follow them, and may be nowhere but in memory.
    let unwritten: [Entry]

    /// A segment of the tail.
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

    /// The entry at `offset`, and perhaps more; nothing if it cannot be read. Not verified.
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
