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
    private var batch: [(row: [UInt8], isOpenRun: Bool)] = []
    private var batchBytes: Int = 0
    private var recordedCount: Int = 0
    private var changeCount: Int = 0
    private var warnings: Warnings = .init()
    /// Whether a sink could not be paused, and would deliver the recovered events.
    private(set) var hasLiveDroppedSink: Bool = false
    private(set) var refusedCount: Int = 0
    /// The first and last sequence of the revisions that were posted, and users' open runs among them.
    private var posted: ClosedRange<Sequence>?
    private var openRuns: [Sequence] = []

    init(_ client: HTTPClient) { self.client = client }

    var text: String {
        "recovered \(Counted.text(recordedCount, "revision")), and repeated "
            + Counted.text(
                changeCount, "erasure, hold or revocation", "erasures, holds and revocations")
            + "\n"
            + (refusedCount == 0
                ? ""
                : "\(refusedCount) refused: keep the old store, remove the cause, and run the command again\n")
    }

    /// Nothing is posted before the sinks are paused. Erasures come before the holds that were added
    /// after them, and that would refuse them.
    mutating func repeatChanges(_ plan: RecoveryPlan) throws {
        for found in plan.difference.stores {
            for stop in found.stops {
                if try send(stop.request, about: stop.sender) {
                    StandardStream.output.write(Printable.text(stop.text) + "\n")
                } else if case .pauseSink = stop {
                    hasLiveDroppedSink = true
                }
            }
        }
        let withdrawals = plan.difference.stores.flatMap(\.withdrawals)
        for one in withdrawals where one.kind != .hold { try send(one) }
        try repeatErasures(plan)
        for one in withdrawals where one.kind == .hold { try send(one) }
    }

    /// A refusal to record the recovery costs no event.
    func record(_ plan: RecoveryPlan, skipsErasures: Bool) throws {
        let record = plan.difference.events.record(
            posted: posted, postedRuns: openRuns, skipsErasures: skipsErasures)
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

    private mutating func send(_ withdrawal: RepeatedChange) throws {
        let text = { (bytes: [UInt8]) in String(decoding: bytes, as: UTF8.self) }
        let name = withdrawal.name
        switch withdrawal.change {
        case .revokeToken(let id):
            try send("/api/v1/tokens/revoke", ["id": "\(id)"], about: "\(id)")
        case .directory(.deleteUser): try send("/api/v1/users/delete", ["id": name], about: name)
        case .directory(.updateUser):
            try send("/api/v1/users/update", ["id": name, "access": "none"], about: name)
        case .addHold(let id, let reason):
            let uniqueID = text(id.uniqueID)
            try send("/v1/holds", ["unique_id": uniqueID, "reason": reason], about: uniqueID)
        case .addCaseHold(let hold):
            let scope = hold.scope
            let body: JSONObject = [
                "name": text(hold.name), "reason": hold.reason, "application": scope.owner,
                "script_name": scope.scriptName.map(text), "recorded_since": scope.recordedSince,
                "recorded_until": scope.recordedUntil, "since": scope.startedSince,
                "before": scope.startedBefore,
            ]
            try send("/v1/case-holds", body, about: text(hold.name))
        default: preconditionFailure("a recovery does not repeat \(withdrawal.kind)")
        }
    }

    private mutating func send(_ target: String, _ body: JSONObject, about subject: String) throws {
        if try send(IdempotentRequest.post(target, body), about: subject) { changeCount += 1 }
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

    /// The leader keeps a revision from becoming current if a client has posted a newer one meanwhile.
    mutating func postMissing(_ plan: RecoveryPlan) throws {
        var members = EventMembers()
        try plan.difference.events.forEachMissing { row, highest, isOpenRun in
            var row = row
            if let highest, members.read(row) {
                members.set("expected_revision", to: Array("\(highest.value)".utf8))
                row = members.bytes
            }
            batch.append((row, isOpenRun))
            batchBytes += row.count
            if batch.count >= AppendRun.eventLimit || batchBytes >= AppendRun.byteLimit / 2 {
                try flush(after: plan.present.nextSequence)
            }
        }
        try flush(after: plan.present.nextSequence)
    }

    /// `start` is the end of the log that was compared.
    private mutating func flush(after start: Sequence) throws {
        var rows = batch.map(\.row)
        defer { (batch, batchBytes) = ([], 0) }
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
                    query: ["correct=both", "recovered=true"])
            },
            notice: { _ in },
            settle: { results, _ in for result in results { take(result, after: start) } })
    }

    private mutating func take(_ result: PendingLines.Settled, after start: Sequence) {
        switch result.answer {
        // A revision whose response was lost is a duplicate when it is sent again.
        case .recorded(let number, _), .duplicate(let number):
            guard case let sequence = Sequence(number), sequence >= start else { return }
            recordedCount += 1
            posted =
                min(
                    posted?.lowerBound ?? sequence, sequence)...max(
                    posted?.upperBound ?? sequence, sequence)
            if batch[result.index].isOpenRun { openRuns.append(sequence) }
        case .refused(let refusal):
            refusedCount += 1
            warnings.printOnce("events were refused: \(refusal)")
        case .erased, .unreadable, .transient, .fatal: break
        }
    }
}

extension OutboundStop {
    fileprivate var request: HTTPRequest {
        switch self {
        case .pauseSink(let name, _):
            return IdempotentRequest.post("/v1/sinks/\(name)/pause", [UInt8]())
        case .muteMonitor(let name):
            return IdempotentRequest.post("/v1/monitors/\(name)/mute", ["until": Self.muteEnd])
        case .replaceAlertRules(let source):
            return IdempotentRequest.post(
                "/api/v1/alerts/update", ["rules": source.isEmpty ? "\n" : source])
        case .limitNotify(let recipients):
            let targets: [String] = recipients.isEmpty ? ["none"] : recipients
            return IdempotentRequest.post("/v1/cluster/settings", ["notify": targets])
        case .deleteMailServer:
            return HTTPRequest(
                method: "DELETE", target: "/v1/mail", headers: [IdempotentRequest.key])
        }
    }
}
