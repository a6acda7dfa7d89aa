import CommandLine
import FileMakerLogs
import Linux

/// `--follow`: reads the folder whenever its logs have changed. It polls, because network shares
/// report no changes.
final class LogFollower {
    private static let pollNanoseconds: UInt64 = 1_000_000_000
    /// A folder is read this often even if it looks unchanged: some copies keep size and time.
    private static let rereadNanoseconds: UInt64 = 60_000_000_000
    /// How long a run waits for the lines that name its script and file.
    private static let holdNanoseconds: UInt64 = 5_000_000_000
    /// Least time between two summaries, and between two messages about the folder.
    private static let summaryNanoseconds: UInt64 = 60_000_000_000
    /// The pause after a write of the state, for each of its bytes: it keeps writes to 10 KB/s. A
    /// state that lags only means duplicates after a crash.
    private static let saveNanosecondsPerByte: UInt64 = 100_000

    private let path: String
    private let collection: RunCollection
    private let stop: StopRequest
    private let isJSON: Bool
    private var versions: [LogFolder.Version] = []
    private var readAt: UInt64 = 0
    /// When logs that could not be decoded are tried again. Each try may read them whole.
    private var retryAt: UInt64 = 0
    /// When each provisional run was first seen.
    private var heldSince: [String: UInt64] = [:]
    private var isUnsaved: Bool = false
    private var nextSave: UInt64 = 0
    /// Since the last summary.
    private var totals: CollectTotals = .init()
    private var summaryAt: UInt64?
    private var failureReportedAt: UInt64?
    private var isFailureReported: Bool = false

    init(path: String, collection: RunCollection, stop: StopRequest, isJSON: Bool) {
        self.path = path
        self.collection = collection
        self.stop = stop
        self.isJSON = isJSON
    }

    /// Returns after a signal. Throws if the gateway refuses the token, which only a restart can mend.
    func run() throws -> ExitCode {
        do {
            try collection.connect()
            while true {
                try poll()
                let now: UInt64 = Clock.monotonicNanoseconds()
                if now >= nextSave { saveOrWarn(now: now) }
                if summaryAt.map({ now - $0 >= Self.summaryNanoseconds }) ?? (readAt > 0) {
                    printSummary(now: now)
                }
                collection.gateway.client.pause(nanoseconds: Self.pollNanoseconds)
                try stop.check()
            }
        } catch is StopRequest.Stopped {
            if readAt > 0 { printSummary(now: Clock.monotonicNanoseconds()) }
            if isUnsaved { try collection.save() }
            return .done
        }
    }

    private func poll() throws {
        guard Clock.monotonicNanoseconds() >= retryAt else { return }
        do {
            let folder = try LogFolder(path, stop: stop)
            let now: UInt64 = Clock.monotonicNanoseconds()
            if folder.versions != versions || collection.totals.held > 0
                || now - readAt >= Self.rereadNanoseconds
            {
                try read(folder, now: now)
            }
            if isFailureReported { Warnings.print("\(path) can be read again") }
            isFailureReported = false
        } catch is LogOverwritten {
            // The next poll reads the new file.
        } catch let error as UndecodableLog {
            collection.notices.warn(error.message)
            retryAt = Clock.monotonicNanoseconds() + Self.rereadNanoseconds
        } catch let error as SystemError {
            reportFailure("\(error)")
        } catch let failure as CommandFailure where failure.code == .local {
            reportFailure(failure.description)
        }
    }

    private func read(_ folder: LogFolder, now: UInt64) throws {
        var provisional: [String: UInt64] = [:]
        try collection.read(folder) { event in
            let id: String = event.uniqueID
            let since: UInt64 = heldSince[id] ?? now
            provisional[id] = since
            return now - since < Self.holdNanoseconds
        }
        let report: ReadReport = collection.totals.report
        if let reason = collection.totals.reasonForNoSchedules,
            readAt == 0 || report.lines.lines > 0
        {
            collection.notices.warn("\(path): \(reason)")
        }
        if readAt > 0, report.neverRan != totals.report.neverRan,
            let remark = collection.totals.neverRanRemark
        {
            collection.notices.warn(remark)
        }
        (versions, readAt, heldSince, isUnsaved) = (folder.versions, now, provisional, true)
        totals.add(collection.totals)
    }

    private func reportFailure(_ reason: String) {
        let now: UInt64 = Clock.monotonicNanoseconds()
        guard !isFailureReported,
            failureReportedAt.map({ now - $0 >= Self.summaryNanoseconds }) ?? true
        else { return }
        Warnings.print("warning: waiting for the logs: \(reason)")
        (isFailureReported, failureReportedAt) = (true, now)
    }

    /// A full disk does not stop the recording.
    private func saveOrWarn(now: UInt64) {
        guard isUnsaved else { return }
        do {
            try collection.save()
            isUnsaved = false
        } catch {
            collection.notices.warn("the state is not saved: \(error)")
        }
        nextSave = now + UInt64(collection.savedBytes) * Self.saveNanosecondsPerByte
    }

    /// The first summary is complete. Later ones are one line, and only if something has happened.
    private func printSummary(now: UInt64) {
        let hasNews: Bool =
            totals.runs > totals.held || totals.report.lines.notUnderstood > 0
            || totals.report.unmatched.serverErrors > 0
        guard summaryAt == nil || hasNews else { return }
        if summaryAt == nil || isJSON {
            totals.print(isJSON: isJSON)
        } else {
            StandardStream.output.write(totals.line(isDryRun: false))
        }
        let neverRan: [String] = totals.report.neverRan
        (totals, summaryAt) = (CollectTotals(), now)
        totals.report.neverRan = neverRan
    }
}
