package import Bytes

/// An order to erase administrative records that quote a text, from `LogRules.v4` on. It goes from
/// a gateway to the leader, who proposes an ERASE entry for it. The text is no part of either.
///
/// `QuotingRecord` limits which records qualify, so no search term can wipe the trail of users, tokens,
/// holds or erasures. Commands quote text too, such as alert rules. All commands before such an erasure
/// lose those parts, so the log need not know the text.
package struct RecordErasure: Equatable, Sendable {
    /// Bytes of all summaries of one order. Further records wait for the next.
    package static let summaryBytes: Int = 32 * 1_024
    /// Records, and notifications, of one order. Further records wait for the next.
    package static let limit: Int = 500

    package struct Target: Equatable, Sendable {
        package let sequence: Sequence
        /// The record's subject. If that is the mark of a held unique_id, the record stays.
        package let subject: String
        /// A JSON object with what the erasure's own record restates of it.
        package let summary: String

        package init(sequence: Sequence, subject: String, summary: String) {
            self.sequence = sequence
            self.subject = subject
            self.summary = summary
        }
    }

    /// In ascending order of sequences.
    package let targets: [Target]
    /// Notifications of wrong settings whose host's name has the text.
    package let notifications: [UInt64]
    package let reason: String

    package init(targets: [Target], notifications: [UInt64], reason: String) {
        self.targets = targets
        self.notifications = notifications
        self.reason = reason
    }

    init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        var targets: [Target] = []
        for value in try Self.numbers(&cursor, bytes) {
            let subject: String = try cursor.text(bytes)
            targets.append(
                Target(sequence: Sequence(value), subject: subject, summary: try cursor.text(bytes))
            )
        }
        self.targets = targets
        notifications = try Self.numbers(&cursor, bytes)
        reason = try cursor.text(bytes)
    }

    func append(to bytes: inout [UInt8]) {
        Self.append(targets.map(\.sequence.value), to: &bytes)
        for target in targets {
            bytes.append(counted: target.subject)
            bytes.append(counted: target.summary)
        }
        Self.append(notifications, to: &bytes)
        bytes.append(counted: reason)
    }

    /// The most bytes that the leader adds to the order's administrative record.
    package var addedBytes: Int { targets.reduce(128) { $0 + $1.summary.utf8.count + 22 } }

    // MARK: Marks

    /// No mark of a unique_id begins with these 16 bytes: marks are keyed hashes.
    private static let markPrefix: [UInt8] = Array("erased-records-1".utf8)

    /// The mark that stands for the erased records in stubs and in the state.
    package static func mark(of request: Identifier) -> Digest {
        var bytes: [UInt8] = markPrefix
        request.append(to: &bytes)
        return Digest(bytes)
    }

    /// Whether `mark` is that of an erasure of records, and not of a unique_id.
    package static func isMark(_ mark: Digest) -> Bool { mark.start == markStart }

    private static let markStart: (UInt64, UInt64) = mark(of: Identifier(high: 0, low: 0)).start

    // MARK: Lists

    /// Reads a count, and that many numbers in ascending order.
    static func numbers(
        _ cursor: inout ByteCursor, _ bytes: Span<UInt8>, limit: Int = RecordErasure.limit
    ) throws(ByteDefect) -> [UInt64] {
        let count: UInt32 = try cursor.integer(bytes)
        guard count <= limit else { throw ByteDefect(offset: cursor.offset - 4) }
        var numbers: [UInt64] = []
        for _ in 0..<count {
            let number: UInt64 = try cursor.integer(bytes)
            guard number <= Sequence.greatest.value, numbers.last.map({ $0 < number }) ?? true
            else { throw ByteDefect(offset: cursor.offset - 8) }
            numbers.append(number)
        }
        return numbers
    }

    static func append(_ numbers: [UInt64], to bytes: inout [UInt8]) {
        bytes.append(littleEndian: UInt32(numbers.count))
        for number in numbers { bytes.append(littleEndian: number) }
    }
}

extension DirectoryCommand {
    /// The same without what it may quote of events: the conditions of a subscription or sink, the
    /// rules of alerts, the names of hosts. nil if it has none. What is in force stays in the state.
    package var withoutQuotedText: DirectoryCommand? {
        guard case .directory(let original) = change else { return nil }
        let stripped: DirectoryChange
        switch original {
        case .createSubscription(let row):
            stripped = .createSubscription(
                SubscriptionRow(
                    name: row.name, application: row.application, reach: row.reach, filters: [],
                    term: "", maker: row.maker, position: row.position, sink: row.sink,
                    pagesHaveRemovals: row.pagesHaveRemovals))
        case .changeSink(let id, .update(var update)):
            update.filters = update.filters.map { _ in [] }
            update.term = update.term.map { _ in "" }
            update.query = update.query.map { _ in "" }
            stripped = .changeSink(id, .update(update))
        case .monitor(let change): stripped = .monitor(change.withoutQuotedText)
        case .mail(.rules): stripped = .mail(.rules(""))
        case .mail(.reports(let reports)):
            stripped = .mail(
                .reports(reports.filter { if case .doubt = $0 { false } else { true } }))
        default: return nil
        }
        guard stripped != original else { return nil }
        return DirectoryCommand(request: request, author: author, change: .directory(stripped))
    }
}
