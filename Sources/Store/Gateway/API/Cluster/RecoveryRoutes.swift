import Bytes
import HTTPWire
import JSON
import PeerWire
import Records

/// The two requests that only `daybook recover` needs.
enum RecoveryRoutes {
    static let all: [Route] = [record, close]

    private static let sequences: ClosedRange<Int64> = 0...(.max >> 1)

    static let record: Route = .init(
        [.post], "/v1/cluster/recoveries", summary: "Record a recovery from old data directories",
        permission: ("cluster", "settings"), body: .parameters,
        parameters: [
            .required(.from, .integer), .required(.until, .integer),
            .required(.recordedUntil, .text(64)), .optional(.withoutErasures, .flag),
            .optional(.clusters, .texts), .optional(.writers, .texts), .optional(.openRuns, .texts),
        ], response: .json(.object([.required("recorded", .flag)]))
    ) { request, bytes, _, _ throws(Refusal) in
        try ProviderRoutes.requireAdministrator(request)
        try request.readBody(bytes)
        let record = try readRecord(&request.parameters, bytes)
        return .command(
            request.command(
                .look(at: []), auditedAs: RecoveryRecord.action, subject: "",
                details: RawJSON(record.details), bytes,
                then: .respond(.json(["recorded": true]))))
    }

    static let close: Route = .init(
        [.post], "/v1/erasures/marks",
        summary: "Close unique_ids that another store has erased, and that have no event here",
        permission: ("audit_events_fmp", "erase"), body: .parameters,
        parameters: [
            .required(.marks, .texts), .required(.until, .integer),
            .required(.reason, .text(ErasureBatch.reasonBytes)),
        ], options: .destructive,
        response: .json(
            .object([
                .required(
                    "outcomes", .array(.words(["erased", "held", "outdated", "permission-denied"])))
            ]))
    ) { request, bytes, state, _ throws(Refusal) in
        try ProviderRoutes.requireAdministrator(request)
        try request.readBody(bytes)
        let batch = try readMarks(&request.parameters, bytes)
        return .command(
            request.command(
                .eraseBatch(batch), auditedAs: "audit_events_fmp/erase", subject: "",
                details: JSONObject(["reason": batch.reason]), bytes))
    }

    /// nil unless the command closes marks.
    static func response(_ results: ErasureResults, to command: DirectoryCommand) -> Response? {
        guard case .eraseBatch(let batch) = command.change, batch.checkedEnd != nil else {
            return nil
        }
        let outcomes = results.outcomes.map { outcome in
            switch outcome {
            case .erased: "erased"
            case .held, .heldForCase: "held"
            case .unknownID: "outdated"
            case .refused: "permission-denied"
            }
        }
        return .json(["outcomes": outcomes])
    }

    private static func readMarks(_ reader: inout ParameterReader, _ bytes: Span<UInt8>)
        throws(Refusal) -> ErasureBatch
    {
        let texts = reader.texts(.marks, bytes, limit: ErasureBatch.markLimit) ?? []
        let marks = texts.compactMap { Hex.decode($0) }.filter { $0.count == Digest.byteCount }
        let end = sequence(.until, &reader, bytes)
        let reason = reader.text(.reason) ?? ""
        try reader.validate()
        guard !marks.isEmpty, marks.count == texts.count else {
            let kind: ParameterFault.Kind = texts.isEmpty ? .missing : .wrongType
            throw Refusal.judging([ParameterFault("marks", kind, "64 hexadecimal digits each")])
        }
        return ErasureBatch(uniqueIDs: marks, reason: reason, checkedEnd: end)
    }

    private static func readRecord(_ reader: inout ParameterReader, _ bytes: Span<UInt8>)
        throws(Refusal) -> RecoveryRecord
    {
        let (from, until) = (sequence(.from, &reader, bytes), sequence(.until, &reader, bytes))
        let time = reader.text(.recordedUntil)
        let end = time.flatMap { RFC3339.timestamp($0) }
        if time != nil, end == nil {
            reader.fault(.recordedUntil, .notATime, "such as 2026-11-02T06:00:00.000000Z")
        }
        var record = RecoveryRecord(
            sequences: from..<max(from, until), historyEnd: end ?? .absent,
            skipsErasures: reader.flag(.withoutErasures) ?? false)
        record.clusters = list(.clusters, "32 hexadecimal digits", &reader, bytes) {
            Identifier($0) == nil ? nil : $0
        }
        record.writers = list(.writers, "ID:COUNT", &reader, bytes) { text in
            let parts = text.split(separator: ":")
            guard parts.count == 2, parts[0].utf8.count <= 16, let count = UInt64(parts[1]) else {
                return nil
            }
            return RecoveryRecord.WriterCount(id: String(parts[0]), revisions: count)
        }
        record.openRuns = list(.openRuns, "a sequence", &reader, bytes) {
            UInt64($0).map { Sequence($0) }
        }
        try reader.validate()
        return record
    }

    private static func sequence(
        _ name: ParameterName, _ reader: inout ParameterReader, _ bytes: Span<UInt8>
    ) -> Sequence {
        let faultCount = reader.faults.count
        let number = reader.number(name, in: sequences, bytes)
        if number == nil, reader.faults.count == faultCount {
            reader.fault(name, .missing, "it is required")
        }
        return Sequence(UInt64(number ?? 0))
    }

    private static func list<Element>(
        _ name: ParameterName, _ form: String, _ reader: inout ParameterReader,
        _ bytes: Span<UInt8>, parse: (String) -> Element?
    ) -> [Element] {
        let texts = reader.texts(name, bytes, limit: RecoveryRecord.listLimit) ?? []
        let elements = texts.compactMap(parse)
        if elements.count < texts.count { reader.fault(name, .wrongType, "\(form) in each") }
        return elements
    }
}
