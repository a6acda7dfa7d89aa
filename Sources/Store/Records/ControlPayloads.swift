package import Bytes

// The bodies of entries that change the cluster and its files. They are in the format from its first
// version (docs/reference/record-format.md has the tables), whether or not a command writes them yet.

/// What ends a segment besides its place: what a table of the state said, and who had what.
///
/// A SEAL with an empty body says neither; so do those of clusters that write no state tables.
package struct Seal: Equatable, Sendable {
    package struct Voter: Equatable, Sendable {
        package let id: NodeID
        package let incarnation: Identifier
        /// The last entry that the leader knows the voter to have on disk.
        package let acknowledged: LogPosition

        package init(id: NodeID, incarnation: Identifier, acknowledged: LogPosition) {
            self.id = id
            self.incarnation = incarnation
            self.acknowledged = acknowledged
        }

        package init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
            id = NodeID(try cursor.integer(bytes))
            incarnation = try cursor.identifier(bytes)
            let term = Term(try cursor.integer(bytes))
            acknowledged = LogPosition(term: term, index: LogIndex(try cursor.integer(bytes)))
        }

        package func append(to bytes: inout [UInt8]) {
            bytes.append(littleEndian: id.value)
            incarnation.append(to: &bytes)
            bytes.append(littleEndian: acknowledged.term.value)
            bytes.append(littleEndian: acknowledged.index.value)
        }
    }

    /// Of the table written at the SEAL before this one; zeros in front of the first.
    package let stateTable: Digest
    /// In ascending order of their ids.
    package let voters: [Voter]

    package init(stateTable: Digest, voters: [Voter]) {
        self.stateTable = stateTable
        self.voters = voters
    }

    init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        stateTable = try Digest(&cursor, bytes)
        voters = try cursor.members(bytes, id: \.id) { cursor throws(ByteDefect) in
            try Voter(&cursor, bytes)
        }
    }

    func append(to body: inout [UInt8]) {
        stateTable.append(to: &body)
        body.append(littleEndian: UInt32(voters.count))
        for voter in voters { voter.append(to: &body) }
    }
}

extension Identifier {
    /// Of a disk: nobody has said which one it is.
    package static let unknown = Identifier(high: 0, low: 0)
}

/// All members from this entry on, not the change alone.
package struct Membership: Equatable, Sendable {
    package enum Role: UInt8, Sendable {
        case voter = 1
        /// Receives the log and has no vote.
        case learner = 2
    }

    package struct Row: Equatable, Sendable {
        package let id: NodeID
        package let role: Role
        /// The disk that the member holds the log on; another one has no vote.
        package let incarnation: Identifier
        package let address: String

        package init(id: NodeID, role: Role, incarnation: Identifier, address: String) {
            self.id = id
            self.role = role
            self.incarnation = incarnation
            self.address = address
        }
    }

    /// In ascending order of their ids.
    package let members: [Row]

    package init(members: [Row]) { self.members = members }

    package init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        members = try cursor.members(bytes, id: \.id) { cursor throws(ByteDefect) in
            let id = NodeID(try cursor.integer(bytes))
            guard let role = Role(rawValue: try cursor.integer(bytes)) else {
                throw ByteDefect(offset: cursor.offset - 1)
            }
            return Row(
                id: id, role: role, incarnation: try cursor.identifier(bytes),
                address: try cursor.text(bytes))
        }
        guard members.contains(where: { $0.role == .voter }) else {
            throw ByteDefect(offset: cursor.offset)
        }
    }

    package func append(to body: inout [UInt8]) {
        body.append(littleEndian: UInt32(members.count))
        for member in members {
            body.append(littleEndian: member.id.value)
            body.append(member.role.rawValue)
            member.incarnation.append(to: &body)
            body.append(counted: member.address)
        }
    }
}

