package import Bytes
package import Ledger
package import Records

/// A node's status, sent after the handshake, when its standing changes, and every 100 ms at least.
package struct NodeStatus: Equatable, Sendable {
    package enum Role: UInt8, Sendable {
        case follower = 0
        case candidate = 1
        case leader = 2
        case learner = 3

        package var slug: String {
            switch self {
            case .follower, .candidate: "follower"
            case .leader: "leader"
            case .learner: "learner"
            }
        }
    }

    package struct Member: Equatable, Sendable {
        package var id: NodeID
        package var address: String
        /// The last entry that the leader knows this member to have on disk. Zero means unknown: the
        /// sender does not lead, or has not heard the member.
        package var durable: LogIndex
        package var role = Membership.Role.voter
        /// The id of the member's disk; unknown until the member reports it.
        package var incarnation = Identifier.unknown
        /// It has answered the leader a moment ago.
        package var isReachable = false
        /// Its disk went back to an earlier state: what it says does not count.
        package var isDistrusted = false

        package init(id: NodeID, address: String, durable: LogIndex) {
            self.id = id
            self.address = address
            self.durable = durable
        }
    }

    package var node: NodeID
    package var role: Role
    package var term: Term
    package var leader: NodeID?
    /// It leads and takes events: an entry of its own term is committed and applied.
    package var serves: Bool
    package var commit: LogIndex
    package var applied: LogIndex
    package var lastIndex: LogIndex
    package var nextSequence: Sequence
    /// Milliseconds since a leader with a majority was heard (or was this node).
    package var heardMilliseconds: UInt32
    package var logBytes: UInt64
    package var storage = StorageStatus()
    /// The entry that set the members, where that is applied.
    package var membersIndex = LogIndex.zero
    package var members: [Member]

    package var rules = RulesInForce()
    /// Gateways at this node that do not know the newest rules which it knows.
    package var olderClients: UInt32 = 0
    /// Microseconds from the middle of all members' clocks to this node's; nil: nothing to compare.
    package var clockDifference: Int64?

    /// Members that the node reaches at another address than the log says: at these.
    package var elsewhere: [Records.Member] = []
    /// Microseconds that the newest entry's time is ahead of this node's clock, 0 where it is not; nil: not
    /// known.
    package var logAhead: UInt64?
    /// Microseconds that this node's clock was ahead of the log's time when it withheld its part of the run
    /// in `storage.compaction`; nil when it did not.
    package var withheldDifference: Int64?
    /// Events in its tree, and in the newest signed checkpoint that it has applied.
    package var treeSize: UInt64 = 0
    package var checkpointSize: UInt64 = 0
    /// The first event that was not the majority's, where the node has replaced its log since its start.
    package var differedFrom: Sequence?
    /// When its certificate runs out, in seconds since 1970; 0 without one.
    package var certificateEnd: Int64 = 0

    package var retention: RetentionStatus?
    package var handovers: HandoverCounts = .init()
    package var connectivity: Connectivity?
    /// Everything acknowledged longer ago than this, when the status was made, is applied here.
    /// `.max` when no such time is known.
    package var staleMilliseconds: UInt32 = .max
    /// The newest ERASE entry that is applied, zero without one.
    package var erasedThrough: LogIndex = .zero
    package var signing: SigningStatus?
    /// The first thing that is wrong with its files, while that is not repaired.
    package var alteration: Alteration?
    package var watches: WatchUsage?
    /// nil while the node has not measured its files.
    package var space: SpaceUsage?
    /// nil with `--columns off`.
    package var columns: ColumnStatus?

    package var shortage: RoomShortage?

    package var setAside: [SetAsideStatus] = []
    /// The node ignores the leader, whose log contradicts its own.
    package var contradictsLeader: Bool = false
    /// The slices that it can read at once. It is sent in the byte of `serves`, so it is 1 for a node
    /// that does not serve.
    package var readerCount: Int = 1

    package var host: HostCondition = .init()
    /// The oldest event that each copy lacks. Only a log with rules 9 has copies.
    package var uncopied: [UncopiedEvent] = []

    package init(node: NodeID) {
        self.node = node
        role = .follower
        term = .zero
        serves = false
        (commit, applied, lastIndex) = (.zero, .zero, .zero)
        nextSequence = .zero
        heardMilliseconds = .max
        logBytes = 0
        members = []
    }

    package init(_ payload: Range<Int>, _ bytes: Span<UInt8>) throws(ByteDefect) {
        var cursor = ByteCursor(payload)
        node = NodeID(try cursor.integer(bytes))
        guard let role = Role(rawValue: try cursor.integer(bytes)) else {
            throw ByteDefect(offset: cursor.offset)
        }
        self.role = role
        let readers = Int(try cursor.integer(bytes, as: UInt8.self))
        (serves, readerCount) = (readers != 0, max(readers, 1))
        term = Term(try cursor.integer(bytes))
        let leaderID = try cursor.integer(bytes, as: UInt32.self)
        leader = leaderID == 0 ? nil : NodeID(leaderID)
        commit = LogIndex(try cursor.integer(bytes))
        applied = LogIndex(try cursor.integer(bytes))
        lastIndex = LogIndex(try cursor.integer(bytes))
        nextSequence = Sequence(try cursor.integer(bytes))
        heardMilliseconds = try cursor.integer(bytes)
        logBytes = try cursor.integer(bytes)
        storage = try StorageStatus(&cursor, bytes)
        membersIndex = LogIndex(try cursor.integer(bytes))
        let count = try cursor.integer(bytes, as: UInt32.self)
        members = []
        for _ in 0..<count { members.append(try Member(&cursor, bytes)) }
        rules = try RulesInForce(&cursor, bytes)
        olderClients = try cursor.integer(bytes)
        clockDifference = try cursor.integer(bytes, unless: Int64.min)
        for _ in 0..<(try cursor.integer(bytes, as: UInt32.self)) {
            let id = NodeID(try cursor.integer(bytes))
            elsewhere.append(Records.Member(id: id, address: try cursor.text(bytes)))
        }
        logAhead = try cursor.integer(bytes, unless: UInt64.max)
        withheldDifference = try cursor.integer(bytes, unless: Int64.min)
        treeSize = try cursor.integer(bytes)
        checkpointSize = try cursor.integer(bytes)
        differedFrom = try cursor.integer(bytes, unless: UInt64.max).map { Sequence($0) }
        certificateEnd = try cursor.integer(bytes)
        // Reject values that could overflow later arithmetic.
        guard certificateEnd.magnitude < 1 << 38 else {
            throw ByteDefect(offset: cursor.offset - 8)
        }
        if try cursor.flag(bytes) { retention = try RetentionStatus(&cursor, bytes) }
        handovers = try HandoverCounts(&cursor, bytes)
        if try cursor.flag(bytes) { connectivity = try Connectivity(&cursor, bytes) }
        try readPositions(&cursor, bytes)
        if try cursor.flag(bytes) { signing = try SigningStatus(&cursor, bytes) }
        if try cursor.flag(bytes) { alteration = try Alteration(&cursor, bytes) }
        if try cursor.flag(bytes) { watches = try WatchUsage(&cursor, bytes) }
        storage.compaction.figures.expired = try cursor.integer(bytes)
        storage.compaction.total.expired = try cursor.integer(bytes)
        storage.compaction.caseHolds = try cursor.integer(bytes)
        try readOptionalParts(&cursor, bytes)
        try cursor.finish()
    }

    /// Protocol 10 has the byte 1 before each of the two fields. In protocol 11 the second is 2 if
    /// `uncopied` follows.
    private mutating func readPositions(
        _ cursor: inout ByteCursor, _ bytes: Span<UInt8>
    ) throws(ByteDefect) {
        guard try cursor.flag(bytes) else { throw ByteDefect(offset: cursor.offset - 1) }
        staleMilliseconds = try cursor.integer(bytes)
        let form: UInt8 = try cursor.integer(bytes)
        guard form == 1 || form == 2 else { throw ByteDefect(offset: cursor.offset - 1) }
        erasedThrough = LogIndex(try cursor.integer(bytes))
        if form == 2 { uncopied = try UncopiedEvent.list(&cursor, bytes) }
    }

    private mutating func readOptionalParts(
        _ cursor: inout ByteCursor, _ bytes: Span<UInt8>
    ) throws(ByteDefect) {
        let present: UInt8 = try cursor.integer(bytes)
        if present & 1 != 0 { space = try SpaceUsage(&cursor, bytes) }
        if present & 2 != 0 { shortage = try RoomShortage(&cursor, bytes) }
        if present & 4 != 0 {
            let count = Int(try cursor.integer(bytes, as: UInt8.self))
            guard (1...SetAsideStatus.limit).contains(count) else {
                throw ByteDefect(offset: cursor.offset - 1)
            }
            for _ in 0..<count { setAside.append(try SetAsideStatus(&cursor, bytes)) }
        }
        contradictsLeader = present & 8 != 0
        storage.compaction.isMeasuring = present & 0x40 != 0
        if present & 0x80 != 0 { storage.compaction.effect = try CompactionEffect(&cursor, bytes) }
        if present & 0x10 != 0 { storage.compaction.removed = try RemovedAmount(&cursor, bytes) }
        if present & 0x20 != 0 { host = try HostCondition(&cursor, bytes) }
        if cursor.remaining > 0 { columns = try ColumnStatus(&cursor, bytes) }
    }

    package func append(to payload: inout [UInt8]) {
        payload.append(littleEndian: node.value)
        payload.append(role.rawValue)
        payload.append(serves ? UInt8(clamping: max(readerCount, 1)) : 0)
        payload.append(littleEndian: term.value)
        payload.append(littleEndian: leader?.value ?? 0)
        payload.append(littleEndian: commit.value)
        payload.append(littleEndian: applied.value)
        payload.append(littleEndian: lastIndex.value)
        payload.append(littleEndian: nextSequence.value)
        payload.append(littleEndian: heardMilliseconds)
        payload.append(littleEndian: logBytes)
        storage.append(to: &payload)
        payload.append(littleEndian: membersIndex.value)
        payload.append(littleEndian: UInt32(members.count))
        for member in members { member.append(to: &payload) }
        rules.append(to: &payload)
        payload.append(littleEndian: olderClients)
        payload.append(littleEndian: clockDifference ?? .min)
        payload.append(littleEndian: UInt32(elsewhere.count))
        for member in elsewhere {
            payload.append(littleEndian: member.id.value)
            payload.append(counted: member.address)
        }
        payload.append(littleEndian: logAhead ?? .max)
        payload.append(littleEndian: withheldDifference ?? .min)
        payload.append(littleEndian: treeSize)
        payload.append(littleEndian: checkpointSize)
        payload.append(littleEndian: differedFrom?.value ?? .max)
        payload.append(littleEndian: certificateEnd)
        payload.append(retention == nil ? 0 : 1)
        retention?.append(to: &payload)
        handovers.append(to: &payload)
        payload.append(connectivity == nil ? 0 : 1)
        connectivity?.append(to: &payload)
        payload.append(1)
        payload.append(littleEndian: staleMilliseconds)
        payload.append(uncopied.isEmpty ? 1 : 2)
        payload.append(littleEndian: erasedThrough.value)
        if !uncopied.isEmpty { UncopiedEvent.append(uncopied, to: &payload) }
        payload.append(signing == nil ? 0 : 1)
        signing?.append(to: &payload)
        payload.append(alteration == nil ? 0 : 1)
        alteration?.append(to: &payload)
        payload.append(watches == nil ? 0 : 1)
        watches?.append(to: &payload)
        payload.append(littleEndian: storage.compaction.figures.expired)
        payload.append(littleEndian: storage.compaction.total.expired)
        payload.append(littleEndian: storage.compaction.caseHolds)
        appendOptionalParts(to: &payload)
    }

    private func appendOptionalParts(to payload: inout [UInt8]) {
        let stores = setAside.prefix(SetAsideStatus.limit)
        var present: UInt8 = (space == nil ? 0 : 1) | (shortage == nil ? 0 : 2)
        if !stores.isEmpty { present |= 4 }
        if contradictsLeader { present |= 8 }
        let effect = storage.compaction.effect
        if storage.compaction.isMeasuring { present |= 0x40 }
        if effect != nil { present |= 0x80 }
        let removed = storage.compaction.removed
        if removed != nil { present |= 0x10 }
        let hasHost = host != HostCondition()
        if hasHost { present |= 0x20 }
        payload.append(present)
        space?.append(to: &payload)
        shortage?.append(to: &payload)
        if !stores.isEmpty { payload.append(UInt8(stores.count)) }
        for store in stores { store.append(to: &payload) }
        effect?.append(to: &payload)
        removed?.append(to: &payload)
        if hasHost { host.append(to: &payload) }
        columns?.append(to: &payload)
    }
}

