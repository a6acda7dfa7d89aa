import Bytes
import HTTPWire
import JSON
import Ledger
import Records

/// Routes that hide a known problem of a job or end its watch, and take that back.
///
/// Commands and their records name the job by its mark, because no erasure would reach names there.
enum DismissalRoutes {
    static let all: [Route] = [dismiss, undismiss, retire, unretire]

    /// A script, and perhaps one of its hosts.
    private struct Subject: Sendable {
        let key: ScriptKey
        let hostName: [UInt8]?
        let access: EventAccess

        var mark: UInt64 { key.mark(host: hostName) }

        /// Finds its newest run, and goes on with `plan`.
        func findRun(then plan: @escaping @Sendable (Sequence?) -> RequestPlan) -> RequestPlan {
            var filter = EventFilter()
            filter.reach = access.reach
            filter.values = [AttributeValue(.application, key.application)]
            (filter.fileName, filter.scriptName) = (key.fileName, key.scriptName)
            filter.hostName = hostName
            return .readLog(NewestRunSearch(access: access, filter: filter, plan: plan))
        }

        func dismissal(
            _ mark: UInt64, _ problem: ScriptProblem, through run: Sequence,
            isPastOnly: Bool = false
        )
            -> MonitorChange
        {
            var dismissal = Dismissal(script: mark, problem: problem, through: run)
            dismissal.isPastOnly = isPastOnly
            dismissal.application = String(decoding: key.application, as: UTF8.self)
            return .dismiss(dismissal)
        }
    }

    static let dismiss: Route = .init(
        [.post], "/v1/scripts/dismiss", summary: "Dismiss a script's problem until it occurs again",
        permission: ("scripts", "dismiss"), body: .parameters,
        parameters: dismissalParameters + [
            .required(.sequence, .integer), .optional(.pastOnly, .flag),
        ],
        response: .json(
            .object([
                .required("dismissed", .flag), .optional("has_runs", .flag),
                .optional("warning", .text()),
            ]))
    ) { request, bytes, state, _ throws(Refusal) in
        let subject: Subject = try subject(&request, bytes, state)
        let problem: ScriptProblem = try problem(&request.parameters)
        let isPastOnly = problem == .overdue
        if request.parameters.flag(.pastOnly) == false, isPastOnly {
            request.parameters.fault(.pastOnly, .notAllowed, "/v1/scripts/retire ends a watch")
        }
        let sequence: Sequence = try newestRun(&request.parameters, bytes)
        if let check = PositionCheck.plan(
            for: sequence.advanced(by: 1), parameter: "sequence", state)
        {
            return check
        }
        let (credential, id) = (request.credential, request.commandID(bytes))
        return subject.findRun { (run: Sequence?) in
            plan(
                subject.dismissal(subject.mark, problem, through: sequence, isPastOnly: isPastOnly),
                "dismiss", subject,
                problem, by: credential, id,
                result: run == nil ? withoutRuns : ["dismissed": true, "has_runs": true])
        }
    }

    private static let withoutRuns: JSONObject = [
        "dismissed": true, "has_runs": false,
        "warning":
            "No run has these names, so no problem was hidden. Compare them with GET /v1/scripts.",
    ]

    static let undismiss: Route = .init(
        [.post], "/v1/scripts/undismiss", summary: "Show a dismissed problem of a script again",
        permission: ("scripts", "dismiss"), body: .parameters, parameters: dismissalParameters,
        response: .json(.object([.required("dismissed", .flag)]))
    ) { request, bytes, state, _ throws(Refusal) in
        let subject: Subject = try subject(&request, bytes, state)
        let problem: ScriptProblem = try problem(&request.parameters)
        return plan(
            .undismiss(script: subject.mark, problem), "undismiss", subject, problem,
            by: request.credential, request.commandID(bytes), result: ["dismissed": false])
    }

