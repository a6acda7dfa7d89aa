import BugZoo
package import Bytes
package import Columns
package import Compaction
package import Records
package import RevisionTables
package import SegmentLog
import Transparency
import TreeFiles

/// The parts of a compaction that are work on files; each is bounded by the segments
/// of one step (`ReplicaSettings.compactionSegments`).
package enum CompactionTask: Equatable, Sendable {
    /// Makes the outputs of these inputs, beside them. `tail` continues the manifest as far as case
    /// holds have to be checked. With a recipe the outputs get column files. `readsBack`: each output
    /// is read from the disk again, because no peer will have a copy.
    case make(
        [CompactionInput], rules: CompactionRules, tail: [SegmentDescriptor] = [],
        columns: ColumnRecipe? = nil, readsBack: Bool = false)
    /// Says what would become of the segment at this place of the manifest, which `tail` continues.
    /// Writes nothing.
    case plan(
        place: Int, rules: CompactionRules, tail: [SegmentDescriptor] = [],
        storage: SettledStorage = .init())
    /// Measures the directory for a run, without the segments after the entry `through`. Writes nothing.
    case measure(run: LogIndex, through: LogIndex)
    /// Looks for the next audit event. Writes nothing.
    case findEvent(EventSearch)
    /// Reads the next segment for errors of the clock. Writes nothing.
    case readClocks(ClockHistory, tail: [SegmentDescriptor])
    /// Counts what a case hold covers. Writes nothing.
    case countCovered(CoverageCount)
    /// Lists what began and ended runs in the segment with this entry. Writes nothing.
    case listRuns(around: LogIndex, tail: [SegmentDescriptor])
    /// Says whether commands in the segment at this place of the manifest describe a user who is not
    /// among `knownUsers`, or name a unique_id with one of `erasedMarks`. Writes nothing; `version` is
    /// that of the retention, and for the report.
    case lookForUsers(
        place: Int, version: UInt32, knownUsers: Set<UserID>, erasedMarks: Set<Digest> = [])
    /// Segments of a peer's archive that lie beside this node's own take their places; its tail
    /// stays. They are what the compactions made through this entry.
    case takeOver([SegmentDescriptor], through: LogIndex, erased: [Sequence] = [])
    /// The manifest names the outputs instead of the inputs from now on. The rows of `erased` events are
    /// hidden first, so that a crash in between repeats both.
    case swap(compaction: LogIndex, outputs: [SegmentDescriptor], erased: [Sequence] = [])
    /// Files of segments, and state tables, that the archive covers and does not name are removed;
    /// `fetched`: and what is left of takeovers that nobody goes on with.
    case sweep(fetched: Bool)
    /// One more step of pruning the tree, with which a sweep ends.
    case pruneTree
}

/// The durable result of a `CompactionTask`.
package enum CompactionTaskReport: Equatable, Sendable {
    /// More of the index has to be read before an output can be made: the task wants to be handed
    /// over again, behind what waits.
    case preparing(compaction: LogIndex)
    /// In the order of the inputs.
    case made(compaction: LogIndex, [MadeSegment])
    /// An input is damaged, or an output did not fit or was written wrong. No output of the compaction
    /// stays.
    case failed(compaction: LogIndex, ReadFailure)
    case swapped(compaction: LogIndex, Manifest, ExpiredRows)
    /// The same of an estimate.
    case planning
    /// nil where the manifest has no such place.
    case planned(SegmentDescriptor?, SegmentTally, change: DirectoryBytes)
    /// nil if the directory cannot be read.
    case measured(run: LogIndex, DirectoryBytes?)
    /// The segment is damaged, and a run would pass over it.
    case skipped(SegmentDescriptor)
    /// Something that the estimate depends on is damaged.
    case unplanned(ReadFailure)
    case searched(EventSearch.Purpose, from: Sequence, EventSearch.Result)
    case readClocks(ClockHistory, isComplete: Bool)
    case countedCovered(CoverageCount.Result)
    /// In log order; nil if the segment, which begins at `firstIndex`, cannot be read.
    case listedRuns(around: LogIndex, firstIndex: LogIndex, [RunEntry]?)
    /// Whether the segment at this place has to be compacted, as one that is damaged may have.
    case lookedForUsers(place: Int, version: UInt32, describesOthers: Bool)
    /// The tree is not pruned yet; `swept` follows the last step.
    case pruningTree
    case swept

    /// It is for a leader that asked what segments hold, and not of a compaction.
    package var isOfQuestion: Bool {
        switch self {
        case .planning, .planned, .skipped, .unplanned, .lookedForUsers, .searched, .listedRuns,
            .countedCovered, .measured, .readClocks:
            true
        default: false
        }
    }
}

