import Bytes
import ExportFormat
import HTTPWire
import JSON
import Ledger
import Records

/// Routes that hold a monitor's messages: all of them from now on, or in quiet times.
enum MuteRoutes {
    static let mute: Route = .init(
        [.post], "/v1/monitors/{name}/mute",
        summary: "Hold a monitor's messages until some time, or add a maintenance window",
        permission: ("monitors", "mute"), query: [MonitorRoutes.name], body: .parameters,
        parameters: QuietTimeRequest.parameters, response: .json(MonitorJSON.schema),
        handler: MonitorRoutes.withMonitor { row, request, bytes, state throws(Refusal) in
            let quiet = try QuietTimeRequest.quietTime(
                for: row.definition.rule, &request, bytes, state)
            guard quiet.hostName.isEmpty, quiet.scriptName.isEmpty, quiet.from == nil,
                quiet.repetition == nil, let until = quiet.until
            else { return try add(quiet, to: row, &request, bytes, state) }
            return MonitorRoutes.plan(
                .mute(name: row.name, until: until), of: row.name, auditedAs: "monitors/mute",
                details: ["until": until], &request, bytes)
        })

    /// Quiet times that repeat or have yet to begin stay.
    static let unmute: Route = .init(
        [.post], "/v1/monitors/{name}/unmute", summary: "Let a muted monitor send messages again",
        permission: ("monitors", "mute"), query: [MonitorRoutes.name],
        response: .json(MonitorJSON.schema),
        handler: MonitorRoutes.withMonitor { row, request, bytes, state throws(Refusal) in
            let now = request.time.wall
            let begun = (state.directory?.monitors.quietTimes.rows ?? []).filter {
                $0.monitor == row.id && $0.time.repetition == nil && $0.time.from ?? now <= now
            }
            return MonitorRoutes.plan(
                begun.isEmpty
                    ? .mute(name: row.name, until: nil)
                    : .unmute(name: row.name, quietTimes: begun.map(\.id)),
                of: row.name, auditedAs: "monitors/unmute", &request, bytes)
        })

    static let removeQuietTime: Route = .init(
        [.post], "/v1/monitors/{name}/remove-quiet-time",
        summary: "Remove one of a monitor's maintenance windows", permission: ("monitors", "mute"),
        query: [MonitorRoutes.name], body: .parameters, parameters: [.required(.id, .integer)],
        response: .json(MonitorJSON.schema),
        handler: MonitorRoutes.withMonitor { row, request, bytes, state throws(Refusal) in
            try request.readBody(bytes)
            let id = request.parameters.number(.id, in: 1...Int64.max, bytes)
            try request.parameters.validate()
            guard let id else {
                throw Refusal.judging([ParameterFault("id", .missing, "it is required")])
            }
            return MonitorRoutes.plan(
                .removeQuietTime(name: row.name, id: UInt64(id)), of: row.name,
                auditedAs: "monitors/unmute", &request, bytes)
        })

    /// Warns of names that no run has, if the caller may search for runs.
    private static func add(
        _ quiet: QuietTime, to row: MonitorRow, _ request: inout Request, _ bytes: Span<UInt8>,
        _ state: GatewayState
    ) throws(Refusal) -> RequestPlan {
        let length = QuietTimeRequest.lengthWarning(of: quiet, now: request.time.wall)
        let names = [
            quiet.scriptName.isEmpty ? "" : " of the script \"\(quiet.scriptName)\"",
            quiet.hostName.isEmpty ? "" : " on the host \"\(quiet.hostName)\"",
        ].joined()
        let warning =
            "No run\(names) was found. This was saved, but mutes nothing unless the name matches exactly, "
            + "including upper and lower case. See `daybook scripts`."
        let plans = [length, (length.map { $0 + " " } ?? "") + warning].map {
            (warning: String?) -> RequestPlan in
            .command(
                request.command(
                    .directory(.monitor(.addQuietTime(name: row.name, quiet))),
                    auditedAs: "monitors/mute", subject: row.name, bytes,
                    reveal: .monitor(row.name, at: request.time.wall, warning: warning)))
        }
        guard !names.isEmpty, let access = try? EventAccess(request.credential, to: .index, state)
        else { return plans[0] }
        var filter = EventFilter()
        filter.reach = access.reach
        if let owner = row.definition.rule.owner {
            filter.values = [AttributeValue(.application, Array(owner.utf8))]
        }
        if !quiet.hostName.isEmpty { filter.hostName = Array(quiet.hostName.utf8) }
        if !quiet.scriptName.isEmpty { filter.scriptName = Array(quiet.scriptName.utf8) }
        return .readLog(
            NewestRunSearch(access: access, filter: filter, plan: { plans[$0 == nil ? 1 : 0] }))
    }
}
