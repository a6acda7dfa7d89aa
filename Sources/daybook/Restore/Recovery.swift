import Bytes
import ClientCommands
import CommandLine
import JSON
import Linux
import Records
import Restoration
import StoreCommands

/// The requests of `daybook recover`. One that is refused is named, and stops no other.
struct Recovery {
    private let client: HTTPClient
    private var batch: [[UInt8]] = []
    private var batchBytes: Int = 0
    private var recordedCount: Int = 0
    private var displacedCount: Int = 0
    private var changeCount: Int = 0
    private var warnings: Warnings = .init()
    /// Whether a sink could not be paused, and would deliver the recovered events.
    private(set) var hasLiveDroppedSink: Bool = false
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

    /// Nothing is posted before the sinks are paused. Erasures come before the holds that were added
    /// after them, and that would refuse them.
    mutating func repeatChanges(_ plan: RecoveryPlan, erases: Bool) throws {
        for found in plan.difference.stores {
            for stop in found.stops {
                if try send(stop.request, about: stop.sender) {
                    StandardStream.output.write(Printable.text(stop.text) + "\n")
                } else if case .pauseSink = stop {
                    hasLiveDroppedSink = true
                }
            }
            try repeatRevocations(found)
        }
        if erases {
            try repeatErasures(plan)
        } else if case let count = plan.erasures.count, count > 0 {
            Warnings.print(
                "warning: clients can still post \(Counted.text(count, "erased event")) again, which only "
                    + "the old store had. To prevent that, run `daybook recover` on the server's directory without the flag"
            )
        }
        for found in plan.difference.stores { try repeatHolds(found) }
    }

    /// An older gateway cannot record the recovery, which costs no event.
    func record(_ record: RecoveryRecord) throws {
        guard !record.sequences.isEmpty || record.skipsErasures else { return }
        do throws(CommandFailure) {
            let request = IdempotentRequest.post("/v1/cluster/recoveries", record.details)
            _ = try ErasureRun.send(request, retries: true, client)
        } catch {
            guard error.code == .refused else { throw error }
            Warnings.print(
                "warning: the recovery is not recorded as an administrative event: \(error)")
        }
    }

    private mutating func repeatRevocations(_ found: StoreDifference) throws {
        for token in found.revokedTokens {
            try send("/api/v1/tokens/revoke", [("id", "\(token.id)")])
        }
        for user in found.deletedUsers { try send("/api/v1/users/delete", [("id", user.email)]) }
        for user in found.suspendedUsers {
            try send("/api/v1/users/update", [("id", user.email), ("access", "none")])
        }
    }

    private mutating func repeatErasures(_ plan: RecoveryPlan) throws {
        let reason = "repeated from a replaced store"
        let marks = plan.erasures.filter { $0.id == nil }.map(\.mark)
        var closing = MarkClosing(marks, in: plan.present, client)
        var cause = "the server was too busy"
        do { try closing.run(reason: reason) } catch let failure as CommandFailure {
            cause = "\(failure)"
        }
        if case let count = closing.remaining.count + closing.refusedCount, count > 0 {
            Warnings.print(
                "warning: clients can still post \(Counted.text(count, "erased event")) again: "
                    + (closing.remaining.isEmpty
                        ? "the server refused (\(closing.refusals.sorted().joined(separator: ", ")))"
                        : cause)
                    + ". Keep the old store, and run the command again later")
        }
        var erasure = ErasureRun(
            plan.erasures.compactMap(\.id) + closing.postedIDs, reason: reason, client)
        try erasure.run()
        changeCount += erasure.erasedCount + closing.closedCount
        refusedCount += erasure.refused.count
    }

    private mutating func repeatHolds(_ found: StoreDifference) throws {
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
        if try send(IdempotentRequest.post(target, given), about: given[0].1) { changeCount += 1 }
    }

    /// Returns false if the request is refused.
    @discardableResult
    private mutating func send(_ request: HTTPRequest, about subject: String) throws -> Bool {
        do throws(CommandFailure) {
            _ = try ErasureRun.send(request, retries: true, client)
            return true
        } catch {
            guard error.code == .refused else { throw error }
            refusedCount += 1
            Warnings.print("\(subject): \(error)")
            return false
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
        var order: DateOrder?
        do {
            let comparison = TimeComparison(preview: preview)
            var misread = try comparison.misread(rows, order: nil)
            // A date that was read by its arrival needs its order now, to keep its text.
            if !misread.isEmpty, case let dayFirst = try comparison.misread(rows, order: .dayFirst),
                dayFirst.count < misread.count
            {
                (order, misread) = (.dayFirst, dayFirst)
            }
            for (position, row) in misread { rows[position] = row }
        } catch let refused as EventPreview.Refused { throw refused.failure }
        var lines = PendingLines(rows, keepsOrder: true)
        try EventPoster(client, waitSeconds: Patience.standardSeconds).post(
            &lines,
            as: {
                .events(
                    "/v1/events", body: $0, dateOrder: order, suppressesAlerts: true,
                    query: ["correct=both"])
            },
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

extension OutboundStop {
    fileprivate var request: HTTPRequest {
        switch self {
        case .pauseSink(let name, _):
            return IdempotentRequest.post("/v1/sinks/\(name)/pause", [UInt8]())
        case .muteMonitor(let name):
            return IdempotentRequest.post(
                "/v1/monitors/\(name)/mute", [("until", RFC3339.text(Self.muteEnd))])
        case .replaceAlertRules(let source):
            return IdempotentRequest.post(
                "/api/v1/alerts/update", [("rules", source.isEmpty ? "\n" : source)])
        case .limitNotify(let recipients):
            var body: [UInt8] = []
            var object = JSONObjectWriter(to: &body)
            object.member("notify", recipients.isEmpty ? ["none"] : recipients, to: &body)
            object.close(to: &body)
            return IdempotentRequest.post("/v1/cluster/settings", body)
        case .deleteMailServer:
            return HTTPRequest(
                method: "DELETE", target: "/v1/mail", headers: [IdempotentRequest.key])
        }
    }
}