extension Maintainer {
    mutating func perform(
        _ task: CompactionTask
    ) throws(ReadFailure) -> CompactionTaskReport {
        switch task {
        case .make(let inputs, let rules, let tail, let recipe, let readsBack):
            let superseded: SupersededBits?
            do {
                superseded = try supersededBits(for: rules, of: inputs.map(\.segment), tail: tail)
            } catch {
                guard segments(with: tail).contains(where: { error.isDamage(of: $0.file) }) else {
                    throw error
                }
                return try fail(error, rules)
            }
            guard let superseded else { return .preparing(compaction: rules.compaction) }
            return try make(inputs, rules, superseded, recipe, readsBack: readsBack)
        case .plan(let place, let rules, let tail, let storage):
            do {
                guard let bits = try estimatedBits(for: rules, at: place, tail: tail) else {
                    return .planning
                }
                return try plan(place, rules, bits, tail: tail, storage)
            } catch {
                guard segments(with: tail).contains(where: { error.isDamage(of: $0.file) }) else {
                    throw error
                }
                return .unplanned(error)
            }
        case .measure(let run, let last):
            return .measured(run: run, try? DirectoryBytes(of: disk, through: last))
        case .findEvent(let search):
            return .searched(search.purpose, from: search.from, findEvent(search))
        case .readClocks(let history, let tail): return readClocks(history, tail: tail)
        case .countCovered(let page): return .countedCovered(count(page))
        case .listRuns(let index, let tail): return listRuns(around: index, tail: tail)
        case .lookForUsers(let place, let version, let knownUsers, let marks):
            return .lookedForUsers(
                place: place, version: version,
                describesOthers: try describesOthers(than: knownUsers, orNames: marks, at: place))
        case .takeOver(let segments, let compaction, let erased):
            try hideRows(of: erased)
            try takeOver(segments, through: compaction)
            return try swapped(compaction)
        case .swap(let compaction, let outputs, let erased):
            if manifest.compactedThrough < compaction {
                try hideRows(of: erased)
                var next = manifest
                next.replace(with: outputs, through: compaction)
                replacedFiles += replaced(by: outputs)
                if PlantedBug.inputsRemovedEarly.isPlanted { try removeFound(replacedFiles) }
                // Also if no segment changed: a later state table no longer says how to repeat it.
                try store(next)
            }
            return try swapped(compaction)
        case .sweep(let fetched):
            try endPasses()
            try sweep(fetched: fetched)
            return try beginPruningTree()
        case .pruneTree: return try pruneTree() ? .pruningTree : .swept
        }
    }

    private mutating func make(
        _ inputs: [CompactionInput], _ rules: CompactionRules, _ superseded: SupersededBits,
        _ recipe: ColumnRecipe?, readsBack: Bool
    ) throws(ReadFailure) -> CompactionTaskReport {
        let segments: [SegmentDescriptor] = inputs.map(\.segment)
        var inputs: [CompactionInput] = inputs
        do {
            inputs = try MergePlan.groups(
                of: inputs, rules: rules, superseded: superseded, on: disk)
        } catch {
            return try failure(error, of: segments, rules)
        }
        let recycled = try takeRecycled(atMost: inputs.count)
        let root: TreeRoot = try openTree().newestRoot
        // Until the swap, the index would give links to the events that these outputs lose.
        let hasLinks = canLinkColumns && rules.policy != .expire && rules.policy != .dropDamaged
        let columns = recipe.flatMap { hasLinks ? (tables, $0) : nil }
        var makings: [SegmentMaking] = []
        for (place, input) in inputs.enumerated() {
            makings.append(
                SegmentMaking(
                    input: input, rules: rules, superseded: superseded,
                    recycled: place < recycled.count ? recycled[place] : nil,
                    tree: root, manifest: manifest, columns: columns, readsBack: readsBack))
        }
        let results = try run(makings) { () throws(ReadFailure) in try removeFound(replacedFiles) }
        replacedFiles = []
        // Where the output is the input nothing is written over.
        try removeFound(recycled)
        var made: [MadeSegment] = []
        for result in results {
            switch result {
            case .success(let segment): made.append(segment)
            case .failure(let error): return try failure(error, of: segments, rules)
            }
        }
        return .made(compaction: rules.compaction, made)
    }

