import Records

// Invariants that it checks:
// - every selected event before a sink's position was accepted by the receiver, is listed as
//   skipped for a true cause, was dismissed, or was compacted by age and a notification says so
// - `latest` removes nothing that a sink has yet to get
// - a request leaves out no selected event before its last one, and has no other events
// - a sink has one attempt at a time, whichever gateways make them
// - no attempt begins with the content of an event that was erased some seconds ago
// - a holder skips only a few events in a row

/// Compares what the receivers of sinks got with what the log says. Sequences are plain numbers.
struct DeliveryCheck {
    /// A gateway may be 3 s out of date, on a clock that is slow and behind a network.
    static let erasureNanoseconds: UInt64 = 3_500_000_000
    static let refusalLimit: Int = 5

    struct Event {
        /// nil for an administrative event.
        let application: String?
        var erasedAt: Instant?
        /// The COMPACT_DONE entry that removed it.
        var compactedBy: LogIndex?
        /// Whether `latest` removed it.
        var wasOutdated: Bool = false
    }

    struct Request {
        let address: String
        let round: UInt32
        let sequences: [Int]
        /// Those that are no stubs.
        let withContent: [Int]
    }

    private struct Selection {
        let application: String?
        let hasAdministration: Bool

        init(_ row: SubscriptionRow) {
            application = SinkOperator.application(of: row)
            hasAdministration = row.sink?.options.contains(.administration) ?? false
        }

        func matches(_ event: Event) -> Bool {
            guard let own = event.application else { return hasAdministration }
            return application ?? own == own
        }

        /// An erased event is owed as a stub, unless conditions or a compaction stand in the way.
        func owes(_ event: Event) -> Bool {
            guard event.erasedAt != nil else { return matches(event) }
            return application == nil && event.compactedBy == nil
        }
    }

    /// One sink, from its creation to its deletion.
    private struct Account {
        /// The sink's row as the commands and the last comparison have left it.
        var row: SubscriptionRow
        /// Those that were in force since the last comparison, the current one last.
        var selections: [Selection]
        /// The entry that created it, or last rewound or updated it.
        var startedAt: LogIndex
        /// Events before it have been looked at.
        var position: Int
        /// Those among them that the receiver lacks.
        var missing: [Int] = []
        var accepted: Set<Int> = []
        var refused: Set<Int> = []
        var dismissed: [Range<Sequence>] = []
        /// The furthest that an administrator has resumed it from.
        var passedUntil: Int = 0
        var skipsInARow: Int = 0

        func owes(_ event: Event) -> Bool { selections.allSatisfy { $0.owes(event) } }
    }

    var events: [Event] = []
    /// Situations that were reached.
    private(set) var reached: [CoverageCase] = []
    private var accounts: [Account] = []
    /// Offsets into `accounts`. No address is used twice; both are looked up, never walked.
    private var byAddress: [String: Int] = [:]
    private var byID: [SubscriptionID: Int] = [:]
    private var attempts: [(number: Int, account: Int, gateway: Int, deadline: Instant)] = []

    // MARK: The log

    /// Takes a committed change, after the events of its entry.
    mutating func apply(_ change: DirectoryChange, at entry: LogIndex) {
        switch change {
        case .createSubscription(let row):
            guard let sink = row.sink else { return }
            if byID[row.id] != nil { reached.append(.sinkRecreated) }
            (byID[row.id], byAddress[sink.address]) = (accounts.count, accounts.count)
            accounts.append(
                Account(
                    row: row, selections: [Selection(row)], startedAt: entry,
                    position: min(Int(row.position.value), events.count)))
        case .changeSink(let id, let change):
            if let index = byID[id] { apply(change, to: index, at: entry) }
        default: break
        }
    }

    private mutating func apply(_ change: SinkChange, to index: Int, at entry: LogIndex) {
        switch change {
        case .update(let update):
            reached.append(.sinkUpdated)
            accounts[index].startedAt = entry
            update.apply(to: &accounts[index].row)
            accounts[index].selections.append(Selection(accounts[index].row))
            if let address = update.address { byAddress[address] = index }
        case .resume(let sequence):
            let from = Int(sequence.value)
            guard from <= accounts[index].position else {
                reached.append(.sinkResumedAhead)
                accounts[index].passedUntil = max(accounts[index].passedUntil, from)
                return
            }
            reached.append(.sinkRewound)
            accounts[index].position = from
            accounts[index].startedAt = entry
            accounts[index].missing.removeAll { $0 >= from }
            accounts[index].accepted = accounts[index].accepted.filter { $0 < from }
        case .dismiss(let sequences): accounts[index].dismissed.append(sequences)
        case .resend: break
        }
    }

