package import Bytes

// Leases give one holder at a time the right to deliver or read. From `LogRules.v4` on, the log has
// only holders and positions, and the leader times the terms (docs/internals/gateway.md).
//
// Rejected:
// - Ends in the log's time: that time stands still after a leader's clock was ahead.
// - An entry for each renewal: one idle sink writes a million entries a year.
// - Expiry only in the leader's memory: gateways could not tell a delivering sink from an abandoned
//   one.
// - A subscription's page without a lease: two readers of one position would each take some of the
//   events.
//
// Logs of rules 3 have an entry for each renewal, with an end in the log's time: 20 s for mail,
// otherwise 60 s. Such a lease ends one term after the log was raised.

/// The work that a lease gives to one gateway or reader.
package enum LeaseSubject: Hashable, Comparable, Sendable {
    case mail
    /// A subscription or a sink.
    case subscription(SubscriptionID)
    /// The alerts of the chat target with this name.
    case chat(String)
    /// The evaluation of all monitors.
    case monitors
    /// The writing of the copy at this destination. From `LogRules.v9` on.
    case copy(String)

    package init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        switch try cursor.integer(bytes, as: UInt8.self) {
        case 1: self = .mail
        case 2: self = .subscription(SubscriptionID(try cursor.integer(bytes)))
        case 3:
            let name: String = try cursor.text(bytes)
            guard ChatTarget.isName(name) else { throw ByteDefect(offset: cursor.offset) }
            self = .chat(name)
        case 4: self = .monitors
        case 5: self = .copy(try cursor.text(bytes))
        default: throw ByteDefect(offset: cursor.offset - 1)
        }
    }

    package func append(to bytes: inout [UInt8]) {
        switch self {
        case .mail: bytes.append(1)
        case .subscription(let id):
            bytes.append(2)
            bytes.append(littleEndian: id.value)
        case .chat(let name):
            bytes.append(3)
            bytes.append(counted: name)
        case .monitors: bytes.append(4)
        case .copy(let destination):
            bytes.append(5)
            bytes.append(counted: destination)
        }
    }
}

/// Tells a row from an earlier one of the same name, and from itself before it was rewound.
package struct RowGeneration: Equatable, Sendable {
    /// Unique, because no two entries have the same time.
    package let createdAt: Timestamp
    /// The sink's `Sink.round`; 0 for other subjects.
    package let round: UInt32

    /// The generation of subjects that are never deleted or rewound.
    package static let permanent: RowGeneration = .init(createdAt: .absent, round: 0)

    package init(createdAt: Timestamp, round: UInt32) {
        self.createdAt = createdAt
        self.round = round
    }

    package init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        createdAt = Timestamp(microseconds: try cursor.integer(bytes))
        round = try cursor.integer(bytes)
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.append(littleEndian: createdAt.microseconds)
        bytes.append(littleEndian: round)
    }
}

extension Timestamp {
    /// The end of a lease that lasts until an entry releases it.
    package static let untilReleased: Timestamp = .init(microseconds: .max)
}

/// How long leases last after their last renewal. Gateways and leaders must agree on these numbers,
/// so a change needs new rules.
package enum LeaseTerm {
    package static let copyNanoseconds: UInt64 = 15_000_000_000
    package static let mailNanoseconds: UInt64 = 20_000_000_000
    package static let sinkNanoseconds: UInt64 = 30_000_000_000
    package static let subscriberNanoseconds: UInt64 = 60_000_000_000
}

/// A lease as the directory stores it.
package struct LeaseRecord: Equatable, Sendable {
    package let subject: LeaseSubject
    package let generation: RowGeneration
    /// The term under rules 4.
    package let termNanoseconds: UInt64
    /// The current or last holder; zeros if there was none.
    package var holder: Identifier
    /// `.absent` if the lease is free, `.untilReleased` if it is held. Rules 3 store the log's time
    /// at which it ends.
    package var until: Timestamp
    /// Everything before this sequence is done.
    package var position: Sequence

    package init(
        subject: LeaseSubject, generation: RowGeneration, termNanoseconds: UInt64,
        holder: Identifier, until: Timestamp, position: Sequence = .zero
    ) {
        self.subject = subject
        self.generation = generation
        self.termNanoseconds = termNanoseconds
        self.holder = holder
        self.until = until
        self.position = position
    }

    /// The term under rules 3, where sinks have that of subscribers.
    package var loggedTermNanoseconds: UInt64 {
        subject == .mail ? LeaseTerm.mailNanoseconds : LeaseTerm.subscriberNanoseconds
    }

    package func change(
        _ action: LeaseChange.Action, by holder: Identifier, position: Sequence = .zero
    ) -> LeaseChange {
        LeaseChange(
            subject: subject, generation: generation, holder: holder, action: action,
            position: position)
    }

    /// An acknowledgement that names no holder.
    package func acknowledgement(before position: Sequence) -> LeaseChange {
        change(.acknowledge, by: Identifier(high: 0, low: 0), position: position)
    }
}