    /// Throws unless a file is damaged or an output does not fit.
    private func failure(
        _ error: ReadFailure, of inputs: [SegmentDescriptor], _ rules: CompactionRules
    ) throws(ReadFailure) -> CompactionTaskReport {
        guard
            error.isCorrupt || error.isNoSpace
                || inputs.contains(where: { error.isDamage(of: $0.file) })
        else { throw error }
        return try fail(error, rules)
    }

    /// Removes the outputs at once. The entry that abandons the compaction may need their room.
    private func fail(
        _ error: ReadFailure, _ rules: CompactionRules
    ) throws(ReadFailure) -> CompactionTaskReport {
        var outputs: Set<String> = []
        for input in manifest.segments where input.generation < rules.generation {
            let file = FileName.segment(input.firstIndex, generation: rules.generation)
            let places = FileName.places(input.firstIndex, generation: rules.generation)
            let columns = FileName.columns(input.firstIndex, generation: rules.generation)
            outputs.formUnion([file, FileName.temporary(ofSegmentFile: file), places, columns])
        }
        try onDisk { disk throws(DiskError) in
            try disk.remove(try disk.list().filter(outputs.contains))
        }
        return .failed(compaction: rules.compaction, error)
    }

    /// On threads of their own where there are some, with `work` beside them; else one behind the
    /// other.
    private func run(
        _ makings: [SegmentMaking], beside work: () throws(ReadFailure) -> Void
    ) throws(ReadFailure) -> [Result<MadeSegment, ReadFailure>] {
        var worked: Result<Void, ReadFailure>?
        let results = runTogether?(makings) { worked = Result(catching: work) }
        if let worked { try worked.get() } else { try work() }
        return results
            ?? makings.map { making in
                Result { () throws(ReadFailure) in try making.run(on: disk) }
            }
    }

    private mutating func takeOver(
        _ segments: [SegmentDescriptor], through compaction: LogIndex
    ) throws(ReadFailure) {
        try removeFetched(except: segments)
        // After an undone compaction, a segment with other content may have had the same name.
        try removeFound(segments.map(\.columns))
        try onDisk { disk throws(DiskError) in
            try FetchedFiles.verify(segments, on: disk)
            try FetchedFiles.adopt(segments, on: disk)
        }
        var next = manifest
        next.replace(with: segments, through: compaction)
        try store(next)
    }

    private mutating func plan(
        _ place: Int, _ rules: CompactionRules, _ superseded: SupersededBits,
        tail: [SegmentDescriptor], _ storage: SettledStorage
    ) throws(ReadFailure) -> CompactionTaskReport {
        let segments = segments(with: tail)
        guard place < segments.count else { return .planned(nil, SegmentTally(), change: .init()) }
        if place == 0 { forecastSamples = ForecastSamples() }
        // A compaction may have replaced the segment since the estimate began.
        var rules = rules
        rules.generation = segments[place].generation + 1
        let input = CompactionInput(segments[place], after: place > 0 ? segments[place - 1] : nil)
        let compaction = SegmentCompaction(
            disk: disk, input: input.segment, after: input.before, rules: rules,
            superseded: superseded)
        let isArchived = place < manifest.segments.count
        let forecast = SegmentForecast(
            segment: input.segment, place: place, isArchived: isArchived, rules: rules,
            storage: storage, tables: tables, disk: disk)
        do throws(ReadFailure) {
            do throws(ReadFailure) {
                let (tally, change) = try forecast.run(compaction, samples: &forecastSamples)
                return .planned(input.segment, tally, change: change)
            } catch  where isArchived && error.isDamage(of: input.segment.file) {
                guard rules.policy == .dropDamaged else { return .skipped(input.segment) }
                let salvage = SegmentSalvage(
                    input: input, manifest: manifest, tree: try openTree().newestRoot, disk: disk)
                let tally = try salvage.run(compaction, isWritten: false).tally
                return .planned(input.segment, tally, change: try forecast.salvaged(tally))
            }
        } catch {
            guard error.isCorrupt || error.isUnreadable else { throw error }
            return .unplanned(error)
        }
    }

