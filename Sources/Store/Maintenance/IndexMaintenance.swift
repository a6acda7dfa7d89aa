import BugZoo
package import Records
package import RevisionTables
package import SegmentLog

// The index tables of the archive: one is written with each segment, neighbours are merged, rows of
// erased events leave, and what is missing at a start is made again from the segments.
//
// Invariants:
// - one table at a time is written from others, and from those that are in use then. A merge that is
//   under way is given up when rows of erased events are hidden
// - a file that was replaced goes when the node's loop has let go of it and no pass reads it
// - rows of expired and erased events are hidden with the manifest that shows them so, and leave later
//
// The wide tables from before rules 6 have whole digests, and take 62.5 bytes of disk and 2.12 of
// memory for each revision. They are rewritten one at a time, the smallest first, with the reserve of a
// merge. Without room the node tries again after ten minutes.

extension Maintainer {
    /// Writes the table of a segment with `sequences`; nil when those are none.
    mutating func write(
        _ rows: SegmentRows?, _ sequences: Range<Sequence>, _ format: TableFormat
    ) throws(ReadFailure) -> IndexTable? {
        guard let rows, !sequences.isEmpty else { return nil }
        do throws(IndexFailure) {
            let table = try rows.write(sequences: sequences, format: format, disk: disk)
            _ = tables.adopt(table)
            return table
        } catch {
            throw ReadFailure(error)
        }
    }

    /// Goes one step on with the merge that is under way, or begins the next. When there is no room,
    /// the tables stay as they are. `task` chooses the next one.
    mutating func mergeStep(_ task: MaintenanceTask) throws(ReadFailure) -> MaintenanceReport {
        guard !hasVoidTables else { return .merged(nil) }
        let purges = task == .purgeIndex
        var next = merge.take()
        do throws(IndexFailure) {
            if next == nil { next = try beginMerge(for: task) }
            guard next != nil else { return .merged(nil) }
            guard next?.byteCounts.unwritten ?? 0 <= spareBytes else {
                throw .disk(DiskError(operation: "merge", file: "index", code: DiskError.noSpace))
            }
            guard let table = try next?.step(byteBudget: mergeStepBytes, disk: disk) else {
                merge = next
                return .merging
            }
            _ = tables.adopt(table)
            return .merged(table)
        } catch .disk(let error) where error.code == DiskError.noSpace {
            try abandon(next)
            // A purge may fit where the merge before it did not.
            if purges, next?.isPurge == false { return .merging }
            return purges ? .notPurged(byteCount: next?.byteCounts.all ?? 0) : .merged(nil)
        } catch {
            throw try discarding(error)
        }
    }

    private func beginMerge(for task: MaintenanceTask) throws(IndexFailure) -> TableMerge? {
        switch task {
        case .purgeIndex:
            guard let inputs = tables.nextPurge() else { return nil }
            return try TableMerge(purging: inputs, of: tables.expired, disk: disk)
        case .shortenIndex:
            guard let table = tables.nextToShorten else { return nil }
            return try TableMerge(shortening: table, expired: tables.expired, disk: disk)
        default:
            guard let inputs = tables.nextMerge() else { return nil }
            return try TableMerge(joining: inputs, expired: tables.expired, disk: disk)
        }
    }

    /// Hides the rows of erased events, durably. A purge takes them out.
    mutating func hideRows(of erased: [Sequence]) throws(ReadFailure) {
        guard !erased.isEmpty else { return }
        if !PlantedBug.mergeOutlivesErasure.isPlanted { try abandon(merge.take()) }
        tables.hide(erased: erased)
        let all = tables.expired.erased
        try onDisk { disk throws(DiskError) in try ErasedRows.store(all, on: disk) }
        try endPasses()
    }

    private func abandon(_ merge: TableMerge?) throws(ReadFailure) {
        guard let merge else { return }
        try onDisk { disk throws(DiskError) in try merge.abandon(disk: disk) }
    }

    /// Gives up the passes that are under way, when there are some: nothing asks for that of a
    /// compaction any more, and an estimate begins its own anew.
    mutating func endPasses() throws(ReadFailure) {
        if superseded?.isPassing == true { superseded = nil }
        if estimated?.isPassing == true { estimated = nil }
        try removeTables()
    }

