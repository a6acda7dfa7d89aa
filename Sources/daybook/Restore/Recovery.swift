import Bytes
import ClientCommands
import CommandLine
import Linux
import Records
import Restoration

/// The requests of `daybook recover`. One that is refused is named, and stops no other.
struct Recovery {
    private let client: HTTPClient
    private var batch: [[UInt8]] = []
    private var batchBytes: Int = 0
    private var recordedCount: Int = 0
    private var displacedCount: Int = 0
    private var changeCount: Int = 0
    private var warnings: Warnings = .init()
    private(set) var refusedCount: Int = 0
    /// The sequence after the newest revision that a response has named; 0 without one.
    private(set) var end: UInt64 = 0

    init(_ client: HTTPClient) { self.client = client }

    var text: String {
        "recovered \(Counted.text(recordedCount, "revision")), and repeated "
            + Counted.text(
                changeCount, "erasure, hold or revocation", "erasures, holds and revocations")
            + "\n"
            + (displacedCount == 0
                ? ""
                : "recorded the newest revision of \(Counted.text(displacedCount, "event")) again, to keep it current\n")
            + (refusedCount == 0
                ? ""
                : "\(refusedCount) refused: keep the old store, remove the cause, and run the command again\n")
    }

    /// Erasures come before the holds that were added after them, and that would refuse them.
    mutating func repeatChanges(_ found: StoreDifference<DirectoryDisk>, erases: Bool) throws {
        for token in found.revokedTokens {
            try send("/api/v1/tokens/revoke", [("id", "\(token.id)")])
        }
        for user in found.deletedUsers { try send("/api/v1/users/delete", [("id", user.email)]) }
        for user in found.suspendedUsers {
            try send("/api/v1/users/update", [("id", user.email), ("access", "none")])
        }
        var erasure = ErasureRun(
            erases ? found.erasedIDs : [], reason: "repeated from a replaced store", client)
        try erasure.run()
        changeCount += erasure.erasedCount
        refusedCount += erasure.refused.count
        for hold in found.holds {
            try send("/v1/holds", [("unique_id", hold.id), ("reason", hold.reason)])
        }
        for hold in found.cases {
            let scope = hold.scope
            try send(
                "/v1/case-holds",
                [
                    ("name", String(decoding: hold.name, as: UTF8.self)), ("reason", hold.reason),
                    ("application", scope.owner),
                    ("script_name", scope.scriptName.map { String(decoding: $0, as: UTF8.self) }),
                    ("recorded_since", scope.recordedSince.map(RFC3339.text)),
                    ("recorded_until", scope.recordedUntil.map(RFC3339.text)),
                    ("since", scope.startedSince.map(RFC3339.text)),
                    ("before", scope.startedBefore.map(RFC3339.text)),
                ])
        }
    }

    /// The first member names the subject.
    private mutating func send(_ target: String, _ members: [(StaticString, String?)]) throws {
        let given = members.compactMap { name, value in value.map { (name, $0) } }
        do throws(CommandFailure) {
            _ = try ErasureRun.send(IdempotentRequest.post(target, given), retries: true, client)
            changeCount += 1
        } catch {
            guard error.code == .refused else { throw error }
            refusedCount += 1
            Warnings.print("\(given[0].1): \(error)")
        }
    }

    mutating func postMissing(_ events: LaterEvents<DirectoryDisk>) throws {
        try events.forEachMissing { recordedCount += try add($0) }
        recordedCount += try flush()
    }

    /// `expected_revision` refuses a revision if a client has posted a newer one meanwhile.
    mutating func postDisplaced(_ events: LaterEvents<DirectoryDisk>) throws {
        var members = EventMembers()
        try events.forEachDisplaced { row, highest in
            _ = members.read(row)
            members.set("expected_revision", to: Array("\(highest.value)".utf8))
            displacedCount += try add(members.bytes)
        }
        displacedCount += try flush()
    }

    /// Returns how many revisions were recorded, as does `flush`.
    private mutating func add(_ row: [UInt8]) throws -> Int {
        batch.append(row)
        batchBytes += row.count
        return batch.count < AppendRun.eventLimit && batchBytes < AppendRun.byteLimit / 2
            ? 0 : try flush()
    }

    private mutating func flush() throws -> Int {
        var (rows, count) = (batch, 0)
        (batch, batchBytes) = ([], 0)
        let preview = EventPreview(client: client, waitSeconds: Patience.standardSeconds)
        do {
            for (position, row) in try TimeComparison(preview: preview).misread(rows, order: nil) {
                rows[position] = row
            }
        } catch let refused as EventPreview.Refused { throw refused.failure }
        var lines = PendingLines(rows, keepsOrder: true)
        try EventPoster(client, waitSeconds: Patience.standardSeconds).post(
            &lines, as: { .events("/v1/events", body: $0, dateOrder: nil, suppressesAlerts: true) },
            notice: { _ in },
            settle: { results, _ in count += results.count { take($0.answer) } })
        return count
    }

    /// True if the revision is new.
    private mutating func take(_ answer: LineAnswer) -> Bool {
        switch answer {
        case .recorded(let sequence, _):
            end = max(end, sequence &+ 1)
            return true
        case .duplicate(let sequence): end = max(end, sequence &+ 1)
        case .refused(let refusal):
            refusedCount += 1
            warnings.printOnce("events were refused: \(refusal)")
        case .erased, .unreadable, .transient, .fatal: break
        }
        return false
    }
}