    static let retire: Route = .init(
        [.post], "/v1/scripts/retire",
        summary: "Stop watching a script on one host until it runs there again",
        permission: ("scripts", "dismiss"), body: .parameters, parameters: jobParameters,
        response: .json(.object([.required("retired", .flag)])), extraStatuses: [404]
    ) { request, bytes, state, _ throws(Refusal) in
        let subject: Subject = try subject(&request, bytes, state)
        let requestID = request.id
        let (credential, id) = (request.credential, request.commandID(bytes))
        return subject.findRun { (run: Sequence?) in
            guard let run else {
                let message = "No run of this script, file and application was found on this host."
                return .respond(.problem(404, "no-such-script", message, requestID))
            }
            let mark: UInt64 = Dismissal.retirementMark(of: subject.mark)
            return plan(
                subject.dismissal(mark, .overdue, through: run), "retire",
                subject, nil, by: credential, id, result: ["retired": true])
        }
    }

    static let unretire: Route = .init(
        [.post], "/v1/scripts/unretire", summary: "Watch a retired job again",
        permission: ("scripts", "dismiss"), body: .parameters, parameters: jobParameters,
        response: .json(.object([.required("retired", .flag)]))
    ) { request, bytes, state, _ throws(Refusal) in
        let subject: Subject = try subject(&request, bytes, state)
        return plan(
            .undismiss(script: Dismissal.retirementMark(of: subject.mark), .overdue), "unretire",
            subject, nil, by: request.credential, request.commandID(bytes),
            result: ["retired": false])
    }

    /// Events that an administrator's token wrote may have no application.
    private static let scriptParameters: [RouteParameter] = [
        .optional(.application, .slug), .required(.fileName, .text(Limits.longStringBytes)),
        .required(.scriptName, .text(Limits.longStringBytes)),
    ]
    private static let dismissalParameters: [RouteParameter] =
        scriptParameters + [
            .optional(.hostName, .text(Limits.shortStringBytes)), .required(.problem, .slug),
        ]
    private static let jobParameters: [RouteParameter] =
        scriptParameters + [.required(.hostName, .text(Limits.shortStringBytes))]

    /// Refuses a script beyond the caller's reach.
    private static func subject(
        _ request: inout Request, _ bytes: Span<UInt8>, _ state: GatewayState
    ) throws(Refusal) -> Subject {
        let caller = try request.reach(state)
        let access = try EventAccess(request.credential, to: .index, state)
        try request.readBody(bytes)
        let application: String = request.parameters.text(.application) ?? ""
        let key = ScriptKey(
            application: Array(application.utf8),
            fileName: Array((request.parameters.text(.fileName) ?? "").utf8),
            scriptName: Array((request.parameters.text(.scriptName) ?? "").utf8))
        let hostName: [UInt8]? = request.parameters.text(.hostName).map { Array($0.utf8) }
        try request.parameters.validate()
        try caller.require(.dismissal(application: application))
        return Subject(key: key, hostName: hostName, access: access)
    }

    private static func problem(_ parameters: inout ParameterReader) throws(Refusal)
        -> ScriptProblem
    {
        let slug: String? = parameters.text(.problem)
        try parameters.validate()
        guard let problem = ScriptProblem.allCases.first(where: { $0.slug == slug }) else {
            let slugs: String = ScriptProblem.allCases.map(\.slug).joined(separator: ", ")
            throw Refusal.judging([ParameterFault("problem", .unrecognized, slugs)])
        }
        return problem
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

    static func text(ofMark mark: UInt64) -> String {
        let digits = String(mark, radix: 16)
        return String(repeating: "0", count: 16 - digits.count) + digits
    }

    private static func plan(
        _ change: MonitorChange, _ verb: String, _ subject: Subject, _ problem: ScriptProblem?,
        by credential: Credential, _ id: Identifier, result: JSONObject
    ) -> RequestPlan {
        var details: JSONObject = ["problem": problem?.slug]
        if case .dismiss(let dismissal) = change {
            details += [
                "sequence": dismissal.through.value, "past_only": dismissal.isPastOnly ? true : nil,
            ]
        }
        if subject.hostName != nil { details.add("job", text(ofMark: subject.mark)) }
        return .command(
            CommandPlan(
                command: DirectoryCommand(
                    request: id, author: credential.id, change: .directory(.monitor(change))),
                record: AuditRecord.encode(
                    "scripts/\(verb)", text(ofMark: subject.key.mark()), details,
                    by: credential),
                surface: .native, then: .respond(.json(result))))
    }
}
