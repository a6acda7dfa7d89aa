package import Bytes
package import Records

/// A read, from a gateway to a node.
package struct Query: Equatable, Sendable {
    package enum Consistency: Equatable, Sendable {
        /// Sees everything acknowledged before it began (ReadIndex, Raft dissertation section 6.4).
        case linearizable
        /// Any node that has applied every sequence below this one.
        case after(Sequence)
        /// Whatever this node has applied; the answer says how old that may be.
        case stale
    }

    package enum Subject: Equatable, Sendable {
        /// One revision of a unique_id (nil: the newest), or all of them.
        case event(
            uniqueID: [UInt8], revision: Revision?, history: Bool, reach: EventReach = .all)
        case slice(SliceRequest)
    }

    package let id: UInt64
    package let consistency: Consistency
    package let subject: Subject

    package init(id: UInt64, consistency: Consistency, subject: Subject) {
        self.id = id
        self.consistency = consistency
        self.subject = subject
    }

    package init(_ payload: Range<Int>, _ bytes: Span<UInt8>) throws(ByteDefect) {
        var cursor = ByteCursor(payload)
        id = try cursor.integer(bytes)
        let consistencyCode = try cursor.integer(bytes, as: UInt8.self)
        let after = Sequence(try cursor.integer(bytes))
        switch consistencyCode {
        case 0: consistency = .linearizable
        case 1: consistency = .after(after)
        case 2: consistency = .stale
        default: throw ByteDefect(offset: cursor.offset)
        }
        switch try cursor.integer(bytes, as: UInt8.self) {
        case 0:
            let history = try cursor.integer(bytes, as: UInt8.self) != 0
            let revision = Revision(try cursor.integer(bytes))
            let uniqueID = bytes.copy(try cursor.counted(bytes))
            subject = .event(
                uniqueID: uniqueID, revision: revision == .zero ? nil : revision, history: history,
                reach: try EventReach.ending(&cursor, bytes))
        case 2: subject = .slice(try SliceRequest(&cursor, bytes))
        default: throw ByteDefect(offset: cursor.offset)
        }
        try cursor.finish()
    }

    package func append(to payload: inout [UInt8]) {
        payload.append(littleEndian: id)
        switch consistency {
        case .linearizable: Self.append(0, .zero, to: &payload)
        case .after(let sequence): Self.append(1, sequence, to: &payload)
        case .stale: Self.append(2, .zero, to: &payload)
        }
        switch subject {
        case .event(let uniqueID, let revision, let history, let reach):
            payload.append(0)
            payload.append(history ? 1 : 0)
            payload.append(littleEndian: revision?.value ?? 0)
            payload.append(counted: uniqueID)
            reach.append(toEndOf: &payload)
        case .slice(let request):
            payload.append(2)
            request.append(to: &payload)
        }
    }

    private static func append(_ code: UInt8, _ sequence: Sequence, to payload: inout [UInt8]) {
        payload.append(code)
        payload.append(littleEndian: sequence.value)
    }
}

/// The first part of a slice's filter.
extension EventFilter {
    /// In the byte of the state: a query follows the search term.
    private static let queryBit: UInt8 = 0x80
    /// In the byte of the resources: `wantsRemovals`.
    private static let removalsBit: UInt8 = 0x80

    init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        self.init()
        let resourceCode: UInt8 = try cursor.integer(bytes)
        wantsRemovals = resourceCode & Self.removalsBit != 0
        guard let resources = Resources(rawValue: resourceCode & ~Self.removalsBit) else {
            throw ByteDefect(offset: cursor.offset)
        }
        self.resources = resources
        uniqueID = try Self.field(&cursor, bytes)
        scriptName = try Self.field(&cursor, bytes)
        hostName = try Self.field(&cursor, bytes)
        fileName = try Self.field(&cursor, bytes)
        let since = Timestamp(microseconds: try cursor.integer(bytes))
        self.since = since == .absent ? nil : since
        let untilTime = Timestamp(microseconds: try cursor.integer(bytes))
        self.untilTime = untilTime == .absent ? nil : untilTime
        let stateCode: UInt8 = try cursor.integer(bytes)
        guard let state = State(rawValue: stateCode & ~Self.queryBit) else {
            throw ByteDefect(offset: cursor.offset - 1)
        }
        self.state = state
        let newestBefore = try cursor.integer(bytes, as: UInt64.self)
        self.newestBefore = newestBefore == .max ? nil : Sequence(newestBefore)
        let searchCode: UInt8 = try cursor.integer(bytes)
        let term = bytes.copy(try cursor.counted(bytes))
        search = term.isEmpty ? nil : TextCondition(folded: term, code: searchCode)
        if stateCode & Self.queryBit != 0 { query = try QueryExpression(&cursor, bytes) }
    }

    func append(to payload: inout [UInt8]) {
        payload.append(resources.rawValue | (wantsRemovals ? Self.removalsBit : 0))
        for field in [uniqueID, scriptName, hostName, fileName] {
            payload.append(field == nil ? 0 : 1)
            payload.append(counted: field ?? [])
        }
        payload.append(littleEndian: (since ?? .absent).microseconds)
        payload.append(littleEndian: (untilTime ?? .absent).microseconds)
        payload.append(state.rawValue | (query == nil ? 0 : Self.queryBit))
        payload.append(littleEndian: newestBefore?.value ?? .max)
        payload.append(search?.code ?? 0)
        payload.append(counted: search?.folded ?? [])
        query?.append(to: &payload)
    }

    private static func field(
        _ cursor: inout ByteCursor, _ bytes: Span<UInt8>
    ) throws(ByteDefect) -> [UInt8]? {
        let present = try cursor.integer(bytes, as: UInt8.self) != 0
        let value = bytes.copy(try cursor.counted(bytes))
        return present ? value : nil
    }
}

