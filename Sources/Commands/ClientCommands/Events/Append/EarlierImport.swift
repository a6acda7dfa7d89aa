import Bytes
import CommandLine
import EventFiles
import HTTPWire
import JSON
import Linux

/// Finds out whether a file's rows are already recorded under other derived ids, as they are after
/// a change of names, columns or key.
struct EarlierImport {
    private typealias Sample = (event: FileEvent, order: DateOrder?)

    /// Events with a row's start time that are compared with it.
    private static let candidateLimit: Int = 500
    private static let names: [StaticString] = ["script_name", "host_name", "file_name"]

    /// The first and the last new row. One of them is the oldest, in whichever order the log is written.
    private var ends: [Sample] = []
    /// A new row between rows that were already there. Logs grow at their ends, so it has probably changed.
    private var enclosed: Sample?
    /// The latest new row that follows a known one.
    private var candidate: Sample?
    private var hasPassedKnownRow: Bool = false

    /// `order`: that of the request which carried the event.
    mutating func add(_ event: FileEvent, order: DateOrder?) {
        guard event.row != nil else { return }
        if ends.count == 2 { ends.removeLast() }
        ends.append((event, order))
        if hasPassedKnownRow { candidate = (event, order) }
    }

    /// Notes a row that was recorded before, under the id that it has now.
    mutating func addKnownRow() { (enclosed, hasPassedKnownRow) = (enclosed ?? candidate, true) }

    /// Prints nothing if the token may not replay events.
    func warn(_ rows: RowTally, _ preview: EventPreview, isDryRun: Bool) {
        let preview = EventPreview(client: preview.client, waitSeconds: 0)
        for (event, order) in rows.areAllNew ? ends : enclosed.map({ [$0] }) ?? [] {
            guard
                let earlier = try? Self.find(
                    event, order, besides: rows, preview, isDryRun: isDryRun)
            else {
                continue
            }
            let effect =
                isDryRun
                ? "would be recorded twice: keep the earlier flags"
                : "are now recorded twice: remove one set with `daybook erase`. Erased rows cannot be imported again with the same flags"
            Warnings.print(
                "warning: line \(event.line) seems to have been imported before, as \(earlier). Other "
                    + "names, cells or keys give a row another id. If these are the same runs, they "
                    + effect)
            return
        }
    }

    /// The id of an event from the same row, or of the same job and moment, and those of its names that differ.
    private static func find(
        _ event: FileEvent, _ order: DateOrder?, besides rows: RowTally, _ preview: EventPreview,
        isDryRun: Bool
    ) throws -> String? {
        guard let row = event.row, case .event(let content) = event.content,
            case .event(let own, let data) = try preview.results(of: [content], dateOrder: order)
                .results[0]
        else { return nil }
        let start = own.text("start_time_utc", data)
        let query = "id:\(EventParameter.derivedIDPrefix)* started:>=\(start) started:<=\(start)"
        let target = "/v1/events?newest=\(candidateLimit)&q=\(PercentEncoding.encode(query))"
        let others = try preview.exchange(HTTPRequest(target: target)).body.split(separator: 0x0A)
            .map { try JSONAnswer(Array($0)) }
        let ids = others.map { $0.text("unique_id", $0.document.root) }
        // A row that is already there would not be recorded again.
        let ownID = own.text("unique_id", data)
        if isDryRun, ids.contains(ownID) { return nil }
        for (id, other) in zip(ids, others) where id != ownID && !rows.has(id: id) {
            func text(_ name: StaticString) -> String { other.text(name, other.document.root) }
            guard text("application") == own.text("application", data) else { continue }
            let changed = names.filter { text($0) != own.text($0, data) }
            // A job can have many runs on one date.
            if changed.isEmpty, text("start_time").contains(":") { return id }
            // Rows that kept their ids show that the flags still give the same names.
            guard rows.areAllNew else { continue }
            let all = Dictionary(uniqueKeysWithValues: names.map { ("\($0)", text($0)) })
            guard row.derives(id, names: all) else { continue }
            return id + (changed.isEmpty ? "" : " with ")
                + changed.map { "\($0)=\(ShellWord.quoted(text($0)))" }.joined(separator: ", ")
        }
        return nil
    }
}