/// What a compaction takes away besides what is erased.
package enum CompactionPolicy: UInt32, Sendable {
    /// Nothing.
    case erasures = 0
    /// Revisions that have a later one before the cut and the time bound, unless they are unread.
    case latest = 1
    /// Events that were recorded before the time bound.
    case newerThan = 2
    /// Such events with their stubs and index rows. From `LogRules.v4` on.
    case expire = 4
    /// Entries that no member can read any more. From `LogRules.v5` on, and in no schedule.
    case dropDamaged = 5

    /// Whether it removes events for their age.
    package var isByAge: Bool { self == .newerThan || self == .expire }

    package var slug: String {
        switch self {
        case .erasures: "erasures"
        case .latest: "latest"
        case .newerThan: "newer-than"
        case .expire: "expire"
        case .dropDamaged: "drop-damaged"
        }
    }
}

/// A compaction that every replica is to run. Its entry's index names it.
package struct Compaction: Equatable, Sendable {
    /// The `policy` of a step that removes nothing, and records the stubs of its inputs. From
    /// `LogRules.v4` on; no command can order it.
    package static let baselinePolicy: UInt32 = 3

    /// The segments, in log order, by the digests of their files.
    package let inputs: [Digest]
    /// Events from this sequence on do not count when the policy is judged.
    package let cut: Sequence
    /// A `CompactionPolicy`, or `baselinePolicy`.
    package let policy: UInt32
    /// Of the retention state that it was judged by; with another one at its place in the log it
    /// is void.
    package let policyVersion: UInt32
    /// Events recorded at or after this time stay whatever the policy says.
    package let timeBound: Timestamp
    /// Of the outputs.
    package let generation: UInt32
    /// Only with the policy `erasures`, from `LogRules.v4` on: a SEAL. The compaction removes the
    /// erasures before it, and no hold or later erasure makes it void. nil: it removes all.
    package let erasureBound: LogIndex?
    /// Only with an erasure bound, from `LogRules.v5` on: more steps follow, so the erasures stay pending.
    package let isPartial: Bool
    /// Only in a step of a run, from `LogRules.v5` on: it leaves pending erasures to their round, and
    /// no erasure makes it void.
    package let sparesErasures: Bool
    /// From `LogRules.v6` on: changed segments get short stubs, and their records omit the content
    /// digest. The policy `erasures` needs an erasure bound for it.
    package let shortensDigests: Bool
    /// How far the step takes its run or baseline, in segments as they were sealed. It differs from
    /// the number of inputs only once an expiry has merged or skipped segments.
    package let sealCount: UInt64
    /// Present exactly with the policy `expire`.
    package let expiry: ExpiryStep?
    /// Only with `latest`, from `LogRules.v9` on: the sequences that it spares, in ascending order.
    package var unread: [Range<Sequence>] = []

    package var isBaseline: Bool { policy == Self.baselinePolicy }
    /// Whether the erasures before its bound are finished with it.
    package var finishesErasures: Bool {
        policy == CompactionPolicy.erasures.rawValue && !isPartial
    }
    package var dropsDamaged: Bool { policy == CompactionPolicy.dropDamaged.rawValue }
    package var isStepOfRun: Bool { policy != CompactionPolicy.erasures.rawValue && !isBaseline }

    package init(
        inputs: [Digest], cut: Sequence, policy: UInt32, policyVersion: UInt32,
        timeBound: Timestamp, generation: UInt32, erasureBound: LogIndex? = nil,
        isPartial: Bool = false, sparesErasures: Bool = false, sealCount: UInt64? = nil,
        expiry: ExpiryStep? = nil, shortensDigests: Bool = false
    ) {
        self.inputs = inputs
        self.cut = cut
        self.policy = policy
        self.policyVersion = policyVersion
        self.timeBound = timeBound
        self.generation = generation
        self.erasureBound = erasureBound
        self.isPartial = isPartial && erasureBound != nil
        self.sparesErasures = sparesErasures && policy != CompactionPolicy.erasures.rawValue
        self.shortensDigests =
            shortensDigests && (policy != CompactionPolicy.erasures.rawValue || erasureBound != nil)
        self.sealCount = sealCount ?? UInt64(inputs.count)
        self.expiry = policy == CompactionPolicy.expire.rawValue ? expiry ?? ExpiryStep() : nil
    }

    init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        cut = Sequence(try cursor.integer(bytes))
        timeBound = Timestamp(microseconds: try cursor.integer(bytes))
        policy = try cursor.integer(bytes)
        policyVersion = try cursor.integer(bytes)
        generation = try cursor.integer(bytes)
        guard generation > 0 else { throw ByteDefect(offset: cursor.offset - 4) }
        inputs = try cursor.digests(bytes)
        let isBounded: Bool = policy == CompactionPolicy.erasures.rawValue && cursor.remaining > 0
        erasureBound = isBounded ? LogIndex(try cursor.integer(bytes)) : nil
        let isCounted: Bool = policy != CompactionPolicy.erasures.rawValue && cursor.remaining > 0
        sealCount = isCounted ? try cursor.counter(bytes) : UInt64(inputs.count)
        expiry = policy == CompactionPolicy.expire.rawValue ? try ExpiryStep(&cursor, bytes) : nil
        let hasFlags = cursor.remaining > 0
        let flags = hasFlags ? try cursor.integer(bytes, as: UInt8.self) : 0
        let allFlags: UInt8 = policy == CompactionPolicy.latest.rawValue ? 7 : 3
        guard !hasFlags || (1...allFlags).contains(flags) else {
            throw ByteDefect(offset: cursor.offset - 1)
        }
        isPartial = isBounded && flags & 1 != 0
        sparesErasures = isCounted && flags & 1 != 0
        shortensDigests = flags & 2 != 0
        if flags & 4 != 0 { unread = try [Range<Sequence>](&cursor, bytes) }
    }

    func append(to body: inout [UInt8]) {
        body.append(littleEndian: cut.value)
        body.append(littleEndian: timeBound.microseconds)
        body.append(littleEndian: policy)
        body.append(littleEndian: policyVersion)
        body.append(littleEndian: generation)
        body.append(digests: inputs)
        if let erasureBound { body.append(littleEndian: erasureBound.value) }
        var flags: UInt8 = (isPartial || sparesErasures ? 1 : 0) | (shortensDigests ? 2 : 0)
        if !unread.isEmpty { flags |= 4 }
        if expiry != nil || flags != 0 && erasureBound == nil || sealCount != UInt64(inputs.count) {
            body.append(littleEndian: sealCount)
        }
        expiry?.append(to: &body)
        if flags != 0 { body.append(flags) }
        if !unread.isEmpty { unread.append(to: &body) }
    }
}

