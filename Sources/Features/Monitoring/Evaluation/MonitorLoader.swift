import Bytes
import PeerWire
import Records

/// The runs that some monitors start from.
struct LoadedRuns: Sendable {
    struct OpenRun: Sendable {
        /// `TrackedRun.id`.
        let id: UInt64
        let recordedAt: Timestamp?
    }

    var histories: [ScriptHistory] = []
    var openRuns: [Sequence: OpenRun] = [:]
    /// `TrackedRun.suppressedAt` and `reportedAt` of the runs whose records were read.
    var suppressed: [Sequence: Timestamp] = [:]
    var reported: [Sequence: Timestamp] = [:]
    /// When those were recorded that had started over a day before.
    var backdated: [Sequence: Timestamp] = [:]
    /// The open ones that an `EndingWriter` has sent.
    var promisingEnds: Set<Sequence> = []
    /// The `next_due` times of the runs whose records were read.
    var dueTimes: [Sequence: Timestamp] = [:]
    /// `RunNotes.overlap` of the same runs.
    var overlaps: [Sequence: Int] = [:]
    /// False if a limit or damage has cut the histories.
    var isComplete: Bool = true

    mutating func keepTimes(of run: CountedRun, _ item: SliceRecords.Item, in bytes: Span<UInt8>) {
        if item.record.suppressesAlerts { suppressed[item.sequence] = item.receivedAt }
        reported[item.sequence] = run.reportedAt(item, in: bytes)
        if run.startedAt < item.receivedAt.daysBefore(1) {
            backdated[item.sequence] = item.receivedAt
        }
        if run.isOpen, EndingWriter.hasWritten(item.record, in: bytes) {
            promisingEnds.insert(item.sequence)
        }
        overlaps[item.sequence] = RunNotes.overlap(of: item.record, in: bytes)
    }
}

/// Reads the histories of monitors as of one sequence. Ask `question` and feed `take` until it has a `result`.
///
/// After the runs it reads which of them meet the `failed_query`, then the records of open runs and of each
/// host's last runs, and then the stops of those whose newest revision may be a start that came late. Only
/// a record tells whether its run was in the future when it was recorded. Such runs are moved back.
struct MonitorLoader: Sendable {
    private enum Step: Sendable { case runs, failures, records, stops }

    /// An open run with earlier revisions.
    private struct Revised: Sendable {
        let run: CountedRun
        let uniqueID: [UInt8]
        /// The sequence before which its stop is looked for.
        var until: Sequence
    }

    /// The newest open runs whose unique_ids are read. Others are recognized by their starts.
    private static let openLimit: Int = 32_768
    /// The newest of those that are searched for an earlier stop. Others count as open.
    private static let revisedLimit: Int = 512
    /// Records after which it stops looking for misdated runs. Others count as they are dated.
    private static let recordLimit: Int = 262_144
    private static let sliceBytes: UInt32 = 1 << 20

    private let plan: MonitorPlan
    private let query: QueryExpression
    private let now: Timestamp
    private let days: Int
    /// nil for the end of the log.
    private(set) var before: Sequence?
    private var step: Step = .runs
    private var reader: HistoryReader
    private var loaded: LoadedRuns = .init()
    /// Runs whose records are left to read, in descending order.
    private var unread: [Sequence] = []
    /// Runs whose records have been asked for.
    private var asked: Set<Sequence> = []
    /// Runs among the records being read whose start times needed correcting.
    private var misdated: [Sequence: CountedRun] = [:]
    /// The least number of a host's last runs that are read together. It grows while some are misdated.
    private var width: Int = 1
    private var revised: [Revised] = []
    /// The finished revisions that late starts have replaced, by the sequences of the starts.
    private var stops: [Sequence: CountedRun] = [:]
    private(set) var result: Result<LoadedRuns, MonitorFault>?

