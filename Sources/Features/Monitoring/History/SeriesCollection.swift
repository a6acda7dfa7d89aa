import PeerWire
import Records

// Invariant: where a limit cuts a series, its newest runs stay and none between them is missing.

/// Bounds the memory of a `HistoryReader`. Beyond each one its result is incomplete.
package struct HistoryLimits: Sendable {
    /// Pairs of a script and a host, and the bytes of their names. Those recorded last are kept.
    package var series: Int = RunSelection.periodLimit
    package var nameBytes: Int = 16 * 1_024 * 1_024
    /// Runs of all series. The longest series lose their oldest runs.
    package var runs: Int = 3_000_000
    /// Runs of one series.
    package var seriesRuns: Int = 1_000_000

    package init() {}
}

/// The runs that a `HistoryReader` has received, by script and host.
struct SeriesCollection: Sendable {
    struct Series: Sendable {
        let key: RevisionKey
        let script: ScriptKey
        let hostName: [UInt8]
        /// The runs in the order received, mostly newest first. `sort` puts them in ascending
        /// order.
        var runs: [CountedRun] = []
        /// The earliest start that was asked for.
        var since: Timestamp
        /// The runs that started before that, and the last start among them.
        var earlierCount: UInt64 = 0
        var lastEarlierStart: Timestamp = .absent
        /// The oldest run that is left, if a limit has removed any.
        var oldestKept: CountedRun?
    }

    /// Runs with the same start among which an earlier revision looks for its open run.
    private static let sameStartLimit: Int = 64

    private let limits: HistoryLimits
    private var indexes: [RevisionKey: Int] = [:]
    private var nameBytes: Int = 0
    private var runCount: Int = 0
    /// `limits.seriesRuns`, or less once all series together had too many runs.
    private var seriesRuns: Int
    var all: [Series] = []
    /// A series was left out.
    private(set) var hasOverflowed: Bool = false

    init(_ limits: HistoryLimits) {
        self.limits = limits
        seriesRuns = max(limits.seriesRuns, 1)
    }

    var heldBytes: Int {
        let runs: Int = all.reduce(0) { $0 + $1.runs.capacity }
        return nameBytes + all.count * 400 + runs * MemoryLayout<CountedRun>.stride
    }

    /// `since`: for a series that is new.
    mutating func add(_ part: RunSeries, since: Timestamp) {
        guard part.script.fileName != LooseNote.fileName else { return }
        guard let index = indexes[part.key] ?? insert(part, since: since) else { return }
        all[index].earlierCount += UInt64(part.earlierCount)
        all[index].lastEarlierStart = max(all[index].lastEarlierStart, part.lastEarlierStart)
        var runs: [CountedRun] = part.runs
        if let oldest = all[index].oldestKept { runs.removeAll { $0.precedes(oldest) } }
        all[index].runs += runs
        runCount += runs.count
        trim(index)
        while runCount > limits.runs, seriesRuns > 1 {
            seriesRuns = max(seriesRuns * 7 / 8, 1)
            for other in all.indices { trim(other) }
        }
    }

    private mutating func insert(_ part: RunSeries, since: Timestamp) -> Int? {
        let script: ScriptKey = part.script
        let bytes: Int =
            script.application.count + script.fileName.count + script.scriptName.count
            + part.hostName.count
        guard all.count < min(limits.series, RunSelection.periodLimit),
            nameBytes + bytes <= limits.nameBytes, !hasOverflowed
        else {
            hasOverflowed = true
            return nil
        }
        nameBytes += bytes
        indexes[part.key] = all.count
        all.append(Series(key: part.key, script: script, hostName: part.hostName, since: since))
        return all.count - 1
    }

    private mutating func trim(_ index: Int) {
        guard all[index].runs.count > seriesRuns else { return }
        runCount -= all[index].runs.count - seriesRuns
        all[index].runs.sort { $1.precedes($0) }
        all[index].runs = Array(all[index].runs.prefix(seriesRuns))
        all[index].oldestKept = all[index].runs.last
    }

    /// Ends open runs by `part`, which has revisions that are finished or `ok`. The runs must be sorted.
    ///
    /// One that is not among the runs was superseded. It ends the next open run with its start, because
    /// a start that arrives after its stop does not open the run again.
    mutating func endRuns(by part: RunSeries) {
        guard let index = indexes[part.key] else { return }
        for ending in part.runs.sorted(by: { $0.sequence > $1.sequence }) {
            let first: Int = all[index].runs.firstIndex(whereRising: { !$0.precedes(ending) })
            guard first < all[index].runs.count else { continue }
            let isNewest: Bool = all[index].runs[first].sequence == ending.sequence
            let open: Int? = all[index].runs[first...].prefix(isNewest ? 1 : Self.sameStartLimit)
                .firstIndex { $0.isOpen && $0.start == ending.start }
            guard let open else { continue }
            all[index].runs[open].isFailed = ending.isFailed
            all[index].runs[open].duration =
                ending.hasStopped ? ending.duration : CountedRun.withoutDuration
        }
    }

    mutating func sort() {
        for index in all.indices {
            all[index].runs.reverse()
            all[index].runs.sort { $0.precedes($1) }
        }
    }
}
