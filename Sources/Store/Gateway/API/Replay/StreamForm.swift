import Bytes
package import ExportFormat
import HTTPWire
import JSON
package import PeerWire
package import Records

/// How a replay writes its rows: as lines, or each as a Server-Sent Event; as they are, or within a
/// CloudEvent (version 1.0.2); or as the file of an export.
package struct StreamForm: Sendable {
    /// Silence after which a followed stream says that it is there.
    package static let aliveNanoseconds: UInt64 = 15_000_000_000

    private enum Content {
        case rows
        /// A page of a subscription.
        case page(EventPage)
        case export(EventExport)
        case archive
    }

    /// https://html.spec.whatwg.org/multipage/server-sent-events.html
    package let isEventStream: Bool
    let isCloudEvents: Bool
    /// Lines only if the reader asks for them: released clients take each for a row.
    let keepsAlive: Bool
    /// Whether rows are reduced to an `ErasureListing`.
    var isErasureListing: Bool = false
    /// Whether lines of rows end with a last one that says so. A proxy may hide a broken connection.
    var hasClosingRow: Bool = false
    /// Whether the reader wants no `written_by_name`.
    package var omitsNames: Bool = false
    /// nil unless the reader has chosen the members of its rows.
    var fields: RowFields?
    /// Whether a tar lacks events that are not signed yet.
    var lacksUnsigned: Bool = false
    /// nil unless its filter has a query.
    var query: RequestedQuery?
    /// The first sequence after an export's `as_of`; nil without that parameter.
    var pastEnd: Sequence?
    /// The sequence for a time in `from`.
    var foundStart: Sequence?
    private var content = Content.rows
    /// Not in `content`, where it could not be changed in place: it holds megabytes.
    private var archive: ProofArchive?

    package init(_ page: EventPage) {
        self.init(keepsAlive: true)
        content = .page(page)
    }

    package init(_ export: EventExport) {
        // Between rows JSON may have empty lines; a table may not.
        self.init(keepsAlive: export.format != .csv)
        content = .export(export)
    }

    init(_ archive: ProofArchive) {
        self.init()
        content = .archive
        self.archive = archive
    }

    package init(isEventStream: Bool = false, isCloudEvents: Bool = false, keepsAlive: Bool = false)
    {
        self.isEventStream = isEventStream
        self.isCloudEvents = isCloudEvents
        self.keepsAlive = keepsAlive || isEventStream
    }

    package var contentType: StaticString {
        switch content {
        case .rows: isEventStream ? "text/event-stream" : "application/x-ndjson"
        case .page: "application/json; charset=utf-8"
        case .export(let export): export.contentType
        case .archive: "application/x-tar"
        }
    }

    /// Bytes that it keeps until there are more.
    package var heldBytes: Int {
        if case .export(let export) = content { export.heldBytes } else { archive?.heldBytes ?? 0 }
    }

    /// Whether nodes send it compressed pages instead of rows.
    var isParquet: Bool {
        if case .export(let export) = content { export.format == .parquet } else { false }
    }

    /// Applies `change` to the export, and returns the bytes that it adds to the file.
    mutating func writtenToExport(_ change: (inout EventExport, inout [UInt8]) -> Void) -> [UInt8] {
        guard case .export(var export) = content else { return [] }
        var output: [UInt8] = []
        // Taken out meanwhile, so that what it holds is not copied.
        content = .rows
        change(&export, &output)
        content = .export(export)
        return output
    }

    /// Whether it has rows, and no ending with counts.
    var isBare: Bool { if case .rows = content { true } else { false } }

    /// False if its contents may depend on where slices end, like the parts of a tar, or the removals that a
    /// full table counts.
    var ignoresSliceEnds: Bool {
        switch content {
        case .rows: !isErasureListing
        case .export(let export): export.format != .csv
        case .page, .archive: false
        }
    }

    var isPage: Bool { if case .page = content { true } else { false } }

    /// Whether its rows have only what follows from signed bytes.
    package var isCompleteExport: Bool { archive?.isComplete ?? false }

    /// An event whose removal a complete export cannot prove. The response has to be broken off.
    package var unprovenEvent: Sequence? { archive?.unproven }

    /// The text that follows the sequence in the id of a Server-Sent Event, so that a client that
    /// reconnects keeps the moment of its relative times.
    var idSuffix: String {
        RequestedQuery.suffix(for: query?.isRelative == true ? query?.time : nil)
    }

    /// The response headers, including those that turn off caching and proxy buffering (nginx).
    package func headers(until: Sequence?) -> [(StaticString, String)] {
        let format: String
        switch content {
        case .rows:
            return [("Cache-Control", "no-store"), ("X-Accel-Buffering", "no")]
                + FieldsParameter.headers(of: fields)
                + (foundStart.map { [("Daybook-From", "\($0.value)")] } ?? [])
                + (hasClosingRow ? [("Daybook-Closing-Row", "true")] : [])
        case .page: return [("Cache-Control", "no-store")]
        case .export(let export): format = export.format.rawValue
        case .archive: format = "tar"
        }
        let name = "attachment; filename=\"daybook.\(format)\""
        var fields: [(StaticString, String)] = [
            ("Cache-Control", "no-store"), ("Content-Disposition", name),
        ]
        // Older gateways ignore the parameter, so clients look for this confirmation.
        if isCompleteExport { fields.append(("Daybook-Complete", "true")) }
        fields += AsOfParameter.headers(end: pastEnd)
        if lacksUnsigned { fields.append(("Daybook-Unsigned", "true")) }
        return fields + (until.map { [("Daybook-Until", "\($0.value)")] } ?? [])
    }

    /// Whether it ends though more may come. `isAtEnd`: the log has nothing more yet.
    package func isOver(isAtEnd: Bool, now: Instant) -> Bool {
        switch content {
        case .rows, .archive: false
        case .page(let page): page.isOver(isAtEnd: isAtEnd, now: now)
        case .export(let export): export.next != nil
        }
    }

    /// Until when a page waits for events; nil for other forms.
    var pageDeadline: Instant? {
        if case .page(let page) = content { page.waitsUntil } else { nil }
    }

    /// The rows that a page still asks for; nil for other forms.
    var wantedCount: UInt32? {
        if case .page(let page) = content { page.wantedCount } else { nil }
    }

    /// Keep-alive bytes, which clients ignore; nil if this stream sends none.
    package var signOfLife: [UInt8]? {
        keepsAlive ? Array((isEventStream ? ":\n\n" : "\n").utf8) : nil
    }

    /// The trailer after the last row. The log was scanned up to `place`. `leftOut`: as in
    /// `ExportRun`.
    package mutating func ending(
        before place: Sequence, isAtEnd: Bool = true, leftOut: LeftOut? = nil,
        horizon: ExpiryHorizon? = nil, missing: MissingEvents = []
    ) -> [UInt8] {
        var output: [UInt8] = []
        switch content {
        case .rows: if hasClosingRow { output += "{\"replay\":\"complete\"}\n".utf8 }
        case .page(var page):
            page.finish(
                before: place, isAtEnd: isAtEnd, horizon: horizon, missing: missing, &output)
        case .export(var export):
            if let leftOut { export.report(leftOut) }
            export.finish(&output)
        case .archive: archive?.finish(&output)
        }
        return output
    }

    /// The rows in this form; each ends with a line feed. `cluster`: its public name.
    package mutating func written(_ rows: [UInt8], cluster: Identifier) -> [UInt8] {
        var output: [UInt8] = []
        if !isBare { output.reserveCapacity(rows.count) }
        // Taken out meanwhile, so that what it holds is not copied.
        let taken = content
        content = .rows
        switch taken {
        case .rows: return streamed(isErasureListing ? ErasureListing.reduce(rows) : rows, cluster)
        case .page(var page):
            page.append(rows.span, to: &output)
            content = .page(page)
        case .export(var export):
            export.append(rows.span, to: &output)
            content = .export(export)
        case .archive:
            archive?.append(rows.span, to: &output)
            content = .archive
        }
        return output
    }

    private func streamed(_ rows: [UInt8], _ cluster: Identifier) -> [UInt8] {
        guard isEventStream || isCloudEvents else { return rows }
        let bytes = rows.span
        let suffix: [UInt8] = Array(idSuffix.utf8)
        var writer = CloudEventWriter(cluster: cluster)
        var output: [UInt8] = []
        output.reserveCapacity(rows.count * 2)
        var start = 0
        while start < rows.count {
            let end = bytes.lineFeed(from: start, end: rows.count)
            if isEventStream {
                JSONWriter.appendRaw("id: ", to: &output)
                let row = bytes.extracting(start..<end)
                output.append(row.extracting(RowSequence(row).digits))
                output += suffix
                JSONWriter.appendRaw("\ndata: ", to: &output)
            }
            if isCloudEvents {
                writer.append(start..<end, of: bytes, to: &output)
            } else {
                output.append(bytes.extracting(start..<end))
            }
            JSONWriter.appendRaw(isEventStream ? "\n\n" : "\n", to: &output)
            start = end + 1
        }
        return output
    }
}