    /// `query` selects at least the runs of `plan`.
    init(_ plan: MonitorPlan, query: QueryExpression, days: Int, before: Sequence?, now: Timestamp)
    {
        self.plan = plan
        self.query = query
        self.days = days
        self.before = before
        self.now = now
        reader = HistoryReader(now: now, days: days, before: before)
    }

    var heldBytes: Int {
        reader.heldBytes + loaded.openRuns.count * 48
            + (asked.count + loaded.suppressed.count + loaded.reported.count
                + loaded.backdated.count) * 16
            + loaded.histories.reduce(0) { sum, history in
                history.hosts.reduce(sum) {
                    $0 + 128 + $1.runs.count * MemoryLayout<CountedRun>.stride
                }
            }
    }

    func question(reach: EventReach) -> SliceRequest {
        var filter = EventFilter()
        filter.reach = reach
        switch step {
        case .runs:
            filter.require(query)
            return reader.question(filter)
        case .failures:
            if plan.mayJoinQueries { filter.require(query) }
            filter.require(plan.failedQuery ?? .any([]))
            return reader.question(filter)
        case .records:
            let named: [Sequence] = unread.suffix(SliceRequest.nameLimit).reversed()
            var request = SliceRequest(
                from: named.first ?? .zero, until: named.last?.advanced(by: 1), form: .records,
                byteLimit: Self.sliceBytes, filter: filter)
            request.named = named
            return request
        case .stops:
            filter.uniqueID = revised.last?.uniqueID
            var request = SliceRequest(
                from: .zero, until: revised.last?.until, form: .records, byteLimit: Self.sliceBytes,
                filter: filter)
            (request.isFalling, request.matchLimit) = (true, 64)
            return request
        }
    }

    mutating func take(_ slice: Slice) {
        guard result == nil else { return }
        let end: Sequence = before ?? slice.head.end
        before = end
        if slice.isGap { loaded.isComplete = false }
        do throws(MonitorFault) {
            switch step {
            case .runs, .failures:
                reader.take(slice, end: end)
                if let failure = reader.failure { throw MonitorFault(failure) }
                if reader.isOver { takeHistories() }
            case .records:
                takeRecords(try SliceRecords(slice, now: now, isNew: false), next: slice.head.next)
            case .stops:
                takeStop(try SliceRecords(slice, now: now, isNew: false), next: slice.head.next)
            }
        } catch {
            result = .failure(error)
        }
    }

    /// Ends it without a result.
    mutating func fail(_ fault: MonitorFault) { result = .failure(fault) }

    /// Ends it with runs that the caller has.
    mutating func finish(with runs: LoadedRuns) { result = .success(runs) }

    // MARK: Steps

    private mutating func takeHistories() {
        loaded.isComplete = loaded.isComplete && reader.isComplete
        let histories: [ScriptHistory] = reader.histories
        reader = HistoryReader(now: now, days: days, before: before)
        if step == .runs {
            loaded.histories = histories
            if plan.failedQuery != nil, !histories.isEmpty {
                step = .failures
                return
            }
        } else {
            // The window of the failed runs reaches back at least as far as that of all runs.
            let failed: Set<Sequence> = Set(
                histories.flatMap(\.hosts).flatMap(\.runs).map(\.sequence))
            changeRuns { $0.isFailed = failed.contains($0.sequence) }
        }
        let open: [CountedRun] = loaded.histories.flatMap(\.hosts).flatMap {
            $0.runs.filter { $0.duration == CountedRun.running }.suffix(JobRuns.openLimit)
        }
        askForRecords(with: Array(open.map(\.sequence).sorted(by: >).prefix(Self.openLimit)))
    }