    /// Compares a sink's row, once all its changes are applied. `compactedFrom`: the first sequence
    /// that a notification says it may have lost to a compaction.
    mutating func compare(_ row: SubscriptionRow, compactedFrom: Sequence?) throws(Violation) {
        guard let index = byID[row.id], let sink = row.sink else {
            throw Violation("nobody created the sink \(row.name)")
        }
        var account: Account = accounts[index]
        let position = Int(row.position.value)
        guard (account.position...events.count).contains(position) else {
            throw Violation("\(row.name) moves from \(account.position) to \(position) by itself")
        }
        try countSkips(of: row, in: &account)
        if account.missing.contains(where: account.accepted.contains) {
            reached.append(.sinkResent)
        }
        var missing: [Int] = []
        for sequence in account.missing + Array(account.position..<position)
        where !account.accepted.contains(sequence) && account.owes(events[sequence]) {
            let own = Sequence(UInt64(sequence))
            let range: SkippedRange? = sink.history.skipped.first { $0.sequences.contains(own) }
            if let range, try explains(range.cause, sequence, in: account) {
                missing.append(sequence)
            } else if !account.dismissed.contains(where: { $0.contains(own) }) {
                let isNotified: Bool = compactedFrom.map { $0 <= own } ?? false
                try validateCompaction(of: sequence, in: account, isNotified: isNotified)
            }
        }
        (account.row, account.position, account.missing) = (row, position, missing)
        (account.selections, account.dismissed) = (Array(account.selections.suffix(1)), [])
        accounts[index] = account
    }

    private mutating func countSkips(
        of row: SubscriptionRow, in account: inout Account
    ) throws(Violation) {
        if row.reader != account.row.reader, account.row.reader != Identifier(high: 0, low: 0) {
            reached.append(.sinkTakenOver)
        }
        if row.reader != account.row.reader || row.generation != account.row.generation {
            account.skipsInARow = 0
        }
        for range in row.sink?.history.skipped ?? []
        where range.cause != .passed && Int(range.sequences.lowerBound.value) >= account.position {
            reached.append(range.cause == .refused ? .sinkEventRefused : .sinkEventsRejected)
            if range.cause == .refused { account.skipsInARow += 1 }
        }
        guard account.skipsInARow <= Self.refusalLimit else {
            throw Violation("\(row.name) skips \(account.skipsInARow) events in a row")
        }
    }

    /// False for an event that was compacted before its range was listed. Throws on a false cause.
    private func explains(
        _ cause: SkippedRange.Cause, _ sequence: Int, in account: Account
    ) throws(Violation) -> Bool {
        let isTrue: Bool =
            cause == .passed ? sequence < account.passedUntil : account.refused.contains(sequence)
        guard isTrue || events[sequence].compactedBy != nil else {
            throw Violation(
                "\(account.row.name) lists sequence \(sequence) as \(cause): it was not")
        }
        return isTrue
    }

    private mutating func validateCompaction(
        of sequence: Int, in account: Account, isNotified: Bool
    ) throws(Violation) {
        let name: String = account.row.name
        guard let compactedBy = events[sequence].compactedBy else {
            throw Violation("\(name) is past sequence \(sequence), which it neither sent nor lists")
        }
        guard compactedBy > account.startedAt else { return }
        guard !events[sequence].wasOutdated else {
            throw Violation("latest removed sequence \(sequence) before \(name) had it")
        }
        guard isNotified else {
            throw Violation("\(name) lost sequence \(sequence) to a compaction, and nobody is told")
        }
        reached.append(.sinkOvertaken)
    }

    // MARK: Attempts

    mutating func begin(
        _ request: Request, number: Int, by gateway: Int, during time: Range<Instant>
    ) throws(Violation) {
        guard let index = byAddress[request.address] else {
            throw Violation("no sink has the address \(request.address)")
        }
        let account: Account = accounts[index]
        attempts.removeAll { $0.deadline <= time.lowerBound }
        if let other = attempts.first(where: { $0.account == index }) {
            throw Violation(
                "gateways \(other.gateway) and \(gateway) deliver to \(account.row.name) at once")
        }
        attempts.append((number, index, gateway, time.upperBound))
        guard let last = request.sequences.last, last < events.count,
            zip(request.sequences, request.sequences.dropFirst()).allSatisfy({ $0 < $1 })
        else { throw Violation("\(account.row.name) sends the sequences \(request.sequences)") }
        for sequence in request.withContent {
            guard let erasedAt = events[sequence].erasedAt,
                time.lowerBound.nanoseconds(since: erasedAt) > Self.erasureNanoseconds
            else { continue }
            throw Violation("\(account.row.name) sends sequence \(sequence) after its erasure")
        }
        // A gateway may not have heard of the last command yet.
        if request.round == account.row.sink?.round {
            try validate(request, through: last, account)
        }
    }

    private func validate(
        _ request: Request, through last: Int, _ account: Account
    ) throws(Violation) {
        for sequence in request.withContent
        where !account.selections.contains(where: { $0.matches(events[sequence]) }) {
            throw Violation("\(account.row.name) sends sequence \(sequence), which is not selected")
        }
        for sequence in min(account.position, last)..<last
        where account.owes(events[sequence]) && events[sequence].compactedBy == nil {
            guard account.accepted.contains(sequence) || request.sequences.contains(sequence) else {
                throw Violation("\(account.row.name) sends sequence \(last) before \(sequence)")
            }
        }
    }

    mutating func receive(_ request: Request, accepted: [Int], refused: [Int]) {
        guard let index = byAddress[request.address] else { return }
        accounts[index].accepted.formUnion(accepted)
        accounts[index].refused.formUnion(refused)
        if !accepted.isEmpty { accounts[index].skipsInARow = 0 }
    }

    mutating func end(attempt number: Int) { attempts.removeAll { $0.number == number } }

    /// The gateway's process has ended, and its connections with it.
    mutating func endAttempts(of gateway: Int) { attempts.removeAll { $0.gateway == gateway } }
}
