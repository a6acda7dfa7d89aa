import JSON
import Ledger
import Records

/// The two ways in which a compatible route of the directory ends: with an object, or with a command.
enum DirectoryPlan {
    /// Responds with `data`. `isCompressible`: it holds no secret.
    static func found(
        _ data: JSONObject, _ request: Request, _ state: GatewayState,
        isCompressible: Bool = false, message: String = "Found."
    ) -> RequestPlan {
        let views: Views = request.views(state)
        return .respond(
            Envelope.response(
                data, message: message, views: views, requestID: request.id,
                isCompressible: isCompressible && !views.hasToken))
    }

    /// Continues with `command` and a report of its effect on access, unless it is to stop at a lockout.
    static func reporting(
        _ command: CommandPlan, stopsAtLockout: Bool = false, _ request: Request,
        _ state: GatewayState,
        then next: (CommandPlan) -> RequestPlan = RequestPlan.command
    ) -> RequestPlan {
        guard case .directory(let change) = command.command.change,
            let report = AccessReport(of: change, request, state)
        else { return next(command) }
        if stopsAtLockout, report.locksOut {
            let outcome = AccessReportJSON.outcome(isChanged: false, report)
            return found(outcome, request, state, message: "Nothing was changed.")
        }
        var command = command
        let listsTokens = if case .tokens = command.reveal { true } else { false }
        command.accessChanges = AccessReportJSON.json(report, withTokens: !listsTokens)
        return next(command)
    }

    /// A command that is audited under the route's name, with the views that the request asked for.
    static func command(
        _ change: DirectoryCommand.Change, subject: String,
        details: JSONObject = [:], reveal: CommandPlan.Reveal = .nothing,
        setsAccess: Bool = false, _ request: inout Request, _ bytes: Span<UInt8>,
        _ state: GatewayState
    ) -> CommandPlan {
        let action: String = request.route.label
        let views: Views = request.views(state)
        let reveal =
            MadeTokens.reveal(of: change, setsAccess: setsAccess, at: request.time.wall) ?? reveal
        return request.command(
            change, auditedAs: action, subject: subject, details: details, bytes, reveal: reveal,
            views: views)
    }
}