    /// Goes on with the unread among `open` and each host's runs from its last success on. A success
    /// that could not look for earlier runs does not count.
    private mutating func askForRecords(with open: [Sequence]) {
        var last: [Sequence] = []
        for host in loaded.histories.flatMap(\.hosts) {
            let newest: ArraySlice<CountedRun> = host.runs.suffix(JobRuns.resultLimit)
            let success = newest.lastIndex {
                $0.hasSucceeded && loaded.overlaps[$0.sequence] != RunNotes.unknownOverlap
            }
            let tail: ArraySlice<CountedRun> = newest[(success ?? newest.startIndex)...]
            // Failures that overlap that success still count (`JobRuns.failures`).
            last += newest[..<tail.startIndex].filter {
                $0.isFailed && $0.sequence > tail.first?.sequence ?? .zero
            }.map(\.sequence)
            guard tail.contains(where: { !asked.contains($0.sequence) }) else { continue }
            last += host.runs.suffix(max(tail.count, width)).map(\.sequence)
        }
        let room: Int = max(Self.recordLimit - asked.count, 0)
        let wanted: [Sequence] = last.filter { !asked.contains($0) }.sorted(by: >)
        unread = Set(open).union(wanted.prefix(room)).sorted(by: >)
        asked.formUnion(unread)
        width = min(width * 16, Self.recordLimit)
        step = unread.isEmpty ? .stops : .records
        if unread.isEmpty, revised.isEmpty { finish(with: loaded) }
    }

    private mutating func takeRecords(_ records: SliceRecords, next: Sequence) {
        let bytes: [UInt8] = records.bytes
        for item in records.items {
            let run: CountedRun = plan.run(of: item, in: bytes.span)
            if run.startedAt != item.record.startedAt { misdated[item.sequence] = run }
            loaded.keepTimes(of: run, item, in: bytes.span)
            if let notes = item.record.notes {
                loaded.dueTimes[item.sequence] = RunNotes(bytes.span.copy(notes))
                    .nextDue(after: run.startedAt)
            }
            guard run.duration == CountedRun.running else { continue }
            let uniqueID: [UInt8] = bytes.span.copy(item.record.uniqueID)
            let isFirst: Bool = item.record.revision.value <= 1
            loaded.openRuns[item.sequence] = LoadedRuns.OpenRun(
                id: TrackedRun.id(of: uniqueID.span), recordedAt: isFirst ? item.receivedAt : nil)
            if !isFirst {
                revised.append(Revised(run: run, uniqueID: uniqueID, until: item.sequence))
            }
        }
        revised = Array(revised.suffix(Self.revisedLimit))
        while let sequence = unread.last, sequence < next { unread.removeLast() }
        guard unread.isEmpty else { return }
        let moved: [Sequence: CountedRun] = misdated
        misdated = [:]
        if !moved.isEmpty { changeRuns { $0 = moved[$0.sequence] ?? $0 } }
        askForRecords(with: [])
    }

    private mutating func takeStop(_ records: SliceRecords, next: Sequence) {
        guard var open = revised.popLast() else { return }
        let bytes: [UInt8] = records.bytes
        var stop: CountedRun?
        for item in records.items where item.sequence >= stop?.sequence ?? .zero {
            let run: CountedRun = plan.run(of: item, in: bytes.span)
            if run.outlasts(openRevision: open.run) { stop = run }
        }
        if let stop {
            if let item = records.items.first(where: { $0.sequence == stop.sequence }) {
                loaded.keepTimes(of: stop, item, in: bytes.span)
            }
            stops[open.run.sequence] = stop
            loaded.openRuns[stop.sequence] = loaded.openRuns.removeValue(forKey: open.run.sequence)
        } else if next > .zero {
            open.until = min(next, open.until)
            revised.append(open)
        }
        guard revised.isEmpty else { return }
        let found: [Sequence: CountedRun] = stops
        if !found.isEmpty { changeRuns { $0 = found[$0.sequence] ?? $0 } }
        finish(with: loaded)
    }

    private mutating func changeRuns(_ change: (inout CountedRun) -> Void) {
        for script in loaded.histories.indices {
            for host in loaded.histories[script].hosts.indices {
                var runs: [CountedRun] = loaded.histories[script].hosts[host].runs
                for offset in runs.indices { change(&runs[offset]) }
                runs.sort { $0.precedes($1) }
                loaded.histories[script].hosts[host].runs = runs
            }
        }
    }
}
