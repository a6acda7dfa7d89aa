import Ledger
import Records

/// The two ways in which a compatible route of the directory ends: with an object, or with a command.
enum DirectoryPlan {
    /// Responds with the object that `append` writes. `isCompressible`: it holds no secret.
    static func found(
        _ request: Request, _ state: GatewayState, isCompressible: Bool = false,
        message: String = "Found.",
        append: (inout [UInt8]) -> Void
    ) -> RequestPlan {
        let views: Views = request.views(state)
        var body: [UInt8] = []
        Envelope.appendSuccess(message: message, views: views, requestID: request.id, to: &body) {
            append(&$0)
        }
        return .respond(
            Response(
                status: 200, contentType: Envelope.contentType, body: body,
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
            return found(request, state, message: "Nothing was changed.") {
                $0 += AccessReportJSON.outcome(isChanged: false, report)
            }
        }
        var command = command
        let listsTokens = if case .tokens = command.reveal { true } else { false }
        command.accessChanges = AccessReportJSON.encode(report, withTokens: !listsTokens)
        return next(command)
    }

    /// A command that is audited under the route's name, with the views that the request asked for.
    static func command(
        _ change: DirectoryCommand.Change, subject: String,
        details: [UInt8] = AuditRecord.noDetails, reveal: CommandPlan.Reveal = .nothing,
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
