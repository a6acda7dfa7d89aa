import Bytes
import HTTPWire
import JSON
import Records

/// OpenTelemetry's logs by HTTP in protobuf: `ExportLogsServiceRequest` of opentelemetry-proto 1.11.0. Numbers of
/// fields are those of its `logs.proto`, `common.proto` and `resource.proto`.
enum OTLPEncoder {
    private static let kinds: [(attribute: String, member: StaticString)] = [
        ("daybook.unique_id", "unique_id"), ("daybook.script_name", "script_name"),
        ("daybook.file_name", "file_name"), ("daybook.start_time", "start_time"),
        ("daybook.stop_time", "stop_time"), ("daybook.action", "action"),
        ("daybook.subject", "subject"), ("daybook.outcome", "outcome"),
        ("daybook.outcome_rule", "outcome_rule"),
    ]

    static func request(
        _ rows: Span<UInt8>, _ lines: [Range<Int>], _ facts: inout EventFacts, _ secret: SinkSecret,
        version: String, logName: String
    ) -> SinkRequest {
        // One ResourceLogs for each run of one application and host, so that the order stays.
        var groups: [(resource: [UInt8], records: [UInt8])] = []
        for line in lines {
            facts.read(line, of: rows)
            let resource = resource(facts, rows)
            if groups.last?.resource != resource { groups.append((resource, [])) }
            var record = ProtobufWriter()
            append(line, facts, rows, logName: logName, to: &record)
            var field = ProtobufWriter()
            field.append(2, record)
            groups[groups.count - 1].records += field.bytes
        }
        var scope = ProtobufWriter()
        scope.append(1, "daybook")
        scope.append(2, version)
        var request = ProtobufWriter()
        for group in groups {
            var scopeLogs = ProtobufWriter()
            scopeLogs.append(1, scope)
            scopeLogs.bytes += group.records
            var resourceLogs = ProtobufWriter()
            resourceLogs.append(1, group.resource)
            resourceLogs.append(2, scopeLogs)
            request.append(1, resourceLogs)
        }
        return SinkRequest(
            headers: ["Content-Type: application/x-protobuf"] + secret.headers, body: request.bytes)
    }

    private static func resource(_ facts: EventFacts, _ rows: Span<UInt8>) -> [UInt8] {
        var resource = ProtobufWriter()
        let application = facts.text("application", rows) ?? ""
        resource.append(attribute: "service.name", application.isEmpty ? "daybook" : application, 1)
        resource.append(attribute: "service.namespace", "daybook", 1)
        if let host = facts.text("host_name", rows) {
            resource.append(attribute: "host.name", host, 1)
        }
        return resource.bytes
    }

