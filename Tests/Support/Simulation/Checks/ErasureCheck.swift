import PeerWire
import Records

/// An erased unique_id stays closed: nothing is appended to it behind its ERASE entry, and once the
/// erasure was answered nobody is shown or told anything of its events.
struct ErasureCheck {
    let history: History
    let log: LogAudit

    func check() throws(Violation) {
        for (sequence, row) in log.rows.enumerated() where !row.isAdministration {
            guard let erased = log.retention.erased[row.uniqueID] else { continue }
            guard row.entry < erased.index else {
                throw Violation("sequence \(sequence) was appended to an erased unique_id")
            }
        }
        try checkAnswers()
        try checkBatches()
    }

    /// A batch reports as erased only what the log erased, with all its events. An entry of a batch is
    /// there only if some batch named its unique_id, and did not report that it stays.
    private func checkBatches() throws(Violation) {
        var allowed: Set<[UInt8]> = []
        for operation in history.operations {
            guard case .command(let command) = operation.request,
                case .eraseBatch(let batch) = command.change
            else { continue }
            guard case .command(.erasures(let results)) = operation.answer else {
                allowed.formUnion(batch.uniqueIDs)
                continue
            }
            for case (let id, .erased(let events, _)) in zip(batch.uniqueIDs, results.outcomes) {
                guard let erased = log.retention.erased[id], erased.index <= results.index,
                    log.rows.count(where: { !$0.isAdministration && $0.uniqueID == id }) == events
                        || log.retention.expiry.touched.contains(id)
                else { throw Violation("a batch reports an erasure that the log does not have") }
                allowed.insert(id)
            }
        }
        for command in log.commands where command.request == ErasureBatch.request {
            guard case .erase(let id, _) = command.change, !allowed.contains(id) else { continue }
            throw Violation("a batch erased a unique_id that it reported as kept")
        }
    }

    private func checkAnswers() throws(Violation) {
        var asked: [[UInt8]: Int] = [:]
        var done: [[UInt8]: Int] = [:]
        for operation in history.operations {
            guard case .command(let command) = operation.request else { continue }
            for uniqueID in command.idsToErase {
                asked[uniqueID] = min(asked[uniqueID] ?? .max, operation.invoked)
            }
            guard case .command(let outcome) = operation.answer, let moment = operation.completed
            else { continue }
            for uniqueID in command.erasedIDs(by: outcome) {
                done[uniqueID] = min(done[uniqueID] ?? .max, moment)
            }
        }
        for operation in history.operations {
            switch (operation.request, operation.answer) {
            case (.append(let content, _), .receipt(let receipt)):
                let uniqueID = history.contents[content].uniqueID
                let isErased = done[uniqueID].map { $0 < operation.invoked } ?? false
                try check(receipt, isErased: isErased)
                if receipt.verdict == .erased {
                    guard asked[uniqueID] ?? .max < operation.completed ?? .max else {
                        throw Violation("an event is answered as erased, and nobody erased it")
                    }
                }
            case (.event, .rows(let head, let rows)),
                (.page(_, .linearizable), .rows(let head, let rows)),
                (.newest(.linearizable), .rows(let head, let rows)):
                guard head.outcome == .found else { continue }
                try check(rows, done, before: operation.invoked)
            default: break
            }
        }
    }

    private func check(_ receipt: Receipt, isErased: Bool) throws(Violation) {
        guard isErased else { return }
        switch receipt.verdict {
        case .erased, .foreign, .tokenRefused, .unjudged: break
        case .appended, .duplicate, .conflict:
            throw Violation(
                "sequence \(receipt.sequence) is told of after its unique_id was erased")
        }
    }

    private func check(
        _ rows: [History.Row], _ done: [[UInt8]: Int], before moment: Int
    ) throws(Violation) {
        for row in rows where row.kind != .erased {
            guard row.sequence.value < UInt64(log.rows.count) else { continue }
            let event = log.rows[Int(row.sequence.value)]
            guard !event.isAdministration, let erased = done[event.uniqueID], erased < moment
            else { continue }
            throw Violation("sequence \(row.sequence) is shown after it was erased")
        }
    }
}

extension DirectoryCommand {
    fileprivate var idsToErase: [[UInt8]] {
        switch change {
        case .erase(let uniqueID, _): [uniqueID]
        case .eraseBatch(let batch): batch.uniqueIDs
        default: []
        }
    }

    /// The unique_ids whose erasure `outcome` acknowledges.
    func erasedIDs(by outcome: CommandReply.Outcome) -> [[UInt8]] {
        switch outcome {
        case .done: idsToErase
        case .erasures(let results):
            zip(idsToErase, results.outcomes).compactMap { id, result in
                if case .erased = result { id } else { nil }
            }
        default: []
        }
    }
}
