import Bytes
package import Records
package import RevisionTables
package import SegmentLog

/// Writes a column file from the entries of its segment, under a temporary name until `finish`.
/// Unless that succeeds, the caller must call `cancel`.
package struct ColumnWriter<D: Disk> {
    private let temporary: String
    private let first: Sequence
    private let manifest: Manifest
    private let tables: IndexTables
    private let recipe: ColumnRecipe
    private let disk: D
    private var encoder: SegmentEncoder
    private var blocks: [BlockHeader] = []
    /// The places in the manifest of the earlier segments that it links to.
    private var linked: Set<Int> = []
    private var byteCount: Int = 0

    /// `first` is the segment's first sequence. `tables` must be those of the manifest.
    package init(
        _ file: String, first: Sequence, in manifest: Manifest, _ tables: IndexTables,
        _ recipe: ColumnRecipe, on disk: D
    ) throws(ColumnFileError) {
        (self.first, self.manifest, self.tables) = (first, manifest, tables)
        (self.recipe, self.disk) = (recipe, disk)
        temporary = file + FileName.newSuffix
        encoder = SegmentEncoder(first: first, rowLimit: recipe.blockRows)
        do { try disk.createAnew(temporary) } catch {
            try cancel()
            throw .file(.disk(error))
        }
    }

    /// Takes the entry at `start` of `bytes`. `locate` turns a defect in it into the failure to throw.
    package mutating func append(
        _ header: EntryHeader, in bytes: [UInt8], at start: Int,
        locate: (EntryDefect) -> ReadFailure
    ) throws(ColumnFileError) {
        var links: Set<Int> = []
        do throws(SegmentEncoder.Failure) {
            try encoder.append(
                header, in: bytes.span, at: start, tables,
                mayRevisionsRestart: recipe.mayRevisionsRestart
            ) {
                [tables, disk, first, manifest] key, end throws(IndexFailure) in
                let found = try tables.previous(of: key, before: end, disk: disk)
                if let found, found < first, let place = manifest.place(holding: found) {
                    links.insert(place)
                }
                return found
            }
        } catch {
            switch error {
            case .entry(let defect): throw .file(locate(defect))
            case .index(let failure): throw .index(failure)
            }
        }
        linked.formUnion(links)
        do { try writeBlocks() } catch { throw .file(.disk(error)) }
    }

    /// Makes it the durable column file of `segment`, and returns its size.
    package mutating func finish(_ segment: SegmentDescriptor) throws(ColumnFileError) -> Int {
        encoder.finishBlock(before: segment.nextSequence, tables)
        do {
            try writeBlocks()
            var directory = ColumnDirectory(digest: segment.digest)
            directory.blocks = blocks
            directory.setLinkedSegments(linked, of: manifest)
            try write(directory.encoded)
            try disk.sync([temporary])
            try disk.rename(temporary, to: segment.columns)
        } catch { throw .file(.disk(error)) }
        return byteCount
    }

    /// Removes the temporary file, if it is still there.
    package func cancel() throws(ColumnFileError) {
        do {
            if try disk.byteCount(of: temporary) != nil { try disk.remove(temporary) }
        } catch { throw .file(.disk(error)) }
    }

    private mutating func writeBlocks() throws(DiskError) {
        for block in encoder.finished {
            blocks.append(block.header)
            try write(block.bytes)
        }
        encoder.finished.removeAll()
    }

    private mutating func write(_ bytes: [UInt8]) throws(DiskError) {
        try disk.writeUnsynced([bytes], to: temporary, at: byteCount)
        byteCount += bytes.count
    }
}
