import Bytes
package import PeerWire
package import Records

// Invariants:
// - all passes read the newest revisions as of one sequence, the newest events first
// - the periods that are asked for one series adjoin, so no run comes twice
// - a complete history has exactly the runs of the `HistoryWindow`, however many passes it took

/// Reads the recent runs of every script. Ask `question` and feed `take` until `isOver`.
///
/// The first pass lists the runs of the last days, and counts the earlier ones. Further passes fetch what
/// rare and stopped scripts lack. If runs look open, one pass finds those that have ended all the same.
/// Then the last runs that announce a `next_due` are read, pinged starts that look retried, and the last
/// results of hosts with open runs.
///
/// A run takes 24 bytes. Beyond `HistoryLimits` the history loses the oldest runs or whole scripts, and
/// is marked incomplete.
package struct HistoryReader: Sendable {
    private enum Step {
        case runs
        /// Finds the runs that a note or an earlier revision has ended, which nodes list as running.
        case endings
        /// Finds the last runs whose notes mention `next_due`, because reading a record costs its whole entry.
        case announcements
        case records
        case over
    }

    /// Bytes of runs after which a slice ends. Posts wait while the loops copy one.
    private static let sliceBytes: UInt32 = 1_024 * 1_024
    /// The last pass fetches all earlier runs of the series that still lack some.
    private static let passLimit: Int = 4
    /// So few earlier runs are fetched without an estimate.
    private static let fewRuns: UInt64 = 128
    /// So few last runs are read without searching for announcements first.
    private static let fewRecords: Int = 8

    private let window: HistoryWindow
    private var step: Step = .runs
    private var passCount: Int = 1
    private var selection: RunSelection = .init()
    /// The sequences that the current pass has yet to read.
    private var from: Sequence = .zero
    private var until: Sequence?
    private var end: Sequence?
    private var series: SeriesCollection
    /// The last runs of each series, and whether they mention `next_due`.
    private var lastRuns: [Sequence: Bool] = [:]
    private var lookup: RunLookup = .init([])
    /// Whether `lookup` has been given the earlier successes of `lastResults`.
    private var hasAskedForEarlierResults: Bool = false
    /// Why it is over without a result.
    package private(set) var failure: String?
    /// False if a limit, damage or `stop` has cut the histories.
    package private(set) var isComplete: Bool = true
    /// In ascending order of application, file and script. Empty until it is over.
    package private(set) var histories: [ScriptHistory] = []

    /// `before`: only events before it, by their newest revisions as of then.
    package init(
        now: Timestamp, days: Int = HistoryWindow.standardDays, before: Sequence? = nil,
        limits: HistoryLimits = HistoryLimits()
    ) {
        window = HistoryWindow(now: now, days: days)
        series = SeriesCollection(limits)
        (until, end) = (before, before)
        selection.seed = UInt64(bitPattern: now.microseconds)
        selection.since = window.since([now])
    }

    package var isOver: Bool { step == .over }

    package var heldBytes: Int { series.heldBytes + lookup.heldBytes }

    /// `filter` selects the runs, and must be the same each time.
    package func question(_ filter: EventFilter) -> SliceRequest {
        guard step != .records else { return lookup.question(reach: filter.reach) }
        var wanted: EventFilter = filter
        wanted.newestBefore = end ?? .greatest
        if step == .announcements {
            wanted = EventFilter()
            wanted.reach = filter.reach
            wanted.search = TextCondition(term: RunNotes.nextDueName, in: .notes)
        } else if step == .endings {
            wanted = EventFilter()
            wanted.reach = filter.reach
            wanted.since = selection.periods.lazy.map(\.starts.lowerBound).min()
            wanted.require(.any([.term(.finished), .term(.outcome(.ok))]))
        }
        let plausible: Range<Timestamp> = window.plausibleStarts
        let latest: Timestamp =
            selection.periods.lazy.map(\.starts.upperBound).max() ?? plausible.upperBound
        wanted.resources = .auditEvents
        wanted.since = max(wanted.since ?? .absent, plausible.lowerBound)
        wanted.untilTime = min(wanted.untilTime ?? latest, latest, plausible.upperBound)
        var request = SliceRequest(
            from: from, until: until, form: .runs, byteLimit: Self.sliceBytes, filter: wanted)
        request.isFalling = true
        request.runs = selection
        return request
    }

    /// `end`: where the log ended when the first slice was read.
    package mutating func take(_ slice: Slice, end: Sequence) {
        guard step != .over else { return }
        if slice.isGap { isComplete = false }
        guard step != .records else { return takeRecords(slice) }
        let rows: [UInt8] = slice.rows
        guard slice.head.outcome == .found || slice.isGap else {
            return fail("A node could not read the runs.")
        }
        guard let parts = slice.isGap ? [] : try? RunSeries.list(rows.span, seed: selection.seed)
        else {
            return fail("A node sent malformed runs.")
        }
        self.end = min(self.end ?? end, end)
        for part in parts {
            if step == .runs {
                series.add(part, since: selection.since)
            } else if step == .endings {
                series.endRuns(by: part)
            } else {
                for run in part.runs where lastRuns[run.sequence] != nil {
                    lastRuns[run.sequence] = true
                }
            }
        }
        until = min(slice.head.next, until ?? end)
        guard slice.head.next <= from else { return }
        if step == .runs {
            endPass()
        } else if step == .endings {
            findAnnouncements()
        } else {
            read(lastRuns.filter(\.value).map(\.key))
        }
    }

    /// Ends it with what it has.
    package mutating func stop() {
        guard step != .over else { return }
        isComplete = false
        if step == .runs { series.sort() }
        finish()
    }

    private mutating func fail(_ reason: String) {
        (failure, isComplete, step) = (reason, false, .over)
    }

    // MARK: Earlier runs

    private mutating func endPass() {
        selection.periods = []
        for index in series.all.indices where passCount < Self.passLimit {
            guard let starts = missingStarts(of: series.all[index]) else { continue }
            selection.periods.append(.init(series: series.all[index].key, starts: starts))
            series.all[index].since = starts.lowerBound
            series.all[index].earlierCount = 0
            series.all[index].lastEarlierStart = .absent
        }
        guard !selection.periods.isEmpty else { return findEndings() }
        passCount += 1
        until = end
    }

    /// The range of start times to fetch next for a series; nil if it needs no more.
    private func missingStarts(of one: SeriesCollection.Series) -> Range<Timestamp>? {
        guard one.earlierCount > 0, one.oldestKept == nil else { return nil }
        let needed = window.since(one.runs.map(\.startedAt).sorted(by: >) + [one.lastEarlierStart])
        let missing: Int = HistoryWindow.leastRuns - one.runs.count
        guard missing > 0 || one.lastEarlierStart >= needed else { return nil }
        let plausible: Range<Timestamp> = window.plausibleStarts
        var since: Timestamp = min(needed, one.since)
        if one.earlierCount <= Self.fewRuns || passCount + 1 == Self.passLimit {
            since = .absent
        } else if missing > 0 {
            // Twice the time that the missing runs would take at the rate of the known ones.
            let known: Double = Double(window.now.microseconds) - Double(one.since.microseconds)
            let estimate: Double =
                one.runs.isEmpty
                ? Double(2 * window.microseconds)
                : 2 * known * Double(missing) / Double(one.runs.count)
            let distance = Int(min(max(estimate, 0), 1e18))
            since = min(since, one.lastEarlierStart.advanced(byMicroseconds: -distance))
        }
        return since < one.since && plausible.lowerBound < one.since ? since..<one.since : nil
    }

    // MARK: Endings and announcements

    private mutating func findEndings() {
        series.sort()
        for one in series.all {
            guard let first = one.runs.first(where: \.isOpen),
                let last = one.runs.last(where: \.isOpen)
            else { continue }
            let starts: Range<Timestamp> =
                first.startedAt..<last.startedAt.advanced(byMicroseconds: 1)
            selection.periods.append(.init(series: one.key, starts: starts))
        }
        guard !selection.periods.isEmpty else { return findAnnouncements() }
        (step, until) = (.endings, end)
    }

    private mutating func findAnnouncements() {
        selection.periods = []
        for one in series.all {
            let runs: ArraySlice<CountedRun> = one.runs.suffix(HistoryWindow.announcingRuns)
            guard let first = runs.first, let last = runs.last else { continue }
            for run in runs { lastRuns[run.sequence] = false }
            let starts: Range<Timestamp> =
                first.startedAt..<last.startedAt.advanced(byMicroseconds: 1)
            selection.periods.append(.init(series: one.key, starts: starts))
        }
        guard lastRuns.count > Self.fewRecords, let first = lastRuns.keys.min() else {
            return read(Array(lastRuns.keys))
        }
        (step, from, until) = (.announcements, first, end)
    }

    private mutating func read(_ sequences: [Sequence]) {
        let starts = series.all.flatMap { RetriedStart.candidates(among: $0.runs, of: $0.script) }
        let results = series.all.flatMap { lastResults(among: $0.runs) }
        (step, lookup) = (.records, RunLookup(sequences + starts + results))
        if lookup.isOver { finish() }
    }

    /// The runs whose notes tell whether a host's open runs are alive. They include earlier successes
    /// if the last one is dated in the future, or once its note has been read and does not know.
    private func lastResults(among runs: [CountedRun]) -> [Sequence] {
        guard runs.contains(where: \.isOpen) else { return [] }
        let needsEarlier = runs.last(where: \.hasSucceeded).map {
            $0.startedAt > window.now || lookup[$0.sequence]?.overlap == RunNotes.unknownOverlap
        }
        let count = needsEarlier == true ? JobRuns.resultLimit : 1
        let successes = runs.reversed().lazy.filter(\.hasSucceeded).prefix(count)
        return (successes + [runs.last(where: \.hasStopped)].compactMap { $0 }).map(\.sequence)
    }

    private mutating func takeRecords(_ slice: Slice) {
        lookup.take(slice)
        if let reason = lookup.failure { return fail(reason) }
        if lookup.isOver, !hasAskedForEarlierResults {
            hasAskedForEarlierResults = true
            lookup.add(series.all.flatMap { lastResults(among: $0.runs) })
        }
        if lookup.isOver { finish() }
    }

    private mutating func finish() {
        var hosts: [ScriptKey: [HostHistory]] = [:]
        for index in series.all.indices {
            let excess: Int = window.excess(of: series.all[index].runs)
            // A limit that took only runs before the window took nothing.
            if series.all[index].oldestKept != nil, excess == 0 { isComplete = false }
            series.all[index].runs.removeFirst(excess)
            let one: SeriesCollection.Series = series.all[index]
            guard !one.runs.isEmpty else { continue }
            let announcer: RunRecord? = one.runs.suffix(HistoryWindow.announcingRuns)
                .compactMap { lookup[$0.sequence] }.last { $0.nextDue != nil }
            var host = HostHistory(
                hostName: one.hostName, runs: one.runs, nextDue: announcer?.nextDue,
                announcedAt: announcer?.run.startedAt)
            host.identifiedStarts = RetriedStart.candidates(among: one.runs, of: one.script).filter
            {
                lookup[$0].map { RetriedStart.hasRunID($0.uniqueID) } ?? false
            }
            for run in lastResults(among: one.runs) {
                host.overlaps[run] = lookup[run]?.overlap
            }
            hosts[one.script, default: []].append(host)
        }
        histories = hosts.map { key, list in
            ScriptHistory(
                key: key, hosts: list.sorted { $0.hostName.lexicographicallyPrecedes($1.hostName) })
        }
        histories.sort { Self.precedes($0.key, $1.key) }
        if series.hasOverflowed { isComplete = false }
        (step, lookup) = (.over, RunLookup([]))
    }

    private static func precedes(_ left: ScriptKey, _ right: ScriptKey) -> Bool {
        if left.application != right.application {
            return left.application.lexicographicallyPrecedes(right.application)
        }
        if left.fileName != right.fileName {
            return left.fileName.lexicographicallyPrecedes(right.fileName)
        }
        return left.scriptName.lexicographicallyPrecedes(right.scriptName)
    }
}

extension RetriedStart {
    /// The open runs among a host's last that are worth reading to see whether they have a `rid`.
    fileprivate static func candidates(among runs: [CountedRun], of script: ScriptKey) -> [Sequence]
    {
        guard script.fileName == fileName else { return [] }
        return runs.suffix(JobRuns.openLimit).filter(\.isOpen).suffix(16).map(\.sequence)
    }
}
