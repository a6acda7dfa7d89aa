package import Bytes
import Crypto

// Readers of events whose place the log keeps, from `LogRules.v3` on; docs/reference/record-format.md has the
// tables.

/// Stands for a subscription's name and application, so that it is found among thousands at once.
package struct SubscriptionID: RandomName {
    package let value: UInt64

    package init(_ value: UInt64) { self.value = value }

    /// The first 8 bytes of their SHA-256, little-endian; a zero byte stands between them.
    package init(_ name: String, of application: String) {
        let digest = SHA256().hash(Array(application.utf8) + [0] + Array(name.utf8))
        self.init(digest.span.littleEndian(at: 0))
    }
}

/// A subscription: which events it brings, and how far they were taken.
package struct SubscriptionRow: Equatable, Identifiable, Sendable {
    /// Microseconds for which nobody else may read behind a reader's last request.
    package static let lease = 60 * 1_000_000

    package let id: SubscriptionID
    /// No other of the application has it.
    package let name: String
    /// Empty for those of administrators' tokens.
    package let application: String
    /// The scope of its events, which is no wider than its creator's.
    package let reach: Reach
    /// Conditions as a search takes them. All must hold.
    package var filters: [String]
    /// A text that events have; empty for any.
    package var term: String
    /// A text of the query language without relative times; empty for none. From `LogRules.v4` on.
    package var query: String
    /// Its creator, in the form of a record's `writtenBy`.
    package let maker: String
    package var createdAt = Timestamp.absent
    /// Everything in front of this sequence was taken. In a command that makes it `.greatest` stands for where the
    /// log ends then.
    package var position: Sequence
    /// The most recent reader; zeros if there was none.
    package var reader = Identifier(high: 0, low: 0)
    /// Nobody else may read before this time; `.untilReleased` under rules 4.
    package var readUntil = Timestamp.absent
    /// Where gateways take its events; nil: readers of its application come for them.
    package var sink: Sink?
    /// Whether the pages have rows about removals; a sink has an option instead. From `LogRules.v6` on.
    package var pagesHaveRemovals: Bool = false
    /// When a reader of removals last began at sequence 0. Earlier calls to start again are not for it.
    package var copyBeganAt: Timestamp?
    /// When it was last reset or restored. From `LogRules.v8` on.
    package var resetAt: Timestamp?

    /// Bits of the byte that says what follows the lease.
    private enum Part {
        static let sink: UInt8 = 1
        static let removals: UInt8 = 2
        static let copyStart: UInt8 = 4
        static let reset: UInt8 = 8
    }

    package var wantsRemovals: Bool { sink?.options.contains(.removals) ?? pagesHaveRemovals }

    /// Whether the present generation began with the acknowledgement of a restart row.
    package var hasRestarted: Bool { resetAt != nil && resetAt == copyBeganAt }

    /// Notes that a command has set the position.
    package mutating func noteStart(at time: Timestamp) {
        if wantsRemovals, position == .zero { copyBeganAt = time }
    }

    package init(
        name: String, application: String, reach: Reach, filters: [String],
        term: String, query: String = "", maker: String, position: Sequence, sink: Sink? = nil,
        pagesHaveRemovals: Bool = false
    ) {
        id = SubscriptionID(name, of: application)
        self.name = name
        self.application = application
        self.reach = reach
        self.filters = filters
        self.term = term
        self.query = query
        self.maker = maker
        self.position = position
        self.sink = sink
        self.pagesHaveRemovals = pagesHaveRemovals
    }

    package init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        name = try cursor.text(bytes)
        application = try cursor.text(bytes)
        id = SubscriptionID(name, of: application)
        reach = try Reach(&cursor, bytes)
        var entries: [String] = try cursor.texts(bytes)
        query = ReservedFilter.removeQuery(from: &entries) ?? ""
        filters = entries
        term = try cursor.text(bytes)
        maker = try cursor.text(bytes)
        createdAt = Timestamp(microseconds: try cursor.integer(bytes))
        position = try cursor.sequence(bytes)
        reader = Identifier(bytes, at: try cursor.take(Identifier.encodedSize).lowerBound)
        readUntil = Timestamp(microseconds: try cursor.integer(bytes))
        let parts = try cursor.integer(bytes, as: UInt8.self)
        guard parts <= Part.sink | Part.removals | Part.copyStart | Part.reset else {
            throw ByteDefect(offset: cursor.offset - 1)
        }
        if parts & Part.sink != 0 { sink = try Sink(&cursor, bytes) }
        pagesHaveRemovals = parts & Part.removals != 0
        if parts & Part.copyStart != 0 {
            copyBeganAt = Timestamp(microseconds: try cursor.integer(bytes))
        }
        if parts & Part.reset != 0 { resetAt = Timestamp(microseconds: try cursor.integer(bytes)) }
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.append(counted: name)
        bytes.append(counted: application)
        bytes.append(reach.rawValue)
        bytes.append(texts: query.isEmpty ? filters : filters + [ReservedFilter.entry(for: query)])
        bytes.append(counted: term)
        bytes.append(counted: maker)
        bytes.append(littleEndian: createdAt.microseconds)
        bytes.append(littleEndian: position.value)
        reader.append(to: &bytes)
        bytes.append(littleEndian: readUntil.microseconds)
        var parts = sink == nil ? 0 : Part.sink
        if pagesHaveRemovals { parts |= Part.removals }
        if copyBeganAt != nil { parts |= Part.copyStart }
        if resetAt != nil { parts |= Part.reset }
        bytes.append(parts)
        sink?.append(to: &bytes)
        if let copyBeganAt { bytes.append(littleEndian: copyBeganAt.microseconds) }
        if let resetAt { bytes.append(littleEndian: resetAt.microseconds) }
    }
}

/// Entries of a stored list of filters that are no filters. No release accepts them in a request.
enum ReservedFilter {
    /// In an update, in place of the filters: they stay as they are.
    static let unchanged: String = "="
    private static let queryPrefix: String = "q:"

    /// The last entry of a list that has a query.
    static func entry(for query: String) -> String { queryPrefix + query }

    /// Compares bytes: a query that begins with an accent would join the colon in one character.
    static func removeQuery(from entries: inout [String]) -> String? {
        guard let last = entries.last, last.utf8.starts(with: queryPrefix.utf8) else { return nil }
        entries.removeLast()
        return String(decoding: last.utf8.dropFirst(queryPrefix.utf8.count), as: UTF8.self)
    }
}

extension ByteCursor {
    mutating func sequence(_ bytes: Span<UInt8>) throws(ByteDefect) -> Sequence {
        let sequence = Sequence(try integer(bytes))
        guard sequence <= .greatest else { throw ByteDefect(offset: offset - 8) }
        return sequence
    }
}