    private static func append(
        _ line: Range<Int>, _ facts: EventFacts, _ rows: Span<UInt8>, logName: String,
        to record: inout ProtobufWriter
    ) {
        let nanoseconds = UInt64(max(facts.recordedAt(rows).microseconds, 0)) * 1_000
        record.append(1, fixed: nanoseconds)
        let hasFailed: Bool = facts.hasFailed(rows)
        record.append(2, hasFailed ? 17 : 9)
        record.append(3, hasFailed ? "ERROR" : "INFO")
        var body = ProtobufWriter()
        body.append(1, facts.sentence(rows))
        record.append(5, body)
        let sequence = Int64(RowSequence(rows.extracting(line)).value)
        if let id = facts.text("unique_id", rows), let revision = facts.integer("revision", rows) {
            // Receivers may drop what has one id.
            record.append(attribute: "log.record.uid", "\(id)/\(revision)", 6)
        }
        for (name, member) in kinds {
            if let text = facts.text(member, rows) { record.append(attribute: name, text, 6) }
        }
        for (name, member) in [("daybook.notes", "notes"), ("daybook.details", "details")]
            as [(String, StaticString)]
        {
            guard let json = facts.raw(member, rows) else { continue }
            record.append(attribute: name, String(decoding: rows.copy(json), as: UTF8.self), 6)
        }
        if let text = facts.text("updated_in", rows) {
            record.append(attribute: "daybook.updated_in", text, 6)
        }
        if let note = facts.integer("outcome_note", rows) {
            record.append(attribute: "daybook.outcome_note", note)
        }
        record.append(attribute: "daybook.sequence", sequence)
        if let revision = facts.integer("revision", rows) {
            record.append(attribute: "daybook.revision", revision)
        }
        if facts.raw("current", rows) != nil {
            record.append(attribute: "daybook.current", "false", 6)
        }
        for (name, member) in [
            ("daybook.written_by", "written_by"), ("daybook.leaf_hash", "leaf_hash"),
        ] as [(String, StaticString)] {
            if let text = facts.text(member, rows) { record.append(attribute: name, text, 6) }
        }
        record.append(attribute: "daybook.log", logName, 6)
        if let text = facts.raw("duration_seconds", rows),
            let seconds = Double(String(decoding: rows.copy(text), as: UTF8.self))
        {
            record.append(attribute: "daybook.duration_seconds", double: seconds)
        }
        record.append(11, fixed: nanoseconds)
        let isEvent = facts.text("action", rows) == nil
        record.append(12, "daybook.\(isEvent ? "event" : "administration").recorded")
    }

    /// A success may have rejected records, and is then not retried (`docs/specification.md`, partial
    /// success).
    static func outcome(_ head: HTTPResponseHead, _ body: [UInt8]) -> SinkOutcome {
        guard (200..<300).contains(head.status) else { return SinkOutcome(head) }
        if let page = SinkOutcome.webPage(head, body) { return page }
        let (count, message) = rejection(inJSON: body) ?? rejection(inProtobuf: body)
        guard count > 0 else { return .taken }
        return .takenInPart(
            "\(count) of the events were rejected", rejected: count,
            message: message.cut(toBytes: MailReport.reasonBytes))
    }

    private static func rejection(inProtobuf body: [UInt8]) -> (count: UInt64, message: String) {
        var (count, message): (UInt64, String) = (0, "")
        var reader = ProtobufReader(body[...], mayBeCut: true)
        while let field = reader.next() {
            guard field.number == 1, case .bytes(let part) = field.value else { continue }
            var inner = ProtobufReader(part, mayBeCut: true)
            while let field = inner.next() {
                switch (field.number, field.value) {
                case (1, .integer(let number)): count = number
                case (2, .bytes(let text)): message = String(decoding: text, as: UTF8.self)
                default: break
                }
            }
        }
        return (count, message)
    }

    /// Some receivers respond in JSON whatever they were sent. nil if the body is no JSON object.
    private static func rejection(inJSON body: [UInt8]) -> (count: UInt64, message: String)? {
        var document = JSONDocument()
        let bytes: Span<UInt8> = body.span
        guard (try? document.parse(bytes)) != nil, document.kind(document.root) == .object else {
            return nil
        }
        guard let part = document.member("partialSuccess", of: document.root, in: bytes),
            document.kind(part) == .object,
            let node = document.member("rejectedLogRecords", of: part, in: bytes)
        else { return (0, "") }
        // Protobuf's JSON form writes integers of 64 bits as strings.
        let digits: String =
            document.string(node, from: bytes)
            ?? String(decoding: body[document[node].range], as: UTF8.self)
        var message: String?
        if let text = document.member("errorMessage", of: part, in: bytes) {
            message = document.string(text, from: bytes)
        }
        return (UInt64(digits) ?? 0, message ?? "")
    }
}

/// Writes fields of protobuf messages: a number with a type, then a value.
struct ProtobufWriter {
    var bytes: [UInt8] = []

    mutating func append(_ field: Int, _ number: UInt64) {
        append(varint: UInt64(field) << 3)
        append(varint: number)
    }

    mutating func append(_ field: Int, fixed number: UInt64) {
        append(varint: UInt64(field) << 3 | 1)
        bytes.append(littleEndian: number)
    }