extension SubscriptionRow {
    /// For leases, a reset makes a new row: no claim or position from before it counts.
    package var generation: RowGeneration {
        RowGeneration(createdAt: resetAt ?? createdAt, round: sink?.round ?? 0)
    }

    package var lease: LeaseRecord {
        LeaseRecord(
            subject: .subscription(id), generation: generation,
            termNanoseconds: sink == nil
                ? LeaseTerm.subscriberNanoseconds : LeaseTerm.sinkNanoseconds,
            holder: reader, until: readUntil, position: position)
    }

    /// The end of the lease, for display. Only the leader knows when it was last renewed, so under
    /// rules 4 this is its end if it was renewed just now. nil if it was released.
    package func readUntil(at wall: Timestamp) -> Timestamp? {
        guard readUntil == .untilReleased else { return readUntil == .absent ? nil : readUntil }
        return wall.advanced(byMicroseconds: Int(lease.termNanoseconds / 1_000))
    }
}

/// A claim, renewal or release of a lease, with the holder's position.
package struct LeaseChange: Equatable, Sendable {
    package enum Action: UInt8, Sendable {
        /// Claims a free lease, or keeps one's own.
        case hold = 1
        /// The holder leaves, or the leader found that its term is over.
        case release = 2
        /// Moves a subscription's position, and leaves its lease alone. From `LogRules.v9` on.
        case acknowledge = 3
    }

    /// Waiting changes with the same key are merged. An acknowledgement without the lease has its own,
    /// so that it does not compete with the holder.
    package struct Key: Hashable, Comparable, Sendable {
        let subject: LeaseSubject
        let needsLease: Bool

        package static func < (left: Key, right: Key) -> Bool {
            left.subject == right.subject
                ? left.needsLease && !right.needsLease : left.subject < right.subject
        }
    }

    /// Changes in one entry or frame. More wait for the next.
    package static let limit: Int = 16_384

    package let subject: LeaseSubject
    package let generation: RowGeneration
    package let holder: Identifier
    package let action: Action
    package var position: Sequence

    package var key: Key { Key(subject: subject, needsLease: action != .acknowledge) }

    package init(
        subject: LeaseSubject, generation: RowGeneration, holder: Identifier, action: Action,
        position: Sequence
    ) {
        self.subject = subject
        self.generation = generation
        self.holder = holder
        self.action = action
        self.position = position
    }

    package init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        subject = try LeaseSubject(&cursor, bytes)
        generation = try RowGeneration(&cursor, bytes)
        holder = Identifier(bytes, at: try cursor.take(Identifier.encodedSize).lowerBound)
        guard let action = Action(rawValue: try cursor.integer(bytes)) else {
            throw ByteDefect(offset: cursor.offset - 1)
        }
        self.action = action
        position = Sequence(try cursor.integer(bytes))
        guard position <= .greatest else { throw ByteDefect(offset: cursor.offset - 8) }
    }

    package func append(to bytes: inout [UInt8]) {
        subject.append(to: &bytes)
        generation.append(to: &bytes)
        holder.append(to: &bytes)
        bytes.append(action.rawValue)
        bytes.append(littleEndian: position.value)
    }

    /// Reads a count of 32 bits and that many changes.
    static func list(
        _ cursor: inout ByteCursor, _ bytes: Span<UInt8>
    ) throws(ByteDefect) -> [LeaseChange] {
        let count: UInt32 = try cursor.integer(bytes)
        guard count <= limit else { throw ByteDefect(offset: cursor.offset - 4) }
        var changes: [LeaseChange] = []
        for _ in 0..<count { changes.append(try LeaseChange(&cursor, bytes)) }
        return changes
    }

    static func append(_ changes: [LeaseChange], to bytes: inout [UInt8]) {
        precondition(changes.count <= limit, "\(changes.count) lease changes at once")
        bytes.append(littleEndian: UInt32(changes.count))
        for change in changes { change.append(to: &bytes) }
    }
}

/// A change that a gateway asks the leader for.
package struct LeaseRequest: Equatable, Sendable {
    package let change: LeaseChange
    /// The send time on the gateway's clock, for the grant to repeat. `.zero` asks for no grant.
    package let sentAt: Instant

    package init(_ change: LeaseChange, sentAt: Instant = .zero) {
        self.change = change
        self.sentAt = sentAt
    }
}

/// A leader's promise that nobody else gets the lease for one term after `sentAt`.
package struct LeaseGrant: Equatable, Sendable {
    package let subject: LeaseSubject
    package let createdAt: Timestamp
    package let holder: Identifier
    package let sentAt: Instant

    package init(subject: LeaseSubject, createdAt: Timestamp, holder: Identifier, sentAt: Instant) {
        self.subject = subject
        self.createdAt = createdAt
        self.holder = holder
        self.sentAt = sentAt
    }

    package init(for request: LeaseRequest) {
        self.init(
            subject: request.change.subject, createdAt: request.change.generation.createdAt,
            holder: request.change.holder, sentAt: request.sentAt)
    }
}
