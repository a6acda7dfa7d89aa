import Compaction
import Crypto
import Records
package import RevisionTables
package import SegmentLog
import TreeFiles

/// Does maintenance tasks on a node's files. Owned by one thread; the only writer of the manifest.
///
/// After an error nothing is known about the file that was written: the process ends, or opens
/// everything anew. Every task may be cut short anywhere and is asked for again after a restart.
package struct Maintainer<D: Disk> {
    package let disk: D
    let hash = SHA256()
    package internal(set) var manifest: Manifest
    package var manifestWriter: ManifestWriter = .init()
    var tables: IndexTables
    var merge: TableMerge?
    /// Bytes that the index table which is being written leaves free.
    var tableReserve: UInt64 = 0
    /// Bytes that the present task may still write to an index table.
    var spareBytes: Int = .max
    /// Some tables wait to be rebuilt by the next start: none is merged any more.
    var hasVoidTables: Bool = false
    /// The column files were removed, and the tables cannot give the links for new ones.
    var hasVoidColumns: Bool = false
    /// What was scrubbed last.
    var scrubbing: (segment: SegmentDescriptor, digests: ChunkDigests)?
    /// Bytes of rows that one step of writing an index table from others handles: about 20 ms of
    /// work.
    package var mergeStepBytes = 4 * 1_024 * 1_024
    /// Bytes of rows that one step of the pass for a compaction handles: about 20 ms of work.
    package var supersededStepBytes = 16 * 1_024 * 1_024
    /// For the outputs that were made last.
    var superseded: SupersededSearch?
    /// For the estimate that was asked for last.
    var estimated: SupersededSearch?
    var forecastSamples: ForecastSamples = .init()
    /// Runs makings at once, each on a disk of its own over the same files, and meanwhile `work` on
    /// this thread; returns what came of them in their order. nil, and `work` not done, where nobody
    /// helps this thread.
    package var runTogether:
        (
            @Sendable (_ makings: [SegmentMaking], _ work: () -> Void)
                -> [Result<MadeSegment, ReadFailure>]?
        )?
    /// nil before it was asked for, and when its files have to be looked at again.
    var tree: EventTree?
    /// The pruning of the tree that is under way, or was done last.
    var treePruning: TreePruning?
    /// Files that the swap before replaced; the next makings go on beside their removal.
    var replacedFiles: [String] = []
    /// Tables that are to be removed once no pass under way reads them any more.
    var tablesToRemove: [String] = []

    /// Goes on from the manifest that recovery found, and the tables of its index.
    package init(disk: D, manifest: Manifest, tables: IndexTables) {
        self.disk = disk
        self.manifest = manifest
        self.tables = tables
    }

    package mutating func perform(
        _ task: MaintenanceTask
    ) throws(ReadFailure) -> MaintenanceReport {
        switch task {
        case .archive(let segment): return try archiveUnlessDamaged(segment)
        case .storeState(let state):
            try onDisk { disk throws(DiskError) in try state.store(on: disk) }
            return .done
        case .survey(let file, let digests, let isResumed):
            return .surveyed(file: file, bad: try survey(file, digests, isResumed: isResumed))
        case .resumeFetching(let segments): return .foundFetched(try resumeFetching(segments))
        case .store(let file, let offset, let bytes):
            try store(bytes, in: file, at: offset)
            return .stored(file: file)
        case .giveUp(let own, let fetched):
            if let refusal = try refusal(of: [fetched]) { return refusal }
            return .gaveUp(try giveUp(own, for: fetched))
        case .install(let manifest, let state, let erased):
            let fetched: [SegmentDescriptor] = manifest.segments.filter { !self.manifest.names($0) }
            if let refusal = try refusal(of: fetched) { return refusal }
            try install(manifest, state, erased)
            return .installed
        case .describe(let segment, let previous):
            do {
                try segment.describe(after: previous, on: disk)
            } catch {
                // Damaged again since it was mended: whoever reads it next has it mended again.
                guard error.isDamage(of: segment.file) || error.isNoSpace else { throw error }
            }
            return .done
        case .mergeIndex, .purgeIndex, .shortenIndex: return try mergeStep(task)
        case .removeTables(let files):
            tablesToRemove += files
            try removeTables()
            return .done
        case .scrub(let segment, let previous, let chunks):
            return try scrub(segment, after: previous, chunks)
        case .audit(let segment): return .audited(try audit(segment, isSuspect: true))
        case .findEdit(let segment): return .audited(try findEdit(in: segment))
        case .storeRepairs(let reports): return try store(repairs: reports)
        case .growTree(let entries, let roots, let anew):
            return .tree(try growTree(with: entries, roots: roots, anew: anew))
        case .markDifference(let root):
            // The search for the first event that differs reads the tree's files.
            if var tree { try tree.store(on: disk) }
            try onDisk { disk throws(DiskError) in try DifferenceMark.store(root, on: disk) }
            return .installed
        case .compression(let task):
            do { return try perform(task) } catch { throw .disk(error) }
        case .columns(let task): return .columns(try perform(task))
        case .compaction(let task):
            if case .takeOver(let fetched, _, _) = task, let refusal = try refusal(of: fetched) {
                return refusal
            }
            if case .takeOver(let fetched, _, _) = task { try voidTables(lackingRowsOf: fetched) }
            let report: CompactionTaskReport = try perform(task)
            if case .takeOver = task, hasVoidTables { return .installed }
            return .compaction(report)
        }
    }

    /// Removes the fetched files if they contradict the tree. A node that replaces its log because
    /// its tree is wrong has none open.
    private func refusal(of fetched: [SegmentDescriptor]) throws(ReadFailure) -> MaintenanceReport?
    {
        if try contradictsCommitMark(fetched) { return .fetchedDiverges }
        guard let tree,
            let found = try KnownLeaves(root: tree.newestRoot, disk: disk).contradiction(
                in: fetched, replacing: manifest)
        else { return nil }
        try removeRefused(
            fetched.filter { ($0.firstSequence..<$0.nextSequence).contains(found.sequence) })
        return .refusedFetched(found)
    }

    private mutating func archiveUnlessDamaged(
        _ segment: SealedSegment
    ) throws(ReadFailure) -> MaintenanceReport {
        let first = segment.header.firstIndex
        guard first <= manifest.lastIndex.next else {
            return .notArchived(segment, isDamaged: false)
        }
        do {
            let table = try archive(segment)
            return .archived(manifest, table)
        } catch {
            guard error.isDamage(of: FileName.segment(first)) else { throw error }
            return .notArchived(segment, isDamaged: true)
        }
    }

    /// The manifest comes last: until it is there the segment is tail, and all of this is done again.
    private mutating func archive(_ segment: SealedSegment) throws(ReadFailure) -> IndexTable? {
        let file = FileName.segment(segment.header.firstIndex)
        var rows: SegmentRows? = SegmentRows(seed: tables.seed)
        let (places, seal, grown) = try read(segment, rows: &rows)
        guard seal.index == segment.state.seal else {
            throw .corrupt(file: file, offset: segment.byteCount, defect: .unsealed)
        }
        let descriptor = SegmentDescriptor(
            header: segment.header, seal: seal, byteCount: segment.byteCount,
            digest: places.digests.root(hash),
            stateTable: StateTableFile.digest(of: segment.state.bytes, hash))
        var next = manifest
        next.append(descriptor, runs: segment.runs)
        let table = try write(
            rows, descriptor.firstSequence..<descriptor.nextSequence, segment.indexFormat)
        if let grown { try adopt(grown) }
        try onDisk { disk throws(DiskError) in
            try disk.replace(descriptor.places, with: places.encoded)
            try segment.state.store(on: disk)
        }
        try store(next)
        try removeOldStates()
        return table
    }

    /// Takes over a peer's archive (Raft paper section 7, with files in place of a snapshot).
    ///
    /// The manifest is the one step that counts. It says that the
    /// tail behind it is void, which contradicts what is committed or is not there; the start that
    /// follows removes that (`FetchedFiles.finish`).
    private mutating func install(
        _ next: Manifest, _ state: StateTableFile, _ erased: [Sequence]
    ) throws(ReadFailure) {
        // Those alone that were asked for: beside a segment that this node has, an attempt that was
        // given up may have left a part.
        let fetched = next.segments.filter { !manifest.names($0) }
        try removeFetched(except: fetched)
        var next = next
        next.beginTakeover(from: manifest)
        try voidColumns()
        try voidTables(lackingRowsOf: fetched)
        // Until the manifest counts, the old log may still have to apply these erasures.
        var hiding = tables
        hiding.hide(erased: erased)
        try onDisk { disk throws(DiskError) in
            try ErasedRows.store(hiding.expired.erased, in: FetchedFiles.erasedRows, on: disk)
            try FetchedFiles.verify(fetched, on: disk)
            try state.store(on: disk)
        }
        try store(next)
    }

    /// Makes `next` the manifest, durably.
    mutating func store(_ next: Manifest) throws(ReadFailure) {
        do { try manifestWriter.store(next, on: disk) } catch { throw .disk(error) }
        manifest = next
    }

    /// On a full disk the reports stay in memory.
    private func store(repairs: [IntegrityReport]) throws(ReadFailure) -> MaintenanceReport {
        do { try UnrecordedRepairs.store(repairs, on: disk) } catch {
            guard error.code == DiskError.noSpace else { throw .disk(error) }
        }
        return .done
    }

    private func removeOldStates() throws(ReadFailure) {
        for segment in manifest.segments.dropLast(StateTableFile.keptCount).suffix(2) {
            try onDisk { disk throws(DiskError) in
                let name = FileName.state(segment.lastIndex)
                if try disk.byteCount(of: name) != nil { try disk.remove(name) }
            }
        }
    }

    func onDisk(_ work: (D) throws(DiskError) -> Void) throws(ReadFailure) {
        do { try work(disk) } catch { throw .disk(error) }
    }
}
