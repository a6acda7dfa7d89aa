import Bytes
import HTTPWire
import JSON
import Ledger
import Records

/// Routes that hide a known problem of a script, and show it again.
///
/// Commands and their records name the script by its mark, because no erasure would reach names there.
enum DismissalRoutes {
    static let all: [Route] = [dismiss, undismiss]

    static let dismiss: Route = .init(
        [.post], "/v1/scripts/dismiss", summary: "Dismiss a script's problem until it occurs again",
        permission: ("scripts", "dismiss"), body: .parameters,
        parameters: parameters + [.required(.sequence, .integer)], response: .json(schema)
    ) { request, bytes, state, _ throws(Refusal) in
        let (script, problem): (UInt64, ScriptProblem) = try subject(&request, bytes, state)
        let sequence: Sequence = try newestRun(&request.parameters, bytes)
        if let check = PositionCheck.plan(
            for: sequence.advanced(by: 1), parameter: "sequence", state)
        {
            return check
        }
        let dismissal = Dismissal(script: script, problem: problem, through: sequence)
        return .command(
            request.command(
                .directory(.monitor(.dismiss(dismissal))), auditedAs: "scripts/dismiss",
                subject: text(ofMark: script), details: details(problem, sequence), bytes,
                then: result(isDismissed: true)))
    }

    static let undismiss: Route = .init(
        [.post], "/v1/scripts/undismiss", summary: "Show a dismissed problem of a script again",
        permission: ("scripts", "dismiss"), body: .parameters, parameters: parameters,
        response: .json(schema)
    ) { request, bytes, state, _ throws(Refusal) in
        let (script, problem): (UInt64, ScriptProblem) = try subject(&request, bytes, state)
        return .command(
            request.command(
                .directory(.monitor(.undismiss(script: script, problem))),
                auditedAs: "scripts/undismiss", subject: text(ofMark: script),
                details: details(problem, nil), bytes, then: result(isDismissed: false)))
    }

    private static let schema: Schema = .object([.required("dismissed", .flag)])

    /// Events that an administrator's token wrote may have no application.
    private static let parameters: [RouteParameter] = [
        .optional(.application, .slug), .required(.fileName, .text(Limits.shortStringBytes)),
        .required(.scriptName, .text(Limits.shortStringBytes)), .required(.problem, .slug),
    ]

    /// The script's mark and the problem. Refuses a script beyond the caller's reach.
    private static func subject(
        _ request: inout Request, _ bytes: Span<UInt8>, _ state: GatewayState
    ) throws(Refusal) -> (UInt64, ScriptProblem) {
        try MonitorRoutes.requireMonitors(state)
        let access = try EventAccess(request.credential, to: .index, state)
        try request.readKnownMembers(bytes)
        let application: String = request.parameters.text(.application) ?? ""
        let key = ScriptKey(
            application: Array(application.utf8),
            fileName: Array((request.parameters.text(.fileName) ?? "").utf8),
            scriptName: Array((request.parameters.text(.scriptName) ?? "").utf8))
        let slug: String? = request.parameters.text(.problem)
        try request.parameters.validate()
        guard let problem = ScriptProblem.allCases.first(where: { $0.slug == slug }) else {
            let slugs: String = ScriptProblem.allCases.map(\.slug).joined(separator: ", ")
            throw Refusal.judging([ParameterFault("problem", .unrecognized, slugs)])
        }
        let reachesAll: Bool =
            access.reach.auditEvents == .all
            && request.credential.authority.reach("scripts", "dismiss") == .all
        guard reachesAll || (!application.isEmpty && application == request.credential.application)
        else {
            throw Refusal(
                .permissionDenied, "You may dismiss only the problems of your own application.")
        }
        return (key.mark(), problem)
    }

    private static func newestRun(
        _ parameters: inout ParameterReader, _ bytes: Span<UInt8>
    ) throws(Refusal) -> Sequence {
        let range: ClosedRange<Int64> = 0...(Int64(Sequence.greatest.value) - 1)
        let value: Int64? = parameters.number(.sequence, in: range, bytes)
        try parameters.validate()
        guard let value else {
            throw Refusal.judging([ParameterFault("sequence", .missing, "it is required")])
        }
        return Sequence(UInt64(value))
    }

    private static func text(ofMark mark: UInt64) -> String {
        let digits = String(mark, radix: 16)
        return String(repeating: "0", count: 16 - digits.count) + digits
    }

    private static func details(_ problem: ScriptProblem, _ sequence: Sequence?) -> [UInt8] {
        var output: [UInt8] = []
        var object = JSONObjectWriter(to: &output)
        object.member("problem", problem.slug, to: &output)
        if let sequence { object.member("sequence", sequence.value, to: &output) }
        object.close(to: &output)
        return output
    }

    private static func result(isDismissed: Bool) -> RequestPlan {
        .respond(.json(Array("{\"dismissed\":\(isDismissed)}".utf8)))
    }
}
