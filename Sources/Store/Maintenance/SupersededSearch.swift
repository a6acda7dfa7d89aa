import BugZoo
import Compaction
import Records
import RevisionTables
import SegmentLog

/// Finds what a compaction or an estimate has to know about other revisions of its events. One pass
/// over the index serves all steps of a run.
struct SupersededSearch {
    /// All that the result depends on, besides the rows.
    struct Question: Equatable {
        let policy: CompactionPolicy
        let cut: Sequence
        /// The cluster's and those of applications, in ascending order; empty if they decide nothing here.
        let timeBounds: [Timestamp]
        /// With `latest:DAYS`: later revisions supersede none, so a read as of any moment since finds
        /// the revision that was current then.
        let supersedingUntil: Timestamp?
        let holdsChangedAt: LogIndex

        init(_ rules: CompactionRules) {
            policy = rules.policy
            cut = rules.cut
            let hasPeriod = policy == .latest && rules.timeBound.microseconds != .max
            supersedingUntil = hasPeriod ? rules.timeBound : nil
            holdsChangedAt = rules.cases.changedAt
            let all: [Timestamp] = [rules.timeBound] + rules.expiry.applications.map(\.timeBound)
            timeBounds =
                policy == .expire || policy == .newerThan
                ? Set(all.map(\.microseconds)).sorted().map { Timestamp(microseconds: $0) } : []
        }
    }

    enum Stage {
        /// The next pass over the index has yet to begin.
        case waiting
        /// Not with time bounds, whose own pass finds them.
        case findingPinned(ContinuedPass)
        case findingSuperseded(SupersededPass)
        case findingContinued(ContinuedPass)
        case superseded(SequenceBits)
        case continued(ContinuedPass.Result)
    }

    let question: Question
    /// Revisions from this sequence on supersede none. It is set before the first pass.
    var end: Sequence = .zero
    var stage: Stage = .waiting
    var coverage: CoverageScan = .init()
    var openRuns: OpenRunScan = .init()
    /// The result of `findingPinned`.
    var pinned: SequenceBits?

    var isPassing: Bool {
        switch stage {
        case .findingPinned, .findingSuperseded, .findingContinued: true
        case .waiting, .superseded, .continued: false
        }
    }

    /// Whether the result holds after a step of an expiry: see `ContinuedPass`.
    var outlastsExpiry: Bool { question.policy == .expire }

    mutating func step(byteBudget: Int, disk: some Disk) throws(IndexFailure) {
        switch stage {
        case .findingSuperseded(var pass):
            // Lets go of the pass, so that its bitmap is not copied.
            stage = .superseded(SequenceBits())
            let found: SequenceBits? = try pass.step(byteBudget: byteBudget, disk: disk)
            stage = found.map { .superseded($0) } ?? .findingSuperseded(pass)
        case .findingContinued(var pass):
            stage = .superseded(SequenceBits())
            let found: ContinuedPass.Result? = try pass.step(byteBudget: byteBudget, disk: disk)
            stage = found.map { .continued($0) } ?? .findingContinued(pass)
        case .findingPinned(var pass):
            stage = .waiting
            pinned = try pass.step(byteBudget: byteBudget, disk: disk)?.pinned
            if pinned == nil { stage = .findingPinned(pass) }
        case .waiting, .superseded, .continued: break
        }
    }

    /// The result for the events in `range`; nil while the pass is under way.
    func bits(in range: Range<Sequence>) -> SupersededBits? {
        var bits: SupersededBits
        switch stage {
        case .waiting, .findingPinned, .findingSuperseded, .findingContinued: return nil
        case .superseded(let found):
            let (first, words): (Sequence, [UInt64]) = found.bitmap(of: range)
            bits = SupersededBits(first: first, words: words)
            bits.pinned = Set(pinned?.elements(in: range) ?? [])
            bits.openRuns = openRuns.found
        case .continued(let found):
            let (first, words) = found.outdated.bitmap(of: range)
            bits = SupersededBits(first: first, words: words)
            bits.continued = found.continued(in: range)
            bits.continuedStops = found.continuedStops(in: range)
            bits.pinned = Set(found.pinned.elements(in: range))
        }
        bits.pinnedIDs = coverage.revisedIDs
        return bits
    }
}

extension Maintainer {
    /// The index's revision data about the events of `inputs`; nil when that takes another step.
    mutating func supersededBits(
        for rules: CompactionRules, of inputs: [SegmentDescriptor], tail: [SegmentDescriptor]
    ) throws(ReadFailure) -> SupersededBits? {
        var search: SupersededSearch? = superseded.take()
        let bits: SupersededBits? = try advance(&search, for: rules, of: inputs, tail: tail)
        superseded = search
        try removeTables()
        return bits
    }

