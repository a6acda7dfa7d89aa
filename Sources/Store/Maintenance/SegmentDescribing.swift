import Records
import RevisionTables
import SegmentLog

extension SegmentPlaces {
    /// Reads a whole segment and describes it, with the SEAL that ends it. Gathers the rows of its
    /// events where they are wanted. `visit` gets each entry.
    static func make<D: Disk>(
        of file: String, byteCount: Int, header: SegmentHeader, on disk: D,
        rows: inout SegmentRows?,
        visit: (SegmentWalk<D>.Step, SegmentWalk<D>) throws(ReadFailure) -> Void = { _, _ in }
    ) throws(ReadFailure) -> (SegmentPlaces, seal: EntryHeader) {
        var walk = try SegmentWalk(
            disk, file: file, byteCount: byteCount, expected: header, hashing: true)
        var catalogue = SegmentCatalogue(header: header)
        var summary = SegmentSummary()
        var seal: EntryHeader?
        while let step = try walk.next() {
            catalogue.append(step.header)
            let window = walk.window
            var records = StoredRecords(step.header, at: step.range.lowerBound)
            do {
                while let stored = try records.next(window.span) {
                    rows?.append(stored, in: window.span, sequence: records.sequence)
                    summary.insert(stored, in: window.span, recordedAt: records.recordedAt)
                }
            } catch { throw walk.corrupt(.entry(error)) }
            try visit(step, walk)
            seal = step.header
        }
        guard let seal else { throw .corrupt(file: file, offset: 0, defect: .unsealed) }
        summary.finish()
        let places = SegmentPlaces(
            digests: walk.digests(), catalogue: catalogue, summary: summary.encoded)
        return (places, seal)
    }
}

extension SegmentDescriptor {
    /// Reads the whole segment and writes its places, durable on return.
    func describe(
        after previous: SegmentDescriptor?, on disk: some Disk
    ) throws(ReadFailure) {
        let found = try described(after: previous, on: disk)
        do {
            try disk.replace(places, with: found.encoded)
        } catch { throw .disk(error) }
    }

    /// Reads the whole segment.
    func described(
        after previous: SegmentDescriptor?, on disk: some Disk
    ) throws(ReadFailure) -> SegmentPlaces {
        var rows: SegmentRows?
        return try SegmentPlaces.make(
            of: file, byteCount: byteCount, header: header(after: previous), on: disk, rows: &rows
        ).0
    }
}