    /// Removes the tables that nobody uses any more. A pass that is under way goes on with those
    /// that it began with.
    mutating func removeTables() throws(ReadFailure) {
        guard superseded?.isPassing != true, estimated?.isPassing != true else { return }
        let files = tablesToRemove
        tablesToRemove = []
        try onDisk { disk throws(DiskError) in try disk.remove(files) }
    }

    /// Converts `failure` to a `ReadFailure`. A damaged table is removed, so that the next start
    /// makes it again.
    func discarding(_ failure: IndexFailure) throws(ReadFailure) -> ReadFailure {
        if let file = failure.file {
            try onDisk { disk throws(DiskError) in try disk.remove(file) }
        }
        return ReadFailure(failure)
    }
}

extension IndexTables {
    /// The result of `open`.
    package struct Start: Sendable {
        package let tables: IndexTables
        /// The ranges whose tables were rebuilt from the segments.
        package let rebuilt: [Range<Sequence>]
        /// The defects found in existing tables.
        package let damaged: [IndexFailure]
    }

    /// Opens the tables of `archive`, and makes those that are missing or damaged again. `seed` is
    /// for a directory without tables, and `format` for the new ones.
    package static func start(
        _ archive: Manifest, disk: some Disk, seed: RevisionKey.Seed, format: TableFormat = .wide
    ) throws(ReadFailure) -> Start {
        let opened: Opened
        let erased: [Sequence]?
        do {
            erased = try ErasedRows.load(from: disk)
            // Without the list, only the segments tell which rows have to go.
            if erased == nil { try removeAll(on: disk) }
            opened = try open(disk: disk, through: archive.nextSequence, seed: seed)
        } catch { throw .disk(error) }
        var tables = opened.tables
        tables.hide(erased: erased ?? [])
        try tables.hideExpiredRows(of: archive, disk: disk)
        for range in opened.missing {
            for place in archive.segments.indices {
                let segment = archive.segments[place]
                let part = range.clamped(to: segment.firstSequence..<segment.nextSequence)
                guard !part.isEmpty else { continue }
                let rows = try rows(of: place, in: archive, part, tables.seed, disk)
                do throws(IndexFailure) {
                    let stamp: UInt64 = tables.expired.stamp(of: part)
                    _ = tables.adopt(
                        try rows.write(
                            sequences: part, expiryStamp: stamp, format: format, disk: disk))
                } catch {
                    throw ReadFailure(error)
                }
            }
        }
        return Start(tables: tables, rebuilt: opened.missing, damaged: opened.damaged)
    }

    /// The rows of a segment of the archive that are of events in `part`.
    static func rows(
        of place: Int, in archive: Manifest, _ part: Range<Sequence>, _ seed: RevisionKey.Seed,
        _ disk: some Disk
    ) throws(ReadFailure) -> SegmentRows {
        let segment = archive.segments[place]
        let previous = place > 0 ? archive.segments[place - 1] : nil
        var walk = try SegmentWalk(
            disk, file: segment.file, byteCount: segment.byteCount,
            expected: segment.header(after: previous))
        var rows = SegmentRows(seed: seed, within: part)
        while let step = try walk.next() { try rows.append(step, of: walk) }
        return rows
    }
}

extension SegmentRows {
    /// Takes the records of an entry that a walk has come to.
    mutating func append<D>(
        _ step: SegmentWalk<D>.Step, of walk: SegmentWalk<D>
    ) throws(ReadFailure) {
        let window = walk.window
        do {
            try append(recordsOf: step.header, in: window.span, at: step.range.lowerBound)
        } catch {
            throw walk.corrupt(.entry(error))
        }
    }
}

extension ReadFailure {
    fileprivate init(_ failure: IndexFailure) {
        switch failure {
        case .disk(let error): self = .disk(error)
        case .damaged(let file, _): self = .corrupt(file: file, offset: 0, defect: .indexTable)
        case .incomplete(let sequence): preconditionFailure("no table of event \(sequence)")
        }
    }
}
