package import Columns
import RevisionTables
package import SegmentLog

/// Work on the column files of archived segments.
package enum ColumnTask: Equatable, Sendable {
    /// Reports which of the segments have a valid file. Writes nothing.
    case check([SegmentDescriptor])
    /// Writes the segment's file, in place of any that it has.
    case build(SegmentDescriptor, ColumnRecipe)
    /// Removes the segments' files, to make room.
    case remove([SegmentDescriptor])
}

/// The result of a `ColumnTask` for one segment.
package enum ColumnOutcome: Equatable, Sendable {
    case valid(byteCount: Int)
    case written(byteCount: Int)
    /// It has no valid file, or has left the archive.
    case missing
    case damagedSegment
    /// The disk is full, or the node is about to reopen its files.
    case postponed
}

extension Maintainer {
    /// Whether the index can give the links of a column file.
    var canLinkColumns: Bool { !hasVoidColumns && tables.nextSequence == manifest.nextSequence }

    /// Returns one outcome for each segment.
    func perform(_ task: ColumnTask) throws(ReadFailure) -> [ColumnOutcome] {
        switch task {
        case .check(let segments):
            return segments.map { segment in
                let file: ColumnFile<D>? = ColumnFile(of: segment, in: manifest, on: disk)
                return file?.validByteCount().map { .valid(byteCount: $0) } ?? .missing
            }
        case .remove(let segments):
            let files = Set(segments.map(\.columns))
            try onDisk { disk throws(DiskError) in
                try disk.remove(try disk.list().filter(files.contains))
            }
            return segments.map { _ in .missing }
        case .build(let segment, let recipe): return [try build(segment, recipe)]
        }
    }

    private func build(
        _ segment: SegmentDescriptor, _ recipe: ColumnRecipe
    ) throws(ReadFailure) -> ColumnOutcome {
        guard let file = ColumnFile(of: segment, in: manifest, on: disk) else { return .missing }
        guard canLinkColumns else { return .postponed }
        do throws(ColumnFileError) {
            return .written(byteCount: try file.write(tables, recipe: recipe))
        } catch {
            switch error {
            case .index(let failure): throw try discarding(failure)
            case .file(let failure):
                if failure.isNoSpace { return .postponed }
                guard failure.isDamage(of: segment.file) else { throw failure }
                return .damagedSegment
            }
        }
    }

    /// Removes all column files, and writes none until the node has reopened its files. Revisions that
    /// this node lacked may be coming back, and no link leads to them.
    mutating func voidColumns() throws(ReadFailure) {
        hasVoidColumns = true
        try onDisk { disk throws(DiskError) in
            try disk.remove(try disk.list().filter(FileName.isColumns))
        }
    }
}
