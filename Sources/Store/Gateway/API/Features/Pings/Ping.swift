import Bytes
import Crypto
import HTTPWire
import JSON
import Ledger
import Monitoring
import Records

/// One valid request to `/ping/`.
struct Ping: Sendable {
    let path: PingPath
    let host: [UInt8]
    let time: Timestamp
    /// The unique_id that follows from `rid`; nil without one.
    let runID: [UInt8]?
    /// The unique_id for a new event if the ping has no `rid`.
    let randomID: [UInt8]
    /// The JSON object that the ping adds to the notes; nil for a start without a body.
    let note: [UInt8]?

    init(_ request: inout Request, _ bytes: Span<UInt8>, _ state: GatewayState) throws(Refusal) {
        let path = try PingPath(bytes.copy(request.route.path.parameter(in: request.head.path)))
        // Otherwise `?create=1/fail` would report a success.
        guard !bytes.copy(request.head.query ?? 0..<0).contains(UInt8(ascii: "/")) else {
            throw Refusal(
                .invalidParam,
                "The query has a slash: /start, /fail and exit codes belong before the `?`. For a "
                    + "program that appends them, use a URL without a query, and a key for each host."
            )
        }
        // Otherwise `?status=fail` would report a success.
        guard !request.query.unknown.contains(where: Self.mayReportFailure) else {
            throw Refusal(
                .invalidParam,
                "The query reports a result, which a ping would not record. Report "
                    + "a failure as /ping/KEY/SLUG/fail or with an exit code, as /ping/KEY/SLUG/1, "
                    + "and send output as the body.")
        }
        let keyName = state.directory?.token(request.credential.id)?.name ?? ""
        let host = try Self.name("host", request.query) ?? Array(keyName.utf8)
        runID = try Self.name("rid", request.query).map { rid in
            var input: [UInt8] = []
            for part in [request.credential.applicationBytes, host, path.slug, rid] {
                input.append(counted: part)
            }
            return Self.uniqueID(state.hash.hash(input))
        }
        randomID =
            Self.uniqueID(request.entropy().secret).dropLast(RetriedStart.idSuffix.count)
            + RetriedStart.idSuffix
        self.path = path
        self.host = host
        time = request.time.wall
        let output = request.isOversized ? .unread : PingOutput(bytes.extracting(request.body))
        note = Self.note(path.signal, output, at: request.time.wall)
    }

    private static func mayReportFailure(_ parameter: (name: String, value: String)) -> Bool {
        let name = Array(parameter.name.utf8)
        guard name.first != UInt8(ascii: "_") else { return false }
        let lowercased = parameter.name.lowercased()
        return OutcomeDecision.isDecided(byName: name.span) || lowercased == "rc"
            || ["exit", "code", "stat", "ret", "result", "err", "fail"].contains(
                where: lowercased.contains)
            || OutcomeDecision.reportsFailure(status: parameter.name)
            || OutcomeDecision.reportsFailure(status: parameter.value)
    }

    private static func uniqueID(_ bytes: [UInt8]) -> [UInt8] {
        Array("ping-\(Hex.encode(Array(bytes.prefix(16))))".utf8)
    }

    private static func name(
        _ parameter: StaticString, _ query: NativeQuery
    ) throws(Refusal) -> [UInt8]? {
        guard let text = query.text(parameter) else { return nil }
        guard text.count <= Limits.shortStringBytes, !text.contains(UInt8(ascii: "/")),
            !NewNames.hasControls(String(decoding: text, as: UTF8.self)),
            TokenRedaction.redact(text) == text
        else {
            throw Refusal(
                .invalidParam,
                "`\(parameter)` must be at most \(Limits.shortStringBytes) bytes, without a slash, "
                    + "a control character or a key.")
        }
        return text
    }

    /// An end has the members of the note of `daybook run`.
    private static func note(
        _ signal: PingPath.Signal, _ output: PingOutput, at time: Timestamp
    ) -> [UInt8]? {
        if signal == .start, output.text.isEmpty { return nil }
        var note: [UInt8] = []
        var object = JSONObjectWriter(to: &note)
        switch signal {
        case .start, .log: object.member("logged_at", RFC3339.text(time), to: &note)
        case .success: object.member("outcome", "ok", to: &note)
        case .failure:
            object.member("outcome", "failed", to: &note)
            object.member("message", "the job reported a failure", to: &note)
        case .exit(let code):
            object.member("outcome", code == 0 ? "ok" : "failed", to: &note)
            object.member("exit_code", Int64(code), to: &note)
            if code != 0 { object.member("message", "exited with code \(code)", to: &note) }
        }
        if !output.text.isEmpty { object.member("output", output.text, to: &note) }
        if output.isTruncated { object.member("output_truncated", true, to: &note) }
        object.close(to: &note)
        return note
    }
}
