import CommandLine
import FileMakerLogs
import HTTPWire
import JSON
import Linux
import Records

// Invariants:
// - `state` advances only when every run of a read has had its result
// - the state file never advances past a refused run, so the next start sends it again

/// Reads of one log folder, and the recording of their runs.
final class RunCollection {
    /// Refused runs that are shown in each read; more are counted.
    private static let shownRefusals: Int = 10

    let gateway: CollectGateway
    private let file: CollectStateFile?
    private var options: CollectOptions
    private var poster: RunPoster
    private var state: CollectorState
    /// nil without a state file.
    private var kept: KeptLogs?
    private var hasRefusals: Bool = false
    var notices: CollectNotices = .init()
    /// The totals of the last read.
    private(set) var totals: CollectTotals = .init()

    init(_ options: CollectOptions, gateway: CollectGateway, file: CollectStateFile?) throws {
        self.options = options
        self.gateway = gateway
        self.file = file
        poster = RunPoster(gateway: gateway, options: options)
        state = try file?.read() ?? CollectorState()
        kept = try file.map { try KeptLogs(statePath: $0.path) }
    }

    /// Bytes that `save` last wrote.
    var savedBytes: Int { file?.size ?? 0 }

    /// Checks the token and the cluster's log, and asks for the application's zone.
    func connect() throws {
        gateway.client.log = state.logName.flatMap { LogName($0) }
        let response: CollectGateway.Response
        do {
            response = try gateway.exchange(HTTPRequest(target: "/v1/self"))
        } catch is CollectGateway.OtherLog where state.logName != nil {
            startOver()
            return try connect()
        }
        if let refusal = response.refusal {
            if refusal.code == 401 { throw refusal.failure }
            return
        }
        let answer = try JSONAnswer(response.body)
        let own: String = answer.text("application", answer.document.root)
        if options.application ?? own == own,
            let zone = ServerZone.likely(answer.text("time_zone", answer.document.root))
        {
            options.likelyZones.insert(zone, at: 0)
        }
    }

    /// Records what is new in the folder. `holdsBack` decides about runs whose names may yet change.
    func read(_ folder: LogFolder, holdsBack: (RunEvent) -> Bool) throws {
        for warning in folder.warnings { notices.warn(warning) }
        while true {
            do {
                return try readWithCopies(folder, holdsBack: holdsBack)
            } catch let error as UndecodableLog {
                keep(folder)
                gateway.reportUndecodableText()
                throw error
            } catch is CollectGateway.OtherLog {
                startOver()
                try gateway.pause(because: "it serves another log than before")
            }
        }
    }

    func save() throws {
        guard let file else { return }
        guard !hasRefusals else {
            return notices.warn(
                "\(file.path) is not advanced, so that the next start sends the refused runs again")
        }
        state.logName = gateway.client.log?.description
        try file.write(state)
        try kept?.removeRead()
    }

    private func readWithCopies(_ folder: LogFolder, holdsBack: (RunEvent) -> Bool) throws {
        var sum: CollectTotals?
        while let path = kept?.nextUnread {
            do {
                try readOnce(LogFolder(path), holdsBack: holdsBack)
            } catch var error as UndecodableLog {
                error.problem += " (see its copy in \(path))"
                throw error
            }
            kept?.readCount += 1
            sum = sum ?? CollectTotals()
            sum?.add(totals)
        }
        try readOnce(folder, holdsBack: holdsBack)
        sum?.add(totals)
        totals = sum ?? totals
    }

    private func keep(_ folder: LogFolder) {
        let risk: String = "lines are lost if a log rotates twice before the collector can go on"
        guard kept != nil else { return notices.warn("without --state, \(risk)") }
        do {
            try kept?.keep(folder)
        } catch {
            notices.warn("the logs are not copied, so \(risk): \(error)")
        }
    }

    private func readOnce(_ folder: LogFolder, holdsBack: (RunEvent) -> Bool) throws {
        var next = CollectorState(collector: state.collector)
        var collector: LogCollector = state.collector
        totals = CollectTotals()
        poster.discard()
        let report: ReadReport = try collector.read(folder.files, options: options) { event in
            if event.isRunning { totals.running += 1 }
            guard let post = next.sent.post(for: event, after: state.sent, options) else { return }
            totals.count(event, options)
            if event.isProvisional, holdsBack(event) {
                totals.held += 1
            } else {
                settle(try poster.add(post), in: &next.sent)
            }
        }
        settle(try poster.flush(), in: &next.sent)
        next.collector = collector
        state = next
        totals.report = report
        notices.show(totals)
    }

    private func settle(_ results: RunPoster.Results, in sent: inout SentRuns) {
        for (post, result) in results {
            switch result {
            case .recorded(let revision):
                totals.recorded += 1
                sent.settle(post, revision: revision)
            case .duplicate(let revision):
                totals.duplicates += 1
                sent.settle(post, revision: revision)
            case .expired:
                totals.expired += 1
                sent.settle(post, revision: 0)
            case .refused(let reason):
                totals.refused += 1
                hasRefusals = true
                sent.settle(post, revision: 0)
                guard totals.refused <= Self.shownRefusals else { continue }
                notices.showRefusal(
                    "the run of \(post.event.scriptName) at \(post.event.startTime) was refused: "
                        + reason)
            }
        }
    }

    private func startOver() {
        Warnings.print(
            "warning: the gateway serves another log than before: the cluster was restored, or this "
                + "is a different cluster. Reading all logs from their start")
        gateway.client.log = nil
        state = CollectorState()
        kept?.readCount = 0
        hasRefusals = false
    }
}