    /// Reads only the segment's entries with commands.
    private func describesOthers(
        than knownUsers: Set<UserID>, orNames marks: Set<Digest>, at place: Int
    ) throws(ReadFailure) -> Bool {
        guard place < manifest.segments.count else { return false }
        let segment = manifest.segments[place]
        let erasesQuotes: Bool = marks.contains(where: RecordErasure.isMark)
        do {
            let places = try ArchiveReader(disk: disk).places(of: place, in: manifest)
            var index = segment.firstIndex
            while index <= segment.lastIndex {
                let entry = places.place(of: index, term: manifest.term(at: index))
                index = entry.header.index.next
                guard [.directory, .erase].contains(entry.header.kind) else { continue }
                let read = try LogReader(disk: disk).read(entry)
                if read.header.recordCount > 0,
                    RecordOrigin(at: read.header.bodyRange.lowerBound, in: read.bytes.span)?
                        .isOfOthers(than: knownUsers) == true
                {
                    return true
                }
                guard read.header.kind == .directory else { continue }
                // An unreadable command could contain anything, so it counts as a match.
                guard let command = try? read.directoryCommand() else { return true }
                if let user = command.describedUser, !knownUsers.contains(user) { return true }
                if erasesQuotes, command.withoutQuotedText != nil { return true }
                switch command.change {
                case .addHold(let id, _), .removeHold(let id):
                    if !id.uniqueID.isEmpty, marks.contains(id.mark) { return true }
                default: break
                }
            }
            return false
        } catch {
            guard error.isCorrupt || error.isDamage(of: segment.file) else { throw error }
            return true
        }
    }

    /// The files of this manifest's segments that `outputs` replace.
    private func replaced(by outputs: [SegmentDescriptor]) -> [String] {
        var files: [String] = []
        for (place, output) in outputs.enumerated() where place == 0 || outputs[place - 1] != output
        {
            let inputs: Range<Int> = manifest.places(
                overlapping: output.firstIndex...output.lastIndex)
            for input in manifest.segments[inputs] where input.file != output.file {
                files += [input.file, input.places, input.columns]
            }
        }
        return files
    }

    /// Takes segments out of what is to be removed, to be written over.
    private mutating func takeRecycled(atMost count: Int) throws(ReadFailure) -> [String] {
        let segments = replacedFiles.filter { FileName.segment(named: $0) != nil }
        let recycled = Array(try found(segments).prefix(count))
        replacedFiles.removeAll { recycled.contains($0) }
        return recycled
    }

    private func removeFound(_ files: [String]) throws(ReadFailure) {
        let found = try found(files)
        try onDisk { disk throws(DiskError) in try disk.remove(found) }
    }

    /// Those of the files that are there.
    private func found(_ files: [String]) throws(ReadFailure) -> [String] {
        var found: [String] = []
        try onDisk { disk throws(DiskError) in
            for file in files where try disk.byteCount(of: file) != nil { found.append(file) }
        }
        return found
    }

    private mutating func sweep(fetched: Bool) throws(ReadFailure) {
        let left = try filesLeft(fetched: fetched)
        replacedFiles = []
        try onDisk { disk throws(DiskError) in try disk.remove(left) }
    }

    /// Files of segments, and state tables, that the archive covers and does not name.
    private func filesLeft(fetched: Bool) throws(ReadFailure) -> [String] {
        var named = Set(manifest.segments.flatMap { [$0.file, $0.places, $0.columns] })
        for segment in manifest.segments.suffix(StateTableFile.keptCount) {
            named.insert(FileName.state(segment.lastIndex))
        }
        do {
            return try disk.list().filter { name in
                guard !named.contains(name) else { return false }
                let index = FileName.archivedSegment(named: name) ?? FileName.state(named: name)
                let isReplaced = index.map { $0 <= manifest.lastIndex } ?? false
                return isReplaced || FileName.isColumns(name)
                    || fetched && (FetchedFiles.isName(name) || FetchedFiles.isReplacedName(name))
                    || name == FileName.erasedRows && tables.expired.erased.isEmpty
            }
        } catch { throw .disk(error) }
    }
}
