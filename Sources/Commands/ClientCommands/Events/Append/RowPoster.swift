import CommandLine
import EventFiles
import HTTPWire
import Records

/// Posts the rows of an import, and makes the further posts that `--copy` and `--anew` need.
struct RowPoster {
    /// A post that failed, and the results that it had not yet passed on, by the event's position.
    struct Interruption: Error {
        let cause: any Error
        var results: [Int: PostedRow]
    }

    /// Posts of a row that is to become current. After them the copy fails.
    private static let attemptLimit: Int = 8

    let poster: EventPoster
    private let stated: StatedTimes
    private var warnings: Warnings = .init()

    init(_ poster: EventPoster, stated: StatedTimes) {
        (self.poster, self.stated) = (poster, stated)
    }

    /// Whether the row must not replace a current revision. A request has only such rows, or none.
    static func isRecovered(_ row: [UInt8]) -> Bool {
        var members = EventMembers()
        return members.read(row) && members.isSupersededRecovery
    }

    /// Calls `settle` with the results in their order, as they come. Throws an `Interruption`.
    func post(
        _ events: [[UInt8]], order: DateOrder?, suppressesAlerts: Bool, notice: (String) -> Void,
        settle: ([PostedRow], HTTPResponseHead) throws -> Void
    ) throws {
        var pending = PendingLines(events, keepsOrder: true)
        let query =
            stated.query + (events.first.map(Self.isRecovered) == true ? ["recovered=true"] : [])
        do {
            try poster.post(
                &pending,
                as: {
                    .events(
                        "/v1/events", body: $0, dateOrder: order,
                        suppressesAlerts: suppressesAlerts,
                        query: query)
                },
                notice: { notice("waiting: \(Printable.text($0))") },
                settle: { lines, head in
                    try settle(lines.map { PostedRow($0.answer, text: $0.text) }, head)
                })
        } catch {
            throw Interruption(
                cause: error,
                results: pending.answered.mapValues { PostedRow($0.answer, text: $0.text) })
        }
    }

    private func results(
        of events: [[UInt8]], order: DateOrder?, _ plan: inout ImportPlan,
        _ progress: inout ProgressLine
    ) throws -> [PostedRow] {
        var results: [PostedRow] = []
        do {
            try post(events, order: order, suppressesAlerts: plan.suppressesAlerts) {
                progress.say($0)
            } settle: {
                results += $0
                plan.validate($1)
            }
        } catch var interruption as Interruption {
            for (position, row) in results.enumerated() { interruption.results[position] = row }
            throw interruption
        }
        return results
    }

    /// Posts events, and then substitutes for those that are gone or were recorded with other times.
    mutating func postWithSubstitutes(
        _ events: [[UInt8]], _ plan: inout ImportPlan, _ progress: inout ProgressLine
    ) throws -> [PostedRow] {
        let order = plan.requestOrder
        var posted = try results(of: events, order: order, &plan, &progress)
        var substitutes: [Int: [UInt8]] = [:]
        var first = 0
        do {
            substitutes = try self.substitutes(for: events, posted, plan)
            first = substitutes.keys.min() ?? events.count
            // The rows after a substitute go again too, to learn whether it has superseded them.
            let rest = first..<events.count
            let again = try results(
                of: rest.map { substitutes[$0] ?? events[$0] }, order: order, &plan, &progress)
            for (position, var row) in zip(rest, again) {
                row.substitute = substitutes[position]
                if posted[position].isRecorded { row.answer = posted[position].answer }
                posted[position] = row
            }
            return posted
        } catch {
            let second = error as? Interruption
            var known: [Int: PostedRow] = [:]
            for (position, row) in posted.enumerated() {
                let isFinal = row.isRecorded || substitutes[position] == nil
                known[position] = isFinal ? row : second?.results[position - first]
            }
            throw Interruption(cause: second?.cause ?? error, results: known)
        }
    }

    private mutating func substitutes(
        for events: [[UInt8]], _ posted: [PostedRow], _ plan: ImportPlan
    ) throws -> [Int: [UInt8]] {
        var found: [Int: [UInt8]] = [:]
        do {
            if plan.isCopy {
                found = try TimeComparison(preview: plan.preview).misrecorded(events, posted)
            }
        } catch is EventPreview.Refused {
            warnings.printOnce(
                "the times of rows that are already there are not compared with the export. "
                    + "That needs a token with events/replay")
        }
        guard let label = plan.renewalLabel else { return found }
        var members = EventMembers()
        for (position, row) in posted.enumerated() where row.isGone {
            guard members.read(events[position]) else { continue }
            members.set(
                "unique_id", toText: String(decoding: members.uniqueID, as: UTF8.self) + "~" + label
            )
            members.set("expected_revision", to: Array("null".utf8))
            found[position] = members.bytes
        }
        return found
    }

    /// Records each row as its event's current revision. Returns the lines for which that failed, and why.
    func makeCurrent(
        _ rows: [OutdatedRows.Row], _ plan: inout ImportPlan, _ progress: inout ProgressLine,
        recorded: (UInt64) -> Void
    ) throws -> [(line: UInt64, reason: String)] {
        var failures: [(line: UInt64, reason: String)] = []
        var (rest, members) = (rows[...], EventMembers())
        while let first = rest.first {
            var byteCount = -first.byteCount
            var open = rest.prefix(AppendRun.eventLimit).prefix {
                byteCount += $0.byteCount
                return $0.order == first.order && byteCount <= AppendRun.byteLimit / 2
            }.map { (line: $0.line, content: $0.content) }
            rest = rest.dropFirst(open.count)
            // The first post learns the current revision. More than two are needed only if others write too.
            for _ in 0..<Self.attemptLimit where !open.isEmpty {
                let posted: [PostedRow]
                do {
                    posted = try results(
                        of: open.map(\.content), order: first.order, &plan, &progress)
                } catch let interruption as Interruption {
                    for row in interruption.results.values {
                        if case .recorded(let sequence, _) = row.answer { recorded(sequence) }
                    }
                    throw interruption.cause
                }
                open = zip(open, posted).compactMap { row, result in
                    if case .recorded(let sequence, _) = result.answer { recorded(sequence) }
                    if case .refused(let refusal) = result.answer {
                        failures.append((row.line, refusal.description))
                    }
                    guard !result.isCurrent, members.read(row.content) else { return nil }
                    members.set("expected_revision", to: Array("\(result.revisionToReplace)".utf8))
                    return (row.line, members.bytes)
                }
            }
            failures += open.map {
                ($0.line, "its event keeps changing, or has only late starts left")
            }
        }
        return failures
    }
}
