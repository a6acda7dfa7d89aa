import Bytes
import CommandLine
import Diagnosis
import HTTPWire
import JSON
import Linux
import Records

/// Says why a monitor may report less than expected after a change. The change is made, so a check that
/// fails is no error.
struct MonitorWarnings {
    private let arguments: Arguments
    private let client: HTTPClient

    init(_ arguments: Arguments) throws {
        self.arguments = arguments
        client = try HTTPClient(arguments)
    }

    func print(ofNew name: String, _ definition: JSONObject) {
        printTargets()
        // Only a query can match no run, and only the preview of the past counts its runs.
        let hasQuery: Bool = arguments.value("query") != nil
        let request: HTTPRequest =
            hasQuery
            ? IdempotentRequest.post("/v1/monitor-previews", definition)
            : Self.coverageRequest(name)
        guard let preview = try? client.report(request) else { return }
        let root: Int = preview.document.root
        if hasQuery, preview.text("runs", root) == "0", preview.isTrue("complete", root) {
            Warnings.print(
                "warning: the query matches no run of the last \(preview.text("days", root)) days: "
                    + "compare it with `daybook scripts`")
        } else if let watches = MonitorText(preview).watches {
            StandardStream.output.write(Printable.text("It watches \(watches).") + "\n")
        }
    }

    /// The present targets of the monitor at `path` that `--notify` leaves out.
    func replacedTargets(ofMonitorAt path: String) -> [String] {
        let new = arguments.all("notify")
        guard !new.isEmpty, let monitor = ask(HTTPRequest(target: path)) else { return [] }
        return monitor.texts("targets", monitor.document.root).filter { !new.contains($0) }
    }

    func print(ofUpdateReplacing targets: [String]) {
        printTargets()
        guard !targets.isEmpty else { return }
        let names = Printable.text(targets.joined(separator: ", "))
        Warnings.print(
            "warning: the monitor no longer notifies \(names): give --notify once for each target to keep"
        )
    }

    /// Whether anybody hears of Daybook's own problems; nil if the caller may not know.
    var tellsOwnProblems: Bool? {
        (try? ClusterView(asking: client))?.alerting?.notify.map { !$0.isEmpty }
    }

    /// `toldBefore`: the value of `tellsOwnProblems` before the monitor was changed or deleted.
    func printLostRecipients(toldBefore: Bool?) {
        guard toldBefore == true, tellsOwnProblems == false else { return }
        Warnings.print(
            "warning: nobody gets Daybook's health alerts any more: run `daybook settings notify=TARGET`"
        )
    }

    /// The names of the monitors that expect the runs of some job.
    var monitorsWithJobs: [String] {
        guard let list = ask(HTTPRequest(target: "/v1/monitors")) else { return [] }
        return list.elements("monitors", list.document.root)
            .filter { MonitorText(list, node: $0).scheduledCount ?? 0 > 0 }
            .map { list.text("name", $0) }
    }

    /// Names those of the monitors that expect no runs now. Their list would lag behind a change, so
    /// each is evaluated anew.
    func printIdle(among names: [String]) {
        for name in names {
            guard let response = try? client.report(Self.coverageRequest(name)),
                case let preview = MonitorText(response), preview.scheduledCount == 0,
                let watches = preview.watches
            else { continue }
            Warnings.print(Printable.text("warning: the monitor \(name) now watches \(watches)"))
        }
    }

    /// Asks what a stored monitor watches now, which replays nothing.
    private static func coverageRequest(_ name: String) -> HTTPRequest {
        IdempotentRequest.post(
            "/v1/monitor-previews?monitor=\(PercentEncoding.encode(name))", ["name": name])
    }

    private func printTargets() {
        let targets: [String] = arguments.all("notify")
        guard !targets.isEmpty, let known = ask(HTTPRequest(target: "/v1/targets")) else { return }
        let root: Int = known.document.root
        for target in targets {
            guard let name = ChatTarget(target)?.name else {
                if !known.isTrue("mail", root) {
                    Warnings.print(
                        "warning: this gateway has no mail server, so it cannot write to \(target): see `daybook mail show`"
                    )
                }
                continue
            }
            let kind = target.prefix { $0 != ":" }
            if !known.texts("targets", root).contains(name) {
                Warnings.print(
                    "warning: this gateway has no target \(name): run `daybook target create \(name) --kind \(kind)`"
                )
            }
        }
    }

    private func ask(_ request: HTTPRequest) -> JSONAnswer? {
        try? JSONAnswer(try client.answer(to: request))
    }
}