/// Why a compaction was given up. Its inputs stay.
package enum CompactionAbandonment: UInt8, Sendable {
    /// No majority made the same outputs.
    case noMajority = 1
    case operatorRequest = 2
    /// A policy, hold or erasure came in between.
    case superseded = 3
    /// No member has the outputs of the compactions *after* the named one, so these are undone.
    /// From `LogRules.v4` on.
    case outputsLost = 4
}

/// Hides all revisions of one unique_id and closes the id. Its entry's index names it.
package struct Erasure: Equatable, Sendable {
    /// Names the request: repeating it changes nothing and gets the first answer.
    package let request: Identifier
    /// The administrator's token that it came with.
    package let author: TokenID
    /// Keyed hash of the unique_id, which is what stays of it.
    package let closedMark: Digest
    /// Empty in a compacted segment.
    package let uniqueID: [UInt8]
    package let reason: String
    /// Only with the mark of a `RecordErasure`: the records that go, and the notifications.
    package var records: [Sequence] = []
    package var notifications: [UInt64] = []
    /// The events of the unique_id, oldest first, once an expiry was ordered: nodes drop expired
    /// index rows at different moments. Empty: each node asks its index.
    package var events: [Sequence] = []
    /// The slug of the event's application; nil if it is not known, as always before `LogRules.v5`.
    package var owner: String?

    /// Revisions that an erasure lists, the newest ones. A full list is continued from the index.
    package static let eventLimit: Int = 100_000

    package init(
        request: Identifier, author: TokenID, closedMark: Digest, uniqueID: [UInt8], reason: String
    ) {
        self.request = request
        self.author = author
        self.closedMark = closedMark
        self.uniqueID = uniqueID
        self.reason = reason
    }

    /// The same without the unique_id.
    package var redacted: Erasure {
        var kept = Erasure(
            request: request, author: author, closedMark: closedMark, uniqueID: [],
            reason: reason)
        kept.owner = owner
        return kept
    }

    init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        request = try cursor.identifier(bytes)
        author = TokenID(try cursor.integer(bytes))
        closedMark = try Digest(&cursor, bytes)
        uniqueID = bytes.copy(try cursor.counted(bytes))
        guard uniqueID.count <= Limits.shortStringBytes else {
            throw ByteDefect(offset: cursor.offset)
        }
        reason = try cursor.text(bytes)
        guard RecordErasure.isMark(closedMark) else {
            guard cursor.remaining > 0 else { return }
            events = try RecordErasure.numbers(&cursor, bytes, limit: Self.eventLimit)
                .map { Sequence($0) }
            if events.isEmpty || cursor.remaining > 0 { owner = try cursor.text(bytes) }
            return
        }
        records = try RecordErasure.numbers(&cursor, bytes).map { Sequence($0) }
        notifications = try RecordErasure.numbers(&cursor, bytes)
    }

    func append(to body: inout [UInt8]) {
        request.append(to: &body)
        body.append(littleEndian: author.value)
        closedMark.append(to: &body)
        body.append(counted: uniqueID)
        body.append(counted: reason)
        if !events.isEmpty || owner != nil { RecordErasure.append(events.map(\.value), to: &body) }
        if let owner { body.append(counted: owner) }
        guard RecordErasure.isMark(closedMark) else { return }
        RecordErasure.append(records.map(\.value), to: &body)
        RecordErasure.append(notifications, to: &body)
    }
}