    /// The same for an estimate of the segment at `offset`. Its cut may lie in `tail`.
    mutating func estimatedBits(
        for rules: CompactionRules, at offset: Int, tail: [SegmentDescriptor]
    ) throws(ReadFailure) -> SupersededBits? {
        var search: SupersededSearch? = estimated.take()
        let inputs: [SegmentDescriptor] = Array(segments(with: tail).dropFirst(offset).prefix(1))
        let bits: SupersededBits? = try advance(&search, for: rules, of: inputs, tail: tail)
        estimated = search
        try removeTables()
        return bits
    }

    private func advance(
        _ search: inout SupersededSearch?, for rules: CompactionRules,
        of inputs: [SegmentDescriptor], tail: [SegmentDescriptor]
    ) throws(ReadFailure) -> SupersededBits? {
        let question = SupersededSearch.Question(rules)
        guard rules.policy == .latest || !question.timeBounds.isEmpty || !rules.cases.isEmpty,
            let first = inputs.first, let last = inputs.last
        else { return SupersededBits(words: []) }
        var current: SupersededSearch = search.take() ?? SupersededSearch(question: question)
        if current.question != question { current = SupersededSearch(question: question) }
        defer { search = current }
        try advance(&current.coverage, for: rules, tail: tail)
        guard current.coverage.next >= rules.cases.end else { return nil }
        if case .waiting = current.stage {
            current.end = question.cut
            if let time = question.supersedingUntil {
                current.end = min(question.cut, try firstSequence(since: time, tail: tail))
            }
            current.stage = try nextStage(of: current, tail: tail)
        }
        do throws(IndexFailure) {
            try current.step(byteBudget: supersededStepBytes, disk: disk)
        } catch {
            throw try discarding(error)
        }
        if rules.policy == .latest, rules.keepsStops, case .superseded(let bits) = current.stage,
            !bits.isEmpty,
            try !current.openRuns.advance(to: current.end, skipping: bits, tail: tail, self)
        {
            return nil
        }
        return current.bits(in: first.firstSequence..<last.nextSequence)
    }

    private func nextStage(
        of search: SupersededSearch, tail: [SegmentDescriptor]
    ) throws(ReadFailure) -> SupersededSearch.Stage {
        let question: SupersededSearch.Question = search.question
        let covered: SequenceBits = search.coverage.covered
        let needsPinned: Bool = search.pinned == nil && !covered.isEmpty
        // A hold on a revision within the period still keeps the earlier ones.
        let end: Sequence = needsPinned ? question.cut : search.end
        let tailRows: SegmentRows? = try rows(of: tail, before: end)
        let wanted: Sequence = PlantedBug.cutIgnored.isPlanted ? tables.nextSequence : end
        let cut: Sequence = tailRows == nil ? min(wanted, tables.nextSequence) : end
        var bounds: [ContinuedPass.Bound] = []
        for time in question.timeBounds {
            let sequence: Sequence = try firstSequence(since: time, tail: tail)
            bounds.append(ContinuedPass.Bound(time: time, sequence: sequence))
        }
        do throws(IndexFailure) {
            guard !bounds.isEmpty || needsPinned else {
                return .findingSuperseded(
                    try SupersededPass(tables, tail: tailRows, cut: cut, disk: disk))
            }
            let pass = try ContinuedPass(
                tables, tail: tailRows, cut: cut, bounds: bounds, covered: covered, disk: disk)
            return bounds.isEmpty ? .findingPinned(pass) : .findingContinued(pass)
        } catch {
            throw try discarding(error)
        }
    }

    /// Divides the events that have rows into those recorded before `time` and the others. Within a
    /// pruned entry it is not exact, and need not be.
    private func firstSequence(
        since time: Timestamp, tail: [SegmentDescriptor]
    ) throws(ReadFailure) -> Sequence {
        if let offset = manifest.place(since: time) {
            return try ArchiveReader(disk: disk).places(of: offset, in: manifest)
                .firstSequence(since: time)
        }
        var found: Sequence = manifest.nextSequence
        for segment in segments(with: tail).dropFirst(manifest.segments.count) {
            try walk(segment) { step, _ throws(ReadFailure) in
                let ahead: Int64 = time.microseconds - step.header.timestamp.microseconds
                guard ahead > 0 else { return false }
                found = step.header.firstSequence.advanced(
                    by: min(Int(ahead), step.header.recordCount))
                return true
            }
        }
        return found
    }

    /// The rows of the events before `cut` that no table has yet; nil if there are none.
    private func rows(
        of tail: [SegmentDescriptor], before cut: Sequence
    ) throws(ReadFailure) -> SegmentRows? {
        guard !tail.isEmpty, tables.nextSequence < cut else { return nil }
        var rows = SegmentRows(seed: tables.seed, within: tables.nextSequence..<cut)
        for segment in segments(with: tail).dropFirst(manifest.segments.count) {
            try walk(segment) { step, walk throws(ReadFailure) in
                try rows.append(step, of: walk)
                return true
            }
        }
        return rows
    }
}
