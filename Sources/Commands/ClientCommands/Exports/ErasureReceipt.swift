import Bytes
import CommandLine
import HTTPWire
import JSON
import Linux
import Records

/// The administrative event of an erasure.
struct RecordedErasure {
    private static let beginning = #"{"action":"audit_events_fmp/erase""#

    let sequence: UInt64
    /// The events that it erased; release 0.1 named none.
    let erased: [UInt64]

    /// nil for any other row.
    init?(_ row: ArraySlice<UInt8>) {
        guard row.starts(with: Self.beginning.utf8),
            let answer = try? JSONAnswer(Array(row)), case let root = answer.document.root,
            let details = answer.member("details", root),
            let sequence = UInt64(answer.text("sequence", root))
        else { return nil }
        self.sequence = sequence
        erased = answer.elements("sequences", details).compactMap { UInt64(answer.raw($0)) }
    }
}

/// `daybook erase --receipt`: an export that proves the records of erasures.
enum ErasureReceipt {
    /// Throws unless the file can be created. Call it first: an erasure cannot be taken back.
    static func validate(path: String?) throws {
        guard let path else { return }
        guard !path.isEmpty else { throw UsageError("--receipt needs the name of a file") }
        do throws(SystemError) {
            _ = try OutputFile(finishing: path)
            try SmallFile.removeDurably(path + ".part")
        } catch {
            throw CommandFailure(.local, "\(error); nothing was erased")
        }
    }

    /// Covers the erasures of these unique_ids, of those with these newest events and of these
    /// administrative records, now or earlier, and all in between.
    static func save(
        of ids: [String], events: [UInt64], records: [UInt64], to path: String, _ client: HTTPClient
    ) throws {
        let newest: [UInt64] = try ids.map { try newestEvent(of: $0, client) } + events
        let search = ErasureSearch(for: Set(newest + records))
        var query = ReplayQuery()
        query.resource = "administration"
        query.from = search.events.min()
        let patience = Patience(seconds: Patience.standardSeconds)
        var replay = ReplayRun(client: client, query: query, output: search, patience: patience)
        try replay.carryOut()
        guard let from = search.found.first, let end = search.found.last else {
            throw CommandFailure(
                .refused,
                "cannot write a receipt: the erasure was made by an older release, which did not "
                    + "record the erased events"
            )
        }
        if case let count = newest.count(where: search.events.contains), count > 0 {
            StandardStream.error.write(
                "warning: the receipt lacks \(Counted.text(count, "erasure")) by an "
                    + "older release, which did not record the erased events\n")
        }
        (query.isExport, query.format, query.from, query.until) = (
            true, "tar", from, end.saturatingAdd(1)
        )
        // Nobody signs them, so they would fail `verify --strict`.
        query.omitsNames = true
        StandardStream.error.write("waiting for the erasure to be signed\n")
        var download = ExportDownload(
            client: client, request: query.request, path: path, patience: patience)
        try download.carryOut()
    }

    /// Writes which nodes were checked into a file of its own, because the log does not sign that,
    /// and `daybook verify` accepts nothing unsigned in a receipt. A failure is only a warning.
    static func save(_ files: CheckedNodes, beside receipt: String) {
        let path: String = receipt + ".nodes.json"
        var object: JSONObject = ["checked_at": Timestamp.now]
        object += files.json
        let output = object.jsonLine
        do throws(SystemError) {
            var file = try OutputFile(finishing: path)
            try file.write(output, 0..<output.count)
            try file.finish()
            StandardStream.error.write("\(path): the nodes that were checked\n")
        } catch {
            StandardStream.error.write("warning: the checked nodes were not saved: \(error)\n")
        }
    }

    private static func newestEvent(of id: String, _ client: HTTPClient) throws -> UInt64 {
        let target = "/v1/events/\(PercentEncoding.encode(id))"
        let row = try JSONAnswer(try client.answer(to: HTTPRequest(target: target)))
        return UInt64(row.text("sequence", row.document.root)) ?? 0
    }
}

/// Finds the erasures of some events among administrative ones.
private final class ErasureSearch: RowOutput {
    /// Those whose erasure was not found yet.
    private(set) var events: Set<UInt64>
    private(set) var found: [UInt64] = []

    init(for events: Set<UInt64>) { self.events = events }

    func expect(until: UInt64) {}

    func write(_ rows: [UInt8], _ range: Range<Int>) {
        for erasure in rows[range].split(separator: 0x0A).compactMap(RecordedErasure.init)
        where erasure.erased.contains(where: events.contains) {
            found.append(erasure.sequence)
            events.subtract(erasure.erased)
        }
    }

    func finish() {}
}