/// What an entry of a control kind says behind its records.
package enum ControlPayload: Equatable, Sendable {
    /// nil for an empty body.
    case seal(Seal?)
    case membership(Membership)
    case compact(Compaction)
    /// A majority made these outputs, one for each input, in their order. `isRecorded`, from
    /// `LogRules.v4` on: the entry's records are all the removal records that the step needs.
    /// `removed`, from `LogRules.v8` on, needs `isRecorded`.
    case compactDone(
        compaction: LogIndex, outputs: [Digest], isRecorded: Bool = false,
        removed: RemovedAmount? = nil)
    case compactAbandoned(compaction: LogIndex, CompactionAbandonment)
    /// The inputs of this compaction may be unlinked.
    case collect(compaction: LogIndex)
    case erase(Erasure)
    /// The Merkle tree over the first `size` events; what is signed.
    case checkpoint(size: UInt64, root: Digest)
    /// Somebody outside holds the root of the first `size` events, so expiry has to keep consistency
    /// from there provable. From `LogRules.v4` on; the length of the body tells it from a checkpoint.
    case anchor(holder: UInt64, size: UInt64)
    /// The id of the key with which leaders sign from here on. From `LogRules.v5` on; told apart like an anchor.
    case signingKey(id: UInt32)
    /// The apply rules from this entry on.
    case upgrade(applyRules: UInt32)

    package var kind: EntryKind {
        switch self {
        case .seal: .seal
        case .membership: .membership
        case .compact: .compact
        case .compactDone: .compactDone
        case .compactAbandoned: .compactAbandoned
        case .collect: .collect
        case .erase: .erase
        case .checkpoint, .anchor, .signingKey: .checkpoint
        case .upgrade: .upgrade
        }
    }

    /// Reads what is left of a body of `kind`, all of it. Other kinds are a defect.
    package init(
        _ kind: EntryKind, _ cursor: inout ByteCursor, _ bytes: Span<UInt8>
    ) throws(ByteDefect) {
        switch kind {
        case .seal: self = .seal(cursor.remaining == 0 ? nil : try Seal(&cursor, bytes))
        case .membership: self = .membership(try Membership(&cursor, bytes))
        case .compact: self = .compact(try Compaction(&cursor, bytes))
        case .compactDone:
            let compaction = LogIndex(try cursor.integer(bytes))
            let outputs: [Digest] = try cursor.digests(bytes)
            let isRecorded: Bool = cursor.remaining > 0
            if isRecorded, try !cursor.flag(bytes) { throw ByteDefect(offset: cursor.offset - 1) }
            let removed = cursor.remaining > 0 ? try RemovedAmount(&cursor, bytes) : nil
            self = .compactDone(
                compaction: compaction, outputs: outputs, isRecorded: isRecorded, removed: removed)
        case .compactAbandoned:
            let compaction = LogIndex(try cursor.integer(bytes))
            guard let reason = CompactionAbandonment(rawValue: try cursor.integer(bytes)) else {
                throw ByteDefect(offset: cursor.offset - 1)
            }
            self = .compactAbandoned(compaction: compaction, reason)
        case .collect: self = .collect(compaction: LogIndex(try cursor.integer(bytes)))
        case .erase: self = .erase(try Erasure(&cursor, bytes))
        case .checkpoint where cursor.remaining == 4:
            self = .signingKey(id: try cursor.integer(bytes))
        case .checkpoint where cursor.remaining == 16:
            let holder: UInt64 = try cursor.integer(bytes)
            self = .anchor(holder: holder, size: try cursor.integer(bytes))
        case .checkpoint:
            let size = try cursor.integer(bytes, as: UInt64.self)
            self = .checkpoint(size: size, root: try Digest(&cursor, bytes))
        case .upgrade: self = .upgrade(applyRules: try cursor.integer(bytes))
        case .genesis, .events, .noOperation, .directory, .pruned:
            throw ByteDefect(offset: cursor.offset)
        }
        try cursor.finish()
    }

    package func append(to body: inout [UInt8]) {
        switch self {
        case .seal(let seal): seal?.append(to: &body)
        case .membership(let membership): membership.append(to: &body)
        case .compact(let compaction): compaction.append(to: &body)
        case .compactDone(let compaction, let outputs, let isRecorded, let removed):
            body.append(littleEndian: compaction.value)
            body.append(digests: outputs)
            if isRecorded { body.append(1) }
            removed?.append(to: &body)
        case .compactAbandoned(let compaction, let reason):
            body.append(littleEndian: compaction.value)
            body.append(reason.rawValue)
        case .collect(let compaction): body.append(littleEndian: compaction.value)
        case .erase(let erasure): erasure.append(to: &body)
        case .checkpoint(let size, let root):
            body.append(littleEndian: size)
            root.append(to: &body)
        case .anchor(let holder, let size):
            body.append(littleEndian: holder)
            body.append(littleEndian: size)
        case .signingKey(let id): body.append(littleEndian: id)
        case .upgrade(let applyRules): body.append(littleEndian: applyRules)
        }
    }
}