/// Ends a query, and is encoded only for a reader who does not see everything.
extension EventReach {
    static func ending(
        _ cursor: inout ByteCursor, _ bytes: Span<UInt8>
    ) throws(ByteDefect) -> EventReach {
        guard cursor.remaining > 0 else { return .all }
        let start = cursor.offset
        let auditEvents = try Reach(&cursor, bytes)
        let administration = try Reach(&cursor, bytes)
        let number = try cursor.integer(bytes, as: UInt16.self)
        let application = bytes.copy(try cursor.counted(bytes))
        var reach = EventReach(
            auditEvents: auditEvents, administration: administration, application: application,
            number: number)
        if cursor.remaining > 0 { reach.owner = UserID(try cursor.integer(bytes)) }
        guard reach != .all else { throw ByteDefect(offset: start) }
        return reach
    }

    func append(toEndOf payload: inout [UInt8]) {
        guard self != .all else { return }
        payload.append(auditEvents.rawValue)
        payload.append(administration.rawValue)
        payload.append(littleEndian: number)
        payload.append(counted: application)
        if let owner { payload.append(littleEndian: owner.value) }
    }
}

/// The answer to a query.
package struct RowsHead: Equatable, Sendable {
    package enum Outcome: UInt8, Sendable {
        case found = 0
        /// No such unique_id or revision.
        case notFound = 1
        /// This node cannot answer with the consistency that was asked for; ask elsewhere.
        case elsewhere = 2
        /// What is stored there is damaged; the rows hold a text that says where.
        case damaged = 3
    }

    package var id: UInt64
    package var outcome: Outcome
    package var leader: NodeID?
    /// Where the next page begins.
    package var next: Sequence
    /// The first sequence that this node has not applied.
    package var end: Sequence
    /// Milliseconds since this node last heard a leader; 0 for reads that are not stale.
    package var staleMilliseconds: UInt32
    /// nil unless events that the query asks for may have expired.
    package var horizon: ExpiryHorizon?
    /// In the form `export`: expired events that have no row. Sent only with `horizon`.
    package var expiredCount: UInt64 = 0
    /// The answer to a `MissingCheck`. Only `compacted` and `erased` are sent.
    package var missing: MissingEvents = []

    /// In the byte of the outcome: `horizon` and `expiredCount` end the head.
    private static let horizonBit: UInt8 = 0x80
    private static let compactedBit: UInt8 = 0x40
    private static let erasedBit: UInt8 = 0x20

    package init(id: UInt64, outcome: Outcome) {
        self.id = id
        self.outcome = outcome
        leader = nil
        next = .zero
        end = .zero
        staleMilliseconds = 0
    }

    /// Reads the head; the rows (text, each ended by a line feed) are the rest of the payload.
    package init(
        _ payload: Range<Int>, _ bytes: Span<UInt8>, rows: inout Range<Int>
    ) throws(ByteDefect) {
        var cursor = ByteCursor(payload)
        id = try cursor.integer(bytes)
        let code: UInt8 = try cursor.integer(bytes)
        let flags = Self.horizonBit | Self.compactedBit | Self.erasedBit
        guard let outcome = Outcome(rawValue: code & ~flags) else {
            throw ByteDefect(offset: cursor.offset)
        }
        self.outcome = outcome
        let leaderID = try cursor.integer(bytes, as: UInt32.self)
        leader = leaderID == 0 ? nil : NodeID(leaderID)
        next = Sequence(try cursor.integer(bytes))
        end = Sequence(try cursor.integer(bytes))
        staleMilliseconds = try cursor.integer(bytes)
        if code & Self.compactedBit != 0 { missing.insert(.compacted) }
        if code & Self.erasedBit != 0 { missing.insert(.erased) }
        if code & Self.horizonBit != 0 {
            horizon = ExpiryHorizon(
                before: Sequence(try cursor.counter(bytes)),
                recordedThrough: Timestamp(microseconds: try cursor.integer(bytes)))
            expiredCount = UInt64(try cursor.integer(bytes, as: UInt32.self))
        }
        rows = cursor.offset..<payload.upperBound
    }

    package func append(to payload: inout [UInt8]) {
        payload.append(littleEndian: id)
        var code = outcome.rawValue | (horizon == nil ? 0 : Self.horizonBit)
        if missing.contains(.compacted) { code |= Self.compactedBit }
        if missing.contains(.erased) { code |= Self.erasedBit }
        payload.append(code)
        payload.append(littleEndian: leader?.value ?? 0)
        payload.append(littleEndian: next.value)
        payload.append(littleEndian: end.value)
        payload.append(littleEndian: staleMilliseconds)
        guard let horizon else { return }
        payload.append(littleEndian: horizon.before.value)
        payload.append(littleEndian: horizon.recordedThrough.microseconds)
        payload.append(littleEndian: UInt32(clamping: expiredCount))
    }
}
