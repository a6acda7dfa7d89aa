import Bytes
import Crypto
import Records
package import RevisionTables
package import SegmentLog

// Invariants:
// - a file gets its name when it is whole and durable, and only if the segment has its descriptor's digest
// - no temporary file outlives `write`, unless the disk fails. The next start removes that one

package enum ColumnFileError: Error {
    /// The segment cannot be read, or the file cannot be written.
    case file(ReadFailure)
    case index(IndexFailure)
}

/// The column file of one archived segment.
package struct ColumnFile<D: Disk> {
    private let segment: SegmentDescriptor
    private let previous: SegmentDescriptor?
    private let manifest: Manifest
    private let disk: D

    /// nil if the manifest does not name the segment.
    package init?(of segment: SegmentDescriptor, in manifest: Manifest, on disk: D) {
        guard manifest.names(segment), let place = manifest.place(holding: segment.firstIndex)
        else { return nil }
        self.segment = segment
        previous = place > 0 ? manifest.segments[place - 1] : nil
        self.manifest = manifest
        self.disk = disk
    }

    /// The file's size; nil if it has to be written. Reads only its directory.
    package func validByteCount() -> Int? {
        ColumnDirectory.load(segment, of: manifest, from: disk)?.byteCount
    }

    /// Writes the file and returns its size. `tables` must be those of the manifest.
    package func write(_ tables: IndexTables, recipe: ColumnRecipe) throws(ColumnFileError) -> Int {
        var writer = try ColumnWriter(
            segment.columns, first: segment.firstSequence, in: manifest, tables, recipe, on: disk)
        do throws(ColumnFileError) {
            var walk = try reading { () throws(ReadFailure) in
                try SegmentWalk(
                    disk, file: segment.file, byteCount: segment.byteCount,
                    expected: segment.header(after: previous), hashing: true)
            }
            while let step = try reading({ () throws(ReadFailure) in try walk.next() }) {
                try writer.append(step.header, in: walk.window, at: step.range.lowerBound) {
                    walk.corrupt(.entry($0))
                }
            }
            guard walk.digests().root(SHA256()) == segment.digest else {
                throw .file(.corrupt(file: segment.file, offset: 0, defect: .digest))
            }
            return try writer.finish(segment)
        } catch {
            try writer.cancel()
            throw error
        }
    }

    private func reading<Value>(_ work: () throws(ReadFailure) -> Value) throws(ColumnFileError)
        -> Value
    {
        do { return try work() } catch { throw .file(error) }
    }
}
