import BugZoo
package import Records
package import RevisionTables
package import SegmentLog

// The index tables of the archive: one is written with each segment, neighbours are merged, rows of
// erased events leave, and what is missing at a start is made again from the segments.
//
// Invariants:
// - one table at a time is written from others, and from those that are in use then. Erased events come
//   first: a merge that is under way is given up for them, and none begins before their rows have left
// - a file that was replaced goes when the node's loop has let go of it and no pass reads it
// - when the rows of erased events have left, no file holds them any more, replaced ones included
// - rows of expired events are hidden with the manifest that shows them as expired, and leave later

/// Rows of erased events that leave the index.
struct Forgetting {
    let compaction: LogIndex
    /// Those of tables that are not written again yet.
    var left: ArraySlice<Sequence>
    /// The table that is written again.
    var merge: TableMerge?
}

extension Maintainer {
    /// Writes the table of a segment with `sequences`; nil when those are none.
    mutating func write(
        _ rows: SegmentRows?, _ sequences: Range<Sequence>
    ) throws(ReadFailure) -> IndexTable? {
        guard let rows, !sequences.isEmpty else { return nil }
        do throws(IndexFailure) {
            let table = try rows.write(sequences: sequences, disk: disk)
            _ = tables.adopt(table)
            return table
        } catch {
            throw ReadFailure(error)
        }
    }

    /// Goes one step on with the merge that is under way, or begins the next. While erased events
    /// leave, and when there is no room, the tables stay as they are. `purges`: the next one drops
    /// expired rows.
    mutating func mergeStep(purges: Bool) throws(ReadFailure) -> MaintenanceReport {
        guard forgetting == nil, !hasVoidTables else { return .merged(nil) }
        var next = merge.take()
        do throws(IndexFailure) {
            if next == nil {
                guard let inputs = purges ? tables.nextPurge() : tables.nextMerge() else {
                    return .merged(nil)
                }
                next =
                    purges
                    ? try TableMerge(purging: inputs, of: tables.expired, disk: disk)
                    : try TableMerge(joining: inputs, expired: tables.expired, disk: disk)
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
            return purges && next?.isPurge == false ? .merging : .merged(nil)
        } catch {
            throw try discarding(error)
        }
    }

    /// Goes one step on with rewriting the tables that have rows of these events. Without room for
    /// that it stays where it is.
    mutating func forget(
        _ compaction: LogIndex, _ sequences: [Sequence]
    ) throws(ReadFailure) -> CompactionTaskReport {
        if forgetting?.compaction != compaction {
            if !PlantedBug.mergeOutlivesErasure.isPlanted { try abandon(merge.take()) }
            try abandon(forgetting.take()?.merge)
        }
        var work = forgetting.take() ?? Forgetting(compaction: compaction, left: sequences[...])
        guard let next = tables.table(holding: work.left.first) else {
            try endPasses()
            return .forgotten(compaction: compaction)
        }
        do throws(IndexFailure) {
            if work.merge == nil {
                work.merge = try TableMerge(
                    rewriting: next, leavingOutEvents: sequences, expired: tables.expired,
                    disk: disk)
            }
            let table = try work.merge?.step(byteBudget: mergeStepBytes, disk: disk)
            if let table {
                work.merge = nil
                work.left = work.left.drop { table.sequences.contains($0) }
                _ = tables.adopt(table)
            }
            forgetting = work
            return table.map { .forgot(compaction: compaction, $0) }
                ?? .forgetting(compaction: compaction)
        } catch .disk(let error) where error.code == DiskError.noSpace {
            try abandon(work.merge.take())
            forgetting = work
            return .lacksRoom(compaction: compaction)
        } catch {
            throw try discarding(error)
        }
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

    /// What to say of `failure`. A damaged table is removed, so that the next start makes it again.
    func discarding(_ failure: IndexFailure) throws(ReadFailure) -> ReadFailure {
        if let file = failure.file {
            try onDisk { disk throws(DiskError) in try disk.remove(file) }
        }
        return ReadFailure(failure)
    }
}

extension IndexTables {
    /// What `open` found.
    package struct Start: Sendable {
        package let tables: IndexTables
        /// What was made again from the segments.
        package let rebuilt: [Range<Sequence>]
        /// What was wrong with tables that were there.
        package let damaged: [IndexFailure]
    }

    /// Opens the tables of `archive`, and makes those that are missing or damaged again. `seed` is
    /// for a directory without tables.
    package static func start(
        _ archive: Manifest, disk: some Disk, seed: RevisionKey.Seed
    ) throws(ReadFailure) -> Start {
        let opened: Opened
        do {
            opened = try open(disk: disk, through: archive.nextSequence, seed: seed)
        } catch { throw .disk(error) }
        var tables = opened.tables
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
                        try rows.write(sequences: part, expiryStamp: stamp, disk: disk))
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