extension ByteCursor {
    fileprivate mutating func identifier(_ bytes: Span<UInt8>) throws(ByteDefect) -> Identifier {
        Identifier(bytes, at: try take(Identifier.encodedSize).lowerBound)
    }

    fileprivate mutating func digests(_ bytes: Span<UInt8>) throws(ByteDefect) -> [Digest] {
        let count = try integer(bytes, as: UInt32.self)
        guard count > 0, Int(count) * Digest.byteCount <= remaining else {
            throw ByteDefect(offset: offset - 4)
        }
        var digests: [Digest] = []
        for _ in 0..<count { digests.append(try Digest(&self, bytes)) }
        return digests
    }

    /// One row for each member, in ascending order of ids, which is checked.
    fileprivate mutating func members<Row>(
        _ bytes: Span<UInt8>, id: (Row) -> NodeID,
        _ read: (inout ByteCursor) throws(ByteDefect) -> Row
    ) throws(ByteDefect) -> [Row] {
        let count = try integer(bytes, as: UInt32.self)
        guard (1...UInt32(Limits.members)).contains(count) else {
            throw ByteDefect(offset: offset - 4)
        }
        var rows: [Row] = []
        for _ in 0..<count {
            let place = offset
            let row = try read(&self)
            guard rows.last.map({ id($0) < id(row) }) ?? true else {
                throw ByteDefect(offset: place)
            }
            rows.append(row)
        }
        return rows
    }
}

extension [UInt8] {
    fileprivate mutating func append(digests: [Digest]) {
        append(littleEndian: UInt32(digests.count))
        for digest in digests { digest.append(to: &self) }
    }
}