    mutating func append(_ field: Int, _ value: [UInt8]) {
        begin(field, length: value.count)
        bytes += value
    }

    mutating func append(_ field: Int, _ text: String) {
        begin(field, length: text.utf8.count)
        bytes += text.utf8
    }

    mutating func append(_ field: Int, _ message: ProtobufWriter) { append(field, message.bytes) }

    /// A `KeyValue` with a text.
    mutating func append(attribute name: String, _ text: String, _ field: Int) {
        // Written in place: most of a record is such pairs.
        let valueLength: Int = Self.size(ofField: text.utf8.count)
        begin(field, length: Self.size(ofField: name.utf8.count) + Self.size(ofField: valueLength))
        append(1, name)
        begin(2, length: valueLength)
        append(1, text)
    }

    /// A `KeyValue` of a record with a number.
    mutating func append(attribute name: String, _ number: Int64) {
        var value = ProtobufWriter()
        value.append(3, UInt64(bitPattern: number))
        append(attribute: name, value, 6)
    }

    mutating func append(attribute name: String, double number: Double) {
        var value = ProtobufWriter()
        value.append(4, fixed: number.bitPattern)
        append(attribute: name, value, 6)
    }

    private mutating func append(attribute name: String, _ value: ProtobufWriter, _ field: Int) {
        var pair = ProtobufWriter()
        pair.append(1, name)
        pair.append(2, value)
        append(field, pair)
    }

    /// Bytes of a field with a number below 16 and a value of `length` bytes.
    private static func size(ofField length: Int) -> Int {
        let bits: Int = Int.bitWidth - length.leadingZeroBitCount
        return 1 + max(1, (bits + 6) / 7) + length
    }

    /// Starts a field whose value, of `length` bytes, follows.
    private mutating func begin(_ field: Int, length: Int) {
        append(varint: UInt64(field) << 3 | 2)
        append(varint: UInt64(length))
    }

    private mutating func append(varint number: UInt64) {
        var rest = number
        while rest > 0x7F {
            bytes.append(UInt8(truncatingIfNeeded: rest) | 0x80)
            rest >>= 7
        }
        bytes.append(UInt8(rest))
    }
}

/// Reads the fields of a protobuf message one by one.
struct ProtobufReader {
    enum Value: Equatable {
        case integer(UInt64)
        case bytes(ArraySlice<UInt8>)
    }

    private var rest: ArraySlice<UInt8>
    private let mayBeCut: Bool

    /// `mayBeCut`: of a last field that is longer than the bytes, what there is counts.
    init(_ bytes: ArraySlice<UInt8>, mayBeCut: Bool = false) {
        rest = bytes
        self.mayBeCut = mayBeCut
    }

    /// nil at the end, and where nobody can read on.
    mutating func next() -> (number: UInt64, value: Value)? {
        guard let key = varint() else { return nil }
        switch key & 7 {
        case 0: return varint().map { (key >> 3, .integer($0)) }
        case 1: return take(8).map { (key >> 3, .bytes($0)) }
        case 2:
            guard let count = varint(), mayBeCut || count <= rest.count else { return nil }
            return take(min(Int(clamping: count), rest.count)).map { (key >> 3, .bytes($0)) }
        case 5: return take(4).map { (key >> 3, .bytes($0)) }
        default: return nil
        }
    }

    private mutating func take(_ count: Int) -> ArraySlice<UInt8>? {
        guard count <= rest.count else { return nil }
        defer { rest = rest.dropFirst(count) }
        return rest.prefix(count)
    }

    private mutating func varint() -> UInt64? {
        var number: UInt64 = 0
        for shift in stride(from: UInt64(0), to: 64, by: 7) {
            guard let byte = rest.popFirst() else { return nil }
            number |= UInt64(byte & 0x7F) << shift
            if byte < 0x80 { return number }
        }
        return nil
    }
}
