import Bytes
import ClientCommands
import CommandLine
import JSON
import Linux
import Records
import Restoration

/// Closes the unique_ids that an old store has erased and that the server has no event of, so that
/// no client posts them again. Only their marks are known.
///
/// The server cannot look up a mark. So this reads what was recorded since the comparison, and the
/// server closes the marks only if nothing more has come by then.
struct MarkClosing {
    private let client: HTTPClient
    private let present: StoredLog<DirectoryDisk>
    private var checkedEnd: UInt64
    /// The marks that are not closed yet.
    private(set) var remaining: [Digest]
    private(set) var closedCount: Int = 0
    private(set) var refusedCount: Int = 0
    /// The outcomes of the refused marks, such as `held`.
    private(set) var refusals: Set<String> = []
    /// The unique_ids that a client has posted meanwhile, which need an ordinary erasure.
    private(set) var postedIDs: [String] = []

    init(_ marks: [Digest], in present: StoredLog<DirectoryDisk>, _ client: HTTPClient) {
        (remaining, self.present, self.client) = (marks, present, client)
        checkedEnd = present.nextSequence.value
    }

    /// Leaves marks in `remaining` if the server is never idle for a moment.
    mutating func run(reason: String) throws {
        var patience = Patience(seconds: Patience.standardSeconds)
        while !remaining.isEmpty {
            try readNewEvents()
            let count = remaining.count
            if count > 0 { try close(Array(remaining.prefix(ErasureBatch.markLimit)), reason) }
            if remaining.count < count || count == 0 {
                patience.progress()
            } else if patience.pause(now: Clock.monotonicNanoseconds()) == nil {
                return
            }
        }
    }

    private mutating func readNewEvents() throws {
        let target =
            "/v1/events?resource=all&include_removed=true&fields=unique_id&from=\(checkedEnd)"
        var posted: [Digest: String] = [:]
        for line in try client.answer(to: HTTPRequest(target: target)).split(separator: 0x0A) {
            let row = try JSONAnswer(Array(line))
            guard let sequence = UInt64(row.text("sequence", row.document.root)) else { continue }
            checkedEnd = max(checkedEnd, sequence &+ 1)
            guard let id = row.optionalText("unique_id", row.document.root) else { continue }
            posted[present.mark(of: Array(id.utf8))] = id
        }
        postedIDs += remaining.compactMap { posted[$0] }
        remaining.removeAll { posted[$0] != nil }
    }

    private mutating func close(_ marks: [Digest], _ reason: String) throws {
        let body: JSONObject = [
            "marks": marks.map(\.description), "until": checkedEnd, "reason": reason,
        ]
        let response = try JSONAnswer(
            try client.answer(to: IdempotentRequest.post("/v1/erasures/marks", body)))
        let outcomes = response.texts("outcomes", response.document.root)
        let settled = zip(marks, outcomes).filter { $1 != "outdated" }
        closedCount += settled.count { $1 == "erased" }
        refusedCount += settled.count { $1 != "erased" }
        refusals.formUnion(settled.map(\.1).filter { $0 != "erased" })
        remaining.removeAll(where: Set(settled.map(\.0)).contains)
    }
}
