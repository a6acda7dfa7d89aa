import Bytes
import JSON
import PeerWire
package import Records

/// Writes rows, as nodes tell them, into a file for people and other programs. Its end says what the file
/// holds, so that one which broke off does not look whole.
package struct EventExport: Sendable {
    package enum Format: String, CaseIterable, Sendable { case csv, ndjson, json, parquet }
    /// Says why a run failed, from its notes and the index of the one that decided its outcome.
    package typealias ReasonReader = @Sendable (_ notes: [UInt8], _ index: Int) -> String
    /// Gives a writer's name, or an empty one, for the places of its id and application in a `ParquetPart`.
    package typealias WriterName = (_ id: Range<Int>, _ application: Range<Int>) -> String

    /// Events in a CSV export, so that Excel and LibreOffice can open it. It then names the next file's `from`.
    static let sheetRows: UInt64 = 1_048_574

    package let format: Format
    private let ofAdministration: Bool
    private let includesRemoved: Bool
    /// Whether a table has the column `outcome`.
    private let includesOutcome: Bool
    /// nil unless a table has the column `reason`.
    private let reason: ReasonReader?
    private let rowLimit: UInt64
    /// False if a table or NDJSON has only events. The transport must then show a break.
    package let hasClosingRow: Bool
    private var sheet: EventSheet
    /// nil for other formats.
    private var parquet: ParquetFile?
    private var hasBegun = false
    package private(set) var rowCount: UInt64 = 0
    package private(set) var firstSequence: UInt64?
    package private(set) var lastSequence: UInt64?
    /// The sequence of the first row that had no room: another file begins with it.
    package private(set) var next: UInt64?
    /// The trailer's statement about removed revisions. Tables in a tar omit it, because the tar
    /// has a line for each.
    private var leftOut: LeftOut?

    /// False for a reader who sees only part of the log: nothing says whose an erased revision was.
    package var countsErasures: Bool = true
    /// The query that selected the rows, which the end states.
    package var query: RequestedQuery?

    package init(
        _ format: Format, ofAdministration: Bool, includesRemoved: Bool = false,
        includesOutcome: Bool = false, reason: ReasonReader? = nil, rowLimit: UInt64? = nil,
        hasClosingRow: Bool = true
    ) {
        self.hasClosingRow = hasClosingRow
        self.includesOutcome = includesOutcome
        self.reason = reason
        self.includesRemoved = includesRemoved
        self.format = format
        self.ofAdministration = ofAdministration
        // Only the closing row can say that a table continues.
        self.rowLimit = rowLimit ?? (format == .csv && hasClosingRow ? Self.sheetRows : .max)
        sheet = EventSheet(
            ofAdministration: ofAdministration, includesRemoved: includesRemoved,
            includesOutcome: includesOutcome, reason: reason, guardsInnerSigns: true
        )
    }

    /// A Parquet file. It takes parts instead of rows.
    package init(parquetOf resources: EventFilter.Resources) {
        self.init(.parquet, ofAdministration: resources == .administration)
        parquet = ParquetFile(resources)
    }

    /// A table inside a tar. Verifiers, also released ones, rebuild it and compare the bytes, so its
    /// cells never change: only the start of a text is guarded against formulas.
    static func proofTable(ofAdministration: Bool) -> EventExport {
        var table = EventExport(.csv, ofAdministration: ofAdministration)
        table.sheet = EventSheet(
            ofAdministration: ofAdministration, includesRemoved: false, guardsInnerSigns: false)
        return table
    }

    /// A file like this one for the rows that had no room.
    package var following: EventExport {
        EventExport(
            format, ofAdministration: ofAdministration, includesRemoved: includesRemoved,
            includesOutcome: includesOutcome, reason: reason, rowLimit: rowLimit)
    }

    package var contentType: StaticString {
        switch format {
        case .csv: "text/csv; charset=utf-8; header=present"
        case .ndjson: "application/x-ndjson"
        case .json: "application/json; charset=utf-8"
        case .parquet: "application/vnd.apache.parquet"
        }
    }

    /// Bytes that it keeps until there are more.
    package var heldBytes: Int { parquet?.heldBytes ?? 0 }

    /// Appends a `ParquetPart`, which may be empty. Returns why the file cannot be continued, or nil.
    package mutating func append(
        part: Span<UInt8>, name: WriterName, compress: ParquetPart.Compressor,
        to output: inout [UInt8]
    )
        -> StaticString?
    {
        begin(&output)
        guard !part.isEmpty else { return nil }
        guard parquet?.isFull == false else {
            return "the file has reached its limit of about 125 GiB; export shorter periods"
        }
        guard let rows = try? parquet?.append(part, name: name, compress: compress, to: &output)
        else {
            return "a node sent malformed pages"
        }
        rowCount += UInt64(rows.count)
        (firstSequence, lastSequence) = (firstSequence ?? rows.first, rows.last)
        return nil
    }

    /// Appends bytes that show a reader of Parquet that the export goes on.
    package mutating func keepAlive(_ output: inout [UInt8]) {
        begin(&output)
        parquet?.keepAlive(&output)
    }

    /// Appends rows, each ended by a line feed, until one has no room. Returns the bytes of those that had.
    @discardableResult
    package mutating func append(_ rows: Span<UInt8>, to output: inout [UInt8]) -> Int {
        begin(&output)
        var start = 0
        var lastRow: Range<Int>?
        while start < rows.count {
            let end = rows.lineFeed(from: start, end: rows.count)
            let row = rows.extracting(start..<end)
            guard row.count > 0 else {
                start = end + 1
                continue
            }
            guard rowCount < rowLimit else {
                next = RowSequence(row).value
                break
            }
            append(row: row, to: &output)
            lastRow = start..<end
            start = end + 1
        }
        if let lastRow { lastSequence = RowSequence(rows.extracting(lastRow)).value }
        return start
    }

    private mutating func begin(_ output: inout [UInt8]) {
        guard !hasBegun else { return }
        hasBegun = true
        switch format {
        case .csv: output += sheet.header
        case .ndjson: break
        case .parquet: parquet?.begin(&output)
        case .json: JSONWriter.appendRaw("{\"events\":[", to: &output)
        }
    }

    private mutating func append(row: Span<UInt8>, to output: inout [UInt8]) {
        switch format {
        case .csv: sheet.append(row, to: &output)
        case .parquet: preconditionFailure("a row in JSON for a Parquet file")
        case .ndjson:
            output.append(row)
            output.append(0x0A)
        case .json:
            JSONWriter.appendRaw(rowCount == 0 ? "\n" : ",\n", to: &output)
            output.append(row)
        }
        rowCount += 1
        if firstSequence == nil { firstSequence = RowSequence(row).value }
    }

    /// Has the end say what is missing.
    package mutating func report(_ leftOut: LeftOut) { self.leftOut = leftOut }

    /// A human-readable warning about missing rows; nil if none is missing.
    package var warning: String? {
        guard let leftOut else { return nil }
        let parts: [String] = [
            leftOut.isEmpty ? nil : leftOut.warning, leftOut.expiryWarning,
            leftOut.missing.intersection(.erased).warnings.first,
        ]
        .compactMap { $0 }
        return parts.isEmpty ? nil : parts.joined(separator: "; ")
    }

    /// The warning, and what the counts of missing rows do not cover.
    package var caveats: [String] {
        [warning, countsErasures ? nil : "erasures are not counted for this reader"].compactMap {
            $0
        }
    }

    /// Appends the end.
    package mutating func finish(_ output: inout [UInt8]) {
        begin(&output)
        guard hasClosingRow || format == .json else { return }
        switch format {
        case .csv: sheet.append(line: Array(summary.utf8), to: &output)
        case .ndjson: output += JSONObject(["export": totals]).jsonLine
        case .parquet:
            let closingRow: [UInt8] = JSONObject(["export": totals]).jsonLine
            parquet?.finish(closingRow: closingRow, &output)
        case .json: output += "\n],\"export\":\(totals.jsonText)}\n".utf8
        }
    }

    private var totals: JSONObject {
        var object: JSONObject = ["rows": rowCount]
        if let firstSequence, let lastSequence {
            object += ["first_sequence": firstSequence, "last_sequence": lastSequence]
        }
        if let leftOut {
            object += [
                "left_out": leftOut.json, "erasures_counted": countsErasures ? nil : false,
                "expired": leftOut.horizon?.json(leftOut.missing),
            ]
            object += leftOut.missing.json
        }
        if let query, !query.text.isEmpty {
            object += ["query": query.text, "query_time": query.time]
        }
        return object
    }

    /// A human-readable summary of the file's contents.
    package var summary: String {
        var text = next == nil ? "End of the export: " : "To be continued: "
        text += "\(rowCount) \(rowCount == 1 ? "row" : "rows")"
        if let firstSequence, let lastSequence {
            text += ", sequences \(firstSequence) to \(lastSequence)"
        }
        let (changed, cut) = (sheet.cells.changedCount, sheet.cells.cutCount)
        if changed > 0 {
            text += "; texts changed for spreadsheets: \(changed), of these cut: \(cut)"
        }
        for caveat in caveats { text += "; \(caveat)" }
        if let next { text += "; the next file begins with from=\(next)" }
        if let query, !query.text.isEmpty { text += "; \(query.statement)" }
        return text
    }
}
