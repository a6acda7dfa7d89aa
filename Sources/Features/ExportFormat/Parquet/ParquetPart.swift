import Bytes
import HTTPWire
import JSON
package import Records

/// Turns the matches of one slice into a page or labels for each column. `ParquetFile` reads the result, whose
/// layout is in docs/internals/peer-protocol.md.
package struct ParquetPart {
    /// Makes one frame of zstd.
    package typealias Compressor = ([UInt8]) -> [UInt8]

    /// A draft has a zero and the time of recording before its record.
    private static let draftHeadBytes: Int = 9

    /// Both are indexed by the columns before `writerName`. Each column uses one of the two, and the other has no rows.
    private var pages: InlineArray<29, ParquetPage>
    private var labels: InlineArray<29, ParquetLabels>
    private var document: JSONDocument = .init()
    /// The number of the next row.
    private var row: Int = 0

    private init(rowCount: Int) {
        let kinds: [ParquetColumn.Kind] = ParquetColumn.allCases.map(\.kind)
        pages = .init { ParquetPage(rowCount: kinds[$0] == .label ? 0 : rowCount) }
        labels = .init { ParquetLabels(rowCount: kinds[$0] == .label ? rowCount : 0) }
    }

    /// Appends what the pages need of an event.
    package static func appendDraft(
        _ record: RecordView, in bytes: Span<UInt8>, recordedAt: Timestamp, to rows: inout [UInt8]
    ) {
        rows.append(0)
        rows.append(littleEndian: recordedAt.microseconds)
        rows.append(bytes.extracting(record.range))
    }

    /// The part for some of `rows`; empty for none. Each is a draft, or the row in JSON of a
    /// removed revision. If one is malformed, so is the part, and the gateway ends the export.
    package static func encode(
        _ matches: [(sequence: Sequence, row: Range<Int>)], of rows: Span<UInt8>,
        resources: EventFilter.Resources, compress: Compressor
    ) -> [UInt8] {
        guard let first = matches.first, let last = matches.last else { return [] }
        // No slice that a gateway asks for is so long.
        guard let rowCount = UInt16(exactly: matches.count) else { return [0] }
        let columns: [ParquetColumn] = ParquetColumn.all(of: resources)
        var part = Self(rowCount: matches.count)
        for (sequence, row) in matches {
            do {
                if rows[row.lowerBound] == 0 {
                    try part.append(draft: row, of: rows, sequence)
                } else {
                    try part.append(json: rows.extracting(row), columns)
                }
            } catch { return [0] }
            part.row += 1
        }
        var output: [UInt8] = []
        output.reserveCapacity(rows.count / 6)
        output.append(littleEndian: first.sequence.value)
        output.append(littleEndian: last.sequence.value)
        output.append(littleEndian: rowCount)
        for column in columns { part.finish(column, compress, to: &output) }
        return output
    }

    private mutating func append(draft: Range<Int>, of rows: Span<UInt8>, _ sequence: Sequence)
        throws(EntryDefect)
    {
        let record = try RecordView(
            decoding: rows, at: draft.lowerBound + Self.draftHeadBytes, end: draft.upperBound)
        set(.sequence, Int64(bitPattern: sequence.value))
        set(.revision, Int64(record.revision.value))
        set(.recordedAt, rows.littleEndian(Int64.self, at: draft.lowerBound + 1))
        set(.application, record.application, in: rows)
        set(.writtenBy, record.writtenBy, in: rows)
        if case .auditEvent = record.resource { return append(event: record, in: rows) }
        set(.action, record.uniqueID, in: rows)
        set(.subject, record.scriptName, in: rows)
        set(.details, record.notes, in: rows)
        if let origin = RecordOrigin(at: record.range.lowerBound, in: rows) {
            set(.clientAddress, Array(origin.address.description.utf8))
        }
    }

    private mutating func append(event record: RecordView, in rows: Span<UInt8>) {
        set(.uniqueID, record.uniqueID, in: rows)
        set(.scriptName, record.scriptName, in: rows)
        set(.hostName, record.hostName, in: rows)
        set(.fileName, record.fileName, in: rows)
        set(.startTime, record.startTime, in: rows)
        set(.stopTime, record.stopTime, in: rows)
        set(.notes, record.notes, in: rows)
        set(.updatedIn, record.updatedIn, in: rows)
        let (start, stop): (Int64?, Int64?) = Self.times(of: record)
        set(.startedAt, start)
        set(.stoppedAt, stop)
        set(.duration, Self.seconds(from: start, to: stop).map { Int64(bitPattern: $0.bitPattern) })
        let decision = OutcomeDecision(of: record, in: rows)
        set(.outcome, word: Self.word(decision.outcome))
        if let reason = decision.reason {
            set(.outcomeNote, Int64(reason.note))
            set(.outcomeRule, word: Self.word(reason.rule))
        }
        if record.suppressesAlerts { set(.alertsSuppressed, flag: true) }
        if record.isLateStart { set(.current, flag: false) }
    }

    /// Start and stop in microseconds, where `EventRow` shows them.
    private static func times(of record: RecordView) -> (start: Int64?, stop: Int64?) {
        guard CivilTime.writable.contains(record.startedAt) else { return (nil, nil) }
        let hasStop: Bool = CivilTime.writable.contains(record.stoppedAt)
        return (record.startedAt.microseconds, hasStop ? record.stoppedAt.microseconds : nil)
    }

    private static func seconds(from start: Int64?, to stop: Int64?) -> Double? {
        guard let start, let stop else { return nil }
        let microseconds: Int64 = max(stop - start, 0)
        // A division would round a larger number twice.
        return microseconds < 1 << 53 ? Double(microseconds) / 1e6 : Double("\(microseconds)e-6")
    }

    private static func word(_ outcome: EventOutcome) -> StaticString {
        switch outcome {
        case .ok: "ok"
        case .failed: "failed"
        case .running: "running"
        }
    }

    private static func word(_ rule: OutcomeDecision.Rule) -> StaticString {
        switch rule {
        case .stated: "stated"
        case .member: "member"
        case .text: "text"
        }
    }

    private mutating func append(json: Span<UInt8>, _ columns: [ParquetColumn]) throws {
        try document.parse(json)
        for column in columns {
            guard let node = document.member(column.name, of: document.root, in: json) else {
                continue
            }
            var text: [UInt8] = []
            if document.kind(node) == .string {
                document.appendUnescaped(node, from: json, to: &text)
            }
            switch column.kind {
            case .integer: set(column, document.integer(node, from: json))
            case .double, .json: break
            case .flag: set(column, flag: document.kind(node) == .true)
            case .time:
                set(column, RFC3339.timestamp(String(decoding: text, as: UTF8.self))?.microseconds)
            case .text, .label: set(column, text)
            }
        }
    }

    @inline(__always)
    private mutating func set(_ column: ParquetColumn, _ number: Int64?) {
        pages[column.rawValue].append(number, row: row)
    }

    private mutating func set(_ column: ParquetColumn, flag: Bool) {
        pages[column.rawValue].append(flag, row: row)
    }

    @inline(__always)
    private mutating func set(_ column: ParquetColumn, _ text: Range<Int>?, in bytes: Span<UInt8>) {
        if column.kind == .label {
            labels[column.rawValue].append(text, of: bytes, row: row)
        } else {
            pages[column.rawValue].append(text, of: bytes, row: row)
        }
    }

    private mutating func set(_ column: ParquetColumn, _ text: [UInt8]) {
        set(column, text.indices, in: text.span)
    }

    @inline(__always)
    private mutating func set(_ column: ParquetColumn, word: StaticString) {
        word.withUTF8Buffer { unsafe set(column, $0.indices, in: $0.span) }
    }

    private func finish(_ column: ParquetColumn, _ compress: Compressor, to output: inout [UInt8]) {
        guard column.kind != .label else { return labels[column.rawValue].append(to: &output) }
        let page: ParquetPage.Encoded = pages[column.rawValue].finish(
            ParquetPage.plainEncoding, compress)
        output.append(littleEndian: UInt32(page.plainCount))
        output.append(counted: page.bytes)
    }
}
