import HTTPWire
import JSON
import Ledger
import Records

/// Routes that change the cluster's record of its backups. `GET /v1/cluster` shows it.
enum BackupRoutes {
    static let all: [Route] = [record, retire]

    static let record: Route = .init(
        [.post], "/v1/cluster/backups",
        summary: "Record the end of a backup: its last sequence, or the reason why it failed",
        permission: ("cluster", "backup"), body: .parameters,
        parameters: [
            .required(.destination, text), .optional(.sequence, .integer), .optional(.reason, text),
            .optional(.kind, .slug), .optional(.keep, .slug), .optional(.verified, .flag),
            .optional(.uploaded, .flag), .optional(.sameDisk, .flag),
        ], response: .json(schema)
    ) { request, bytes, state, _ throws(Refusal) in
        try request.readBody(bytes)
        let report = try readReport(&request.parameters, bytes, at: request.time.wall)
        let uncounted = uncounted(report, state.directory?.backups)
        return .command(
            request.command(
                .directory(.backup(.report(uncounted ?? report))),
                auditedAs: report.failure == nil ? "backups/finish" : "backups/fail", subject: "",
                details: details(of: report), bytes,
                then: .respond(
                    .json(["destination": report.destination, "warning": uncounted?.failure]))))
    }

    static let retire: Route = .init(
        [.post], "/v1/cluster/backups/retire",
        summary: "Stop expecting backups at a destination, until the next one is recorded there",
        permission: ("cluster", "settings"), body: .parameters,
        parameters: [.required(.destination, text)], options: .destructive, response: .json(schema)
    ) { request, bytes, state, _ throws(Refusal) in
        try ProviderRoutes.requireAdministrator(request)
        try request.readBody(bytes)
        let destination = request.parameters.text(.destination) ?? ""
        try request.parameters.validateInDeclaredOrder()
        return .command(
            request.command(
                .directory(.backup(.retire(destination: destination))), auditedAs: "backups/retire",
                subject: "", details: JSONObject(["destination": destination]), bytes,
                then: .respond(.json(["destination": destination]))))
    }

    static let text: RouteParameter.Kind = .text(BackupReport.textBytes, isName: true)
    private static let schema: Schema = .object([
        .required("destination", .text()), .optional("warning", .text()),
    ])

    /// Once a destination was uploaded, only uploaded backups count there. For another one, returns a
    /// report that leaves the book as it is.
    private static func uncounted(_ report: BackupReport, _ book: BackupBook?) -> BackupReport? {
        let last = book?.rows.first { $0.isAt(report.destination) }?.lastSuccess?.success
        guard report.success?.isUploaded == false, last?.isUploaded == true else { return nil }
        return BackupReport(
            host: report.host, directory: report.directory, trigger: .terminal, time: report.time,
            result: .failed(
                reason:
                    "earlier backups there were uploaded with --pipe, and this one was not, so the "
                    + "status does not count it. If uploads have ended for good, use `daybook retire-backup`"
            ))
    }

    /// The parts of the destination before and after its first colon.
    static func readDestination(_ reader: inout ParameterReader) -> (String, String) {
        let destination = Array((reader.text(.destination) ?? "").utf8)
        let host = destination.prefix { $0 != UInt8(ascii: ":") }
        let directory = destination.dropFirst(host.count + 1)
        // Findings put both into commands, where they must not look like flags.
        if !destination.isEmpty,
            host.isEmpty || host.first == UInt8(ascii: "-") || directory.first != UInt8(ascii: "/")
        {
            reader.fault(.destination, .unrecognized, "HOST:/DIRECTORY")
        }
        return (String(decoding: host, as: UTF8.self), String(decoding: directory, as: UTF8.self))
    }

    private static func readReport(
        _ reader: inout ParameterReader, _ bytes: Span<UInt8>, at time: Timestamp
    ) throws(Refusal) -> BackupReport {
        let (host, directory) = readDestination(&reader)
        let kind = reader.text(.kind) ?? "script"
        let trigger = BackupReport.Trigger.allCases.first { "\($0)" == kind }
        if trigger == nil { reader.fault(.kind, .unrecognized, "terminal, script or service") }
        let (success, reason) = (readSuccess(&reader, bytes), reader.text(.reason))
        if success == nil, reason == nil, reader.faults.isEmpty {
            reader.fault(.sequence, .missing, "it is required without a reason")
        }
        try reader.validateInDeclaredOrder()
        return BackupReport(
            host: host, directory: directory, trigger: trigger ?? .script,
            time: time, result: reason.map { .failed(reason: $0) } ?? .succeeded(success ?? .init())
        )
    }

    private static func readSuccess(
        _ reader: inout ParameterReader, _ bytes: Span<UInt8>
    ) -> BackupReport.Success? {
        var success = BackupReport.Success()
        success.isVerified = reader.flag(.verified) ?? false
        success.isUploaded = reader.flag(.uploaded) ?? false
        success.isOnServerDisk = reader.flag(.sameDisk) ?? false
        if let keep = reader.text(.keep) {
            success.keepsDays = keep.hasSuffix("d")
            success.keep = UInt16(keep.dropLast(success.keepsDays ? 1 : 0)) ?? 0
            if success.keep == 0 { reader.fault(.keep, .unrecognized, "such as 14, or 30d") }
        }
        guard let sequence = reader.number(.sequence, in: 0...(1 << 53), bytes) else { return nil }
        success.lastSequence = UInt64(sequence)
        return success
    }

    private static func details(of report: BackupReport) -> JSONObject {
        switch report.result {
        case .succeeded(let success):
            [
                "destination": report.destination, "last_sequence": success.lastSequence,
                "verified": success.isVerified, "uploaded": success.isUploaded,
            ]
        case .failed(let reason): ["destination": report.destination, "reason": reason]
        }
    }
}