extension ByteCursor {
    /// Reads an integer for which `absent` stands for nil.
    fileprivate mutating func integer<Value: FixedWidthInteger & BitwiseCopyable>(
        _ bytes: Span<UInt8>, unless absent: Value
    ) throws(ByteDefect) -> Value? {
        let value = try integer(bytes, as: Value.self)
        return value == absent ? nil : value
    }
}

extension NodeStatus.Member {
    init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        id = NodeID(try cursor.integer(bytes))
        durable = LogIndex(try cursor.integer(bytes))
        guard let role = Membership.Role(rawValue: try cursor.integer(bytes)) else {
            throw ByteDefect(offset: cursor.offset - 1)
        }
        self.role = role
        let flags = try cursor.integer(bytes, as: UInt8.self)
        guard flags <= 3 else { throw ByteDefect(offset: cursor.offset - 1) }
        isReachable = flags & 1 != 0
        isDistrusted = flags & 2 != 0
        incarnation = Identifier(bytes, at: try cursor.take(Identifier.encodedSize).lowerBound)
        address = try cursor.text(bytes)
    }

    func append(to payload: inout [UInt8]) {
        payload.append(littleEndian: id.value)
        payload.append(littleEndian: durable.value)
        payload.append(role.rawValue)
        payload.append((isReachable ? 1 : 0) | (isDistrusted ? 2 : 0))
        incarnation.append(to: &payload)
        payload.append(counted: address)
    }
}
