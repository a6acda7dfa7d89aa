import PeerWire
import Records

/// Real-time order: what was acknowledged before something else began stands before it. And the
/// order of one gateway: what it took first stands first.
struct OrderCheck {
    let history: History
    /// How often each content was asked for: the order of one that was asked for twice is open.
    private let askedOnce: [Bool]

    init(history: History) {
        self.history = history
        var counts = [Int](repeating: 0, count: history.contents.count)
        for operation in history.operations {
            if case .append(let content, _) = operation.request { counts[content] += 1 }
        }
        askedOnce = counts.map { $0 == 1 }
    }

    func check() throws(Violation) {
        try checkRealTime()
        try checkGateways()
    }

    private func appended(_ operation: History.Operation) -> (content: Int, sequence: UInt64)? {
        guard case .append(let content, _) = operation.request,
            case .receipt(let receipt) = operation.answer, receipt.verdict == .appended
        else { return nil }
        return (content, receipt.sequence.value)
    }

    /// Walks all invocations and completions in order; an operation that begins must end up behind
    /// the highest sequence acknowledged so far.
    private func checkRealTime() throws(Violation) {
        var completions: [(moment: Int, sequence: UInt64)] = []
        for operation in history.operations {
            guard let (_, sequence) = appended(operation), let moment = operation.completed else {
                continue
            }
            completions.append((moment, sequence))
        }
        completions.sort { $0.moment < $1.moment }
        var next = 0
        var highest: UInt64?
        // Operations stand in the order of their invocations.
        for operation in history.operations {
            while next < completions.count, completions[next].moment < operation.invoked {
                highest = max(highest ?? 0, completions[next].sequence)
                next += 1
            }
            // An earlier attempt at the same content may have been the one that was appended.
            guard let (content, sequence) = appended(operation), askedOnce[content],
                let highest, sequence <= highest
            else { continue }
            throw Violation(
                "sequence \(sequence) was asked for after sequence \(highest) was acknowledged")
        }
    }

    /// What expects a revision may have been refused when it came first, and be taken when its batch
    /// is sent again: then it stands behind what came after it. So does an event whose owner could not be
    /// read for damage, but not behind another one of its unique_id. So does one that was refused as
    /// somebody else's until that event expired.
    private func checkGateways() throws(Violation) {
        let reused: Set<[UInt8]> = reusedIDs
        var highest: [Place: UInt64] = [:]
        for operation in history.operations {
            guard let (content, sequence) = appended(operation), askedOnce[content],
                case .append(_, expected: nil) = operation.request,
                !reused.contains(history.contents[content].uniqueID)
            else { continue }
            let place = Place(
                gateway: operation.gateway, life: operation.gatewayLife,
                uniqueID: history.hasMetDamage ? history.contents[content].uniqueID : [])
            if let before = highest[place], sequence <= before {
                throw Violation(
                    "sequence \(sequence) was posted to gateway \(operation.gateway) after "
                        + "sequence \(before)")
            }
            highest[place] = sequence
        }
    }

    /// The unique_ids that got a first revision after an earlier one of theirs had a receipt.
    private var reusedIDs: Set<[UInt8]> {
        var lowest: [[UInt8]: UInt64] = [:]
        var newestFirst: [[UInt8]: UInt64] = [:]
        for operation in history.operations {
            guard case .append(let content, _) = operation.request,
                case .receipt(let receipt) = operation.answer,
                receipt.verdict == .appended || receipt.verdict == .duplicate
            else { continue }
            let id: [UInt8] = history.contents[content].uniqueID
            lowest[id] = min(lowest[id] ?? .max, receipt.sequence.value)
            if receipt.revision == Revision(1) {
                newestFirst[id] = max(newestFirst[id] ?? 0, receipt.sequence.value)
            }
        }
        return Set(newestFirst.filter { $0.value != lowest[$0.key] }.keys)
    }

    /// Where events have one order.
    private struct Place: Hashable {
        let gateway: Int
        let life: Int
        let uniqueID: [UInt8]
    }
}
