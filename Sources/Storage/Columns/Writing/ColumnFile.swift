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
        self.init(
            of: segment, after: place > 0 ? manifest.segments[place - 1] : nil, in: manifest,
            on: disk)
    }

    /// Also for a compaction's output, which the manifest does not name yet.
    package init(
        of segment: SegmentDescriptor, after previous: SegmentDescriptor?, in manifest: Manifest,
        on disk: D
    ) {
        self.segment = segment
        self.previous = previous
        self.manifest = manifest
        self.disk = disk
    }

    private var temporary: String { segment.columns + ".new" }

    /// The file's size; nil if it has to be written. Reads only its directory.
    package func validByteCount() -> Int? {
        ColumnDirectory.load(segment, of: manifest, from: disk)?.byteCount
    }

    /// Writes the file and returns its size. `tables` must be those of the manifest.
    package func write(_ tables: IndexTables, recipe: ColumnRecipe) throws(ColumnFileError) -> Int {
        do throws(ColumnFileError) {
            try onDisk { () throws(DiskError) in try disk.createAnew(temporary) }
            let byteCount: Int = try writeBlocks(tables, recipe: recipe)
            try onDisk { () throws(DiskError) in
                try disk.sync([temporary])
                try disk.rename(temporary, to: segment.columns)
            }
            return byteCount
        } catch {
            try onDisk { () throws(DiskError) in
                if try disk.byteCount(of: temporary) != nil { try disk.remove(temporary) }
            }
            throw error
        }
    }

    private func writeBlocks(_ tables: IndexTables, recipe: ColumnRecipe) throws(ColumnFileError)
        -> Int
    {
        var encoder = SegmentEncoder(first: segment.firstSequence, rowLimit: recipe.blockRows)
        var directory = ColumnDirectory(digest: segment.digest)
        var linked: Set<Int> = []
        var offset: Int = 0
        var walk: SegmentWalk<D>
        do {
            walk = try SegmentWalk(
                disk, file: segment.file, byteCount: segment.byteCount,
                expected: segment.header(after: previous), hashing: true)
        } catch { throw .file(error) }
        while try encodeEntry(&walk, &encoder, tables, recipe, linked: &linked) {
            try flush(&encoder, to: &directory, at: &offset)
        }
        guard walk.digests().root(SHA256()) == segment.digest else {
            throw .file(.corrupt(file: segment.file, offset: 0, defect: .digest))
        }
        encoder.finishBlock(before: segment.nextSequence, tables)
        try flush(&encoder, to: &directory, at: &offset)
        directory.setLinkedSegments(linked, of: manifest)
        try append(directory.encoded, at: &offset)
        return offset
    }

    /// False after the last entry. `linked` gets the places of the earlier segments that it links to.
    private func encodeEntry(
        _ walk: inout SegmentWalk<D>, _ encoder: inout SegmentEncoder, _ tables: IndexTables,
        _ recipe: ColumnRecipe, linked: inout Set<Int>
    ) throws(ColumnFileError) -> Bool {
        let step: SegmentWalk<D>.Step?
        do { step = try walk.next() } catch { throw .file(error) }
        guard let step else { return false }
        let window: [UInt8] = walk.window
        do throws(SegmentEncoder.Failure) {
            try encoder.append(
                step.header, in: window.span, at: step.range.lowerBound, tables,
                mayRevisionsRestart: recipe.mayRevisionsRestart
            ) {
                (key: RevisionKey, end: Sequence) throws(IndexFailure) -> Sequence? in
                let found: Sequence? = try tables.previous(of: key, before: end, disk: disk)
                if let found, found < segment.firstSequence,
                    let place = manifest.place(holding: found)
                {
                    linked.insert(place)
                }
                return found
            }
        } catch {
            switch error {
            case .entry(let defect): throw .file(walk.corrupt(.entry(defect)))
            case .index(let failure): throw .index(failure)
            }
        }
        return true
    }

    private func flush(
        _ encoder: inout SegmentEncoder, to directory: inout ColumnDirectory, at offset: inout Int
    ) throws(ColumnFileError) {
        for block in encoder.finished {
            directory.blocks.append(block.header)
            try append(block.bytes, at: &offset)
        }
        encoder.finished.removeAll()
    }

    private func append(_ bytes: [UInt8], at offset: inout Int) throws(ColumnFileError) {
        let start: Int = offset
        try onDisk { () throws(DiskError) in
            try disk.writeUnsynced([bytes], to: temporary, at: start)
        }
        offset += bytes.count
    }

    private func onDisk(_ work: () throws(DiskError) -> Void) throws(ColumnFileError) {
        do { try work() } catch { throw .file(.disk(error)) }
    }
}
