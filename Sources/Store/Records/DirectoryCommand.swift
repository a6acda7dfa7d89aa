package import Bytes

/// A unique_id as a command names it: by itself, and by the mark that stays when it is erased.
package struct NamedID: Equatable, Sendable {
    /// `ClosedMark` of the unique_id; zero until the leader has filled it in.
    package let mark: Digest
    /// Empty where an erasure took it away.
    package let uniqueID: [UInt8]

    package init(mark: Digest = .zero, uniqueID: [UInt8]) {
        self.mark = mark
        self.uniqueID = uniqueID
    }

    init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        mark = try Digest(&cursor, bytes)
        let place = try cursor.counted(bytes)
        guard place.count <= Limits.shortStringBytes else {
            throw ByteDefect(offset: place.lowerBound)
        }
        uniqueID = bytes.copy(place)
    }

    func append(to bytes: inout [UInt8]) {
        mark.append(to: &bytes)
        bytes.append(counted: uniqueID)
    }

    var redacted: NamedID { NamedID(mark: mark, uniqueID: []) }
}

/// What an administrator wants compacted: the beginning of a run over all archived segments.
package struct CompactionOrder: Equatable, Sendable {
    /// The actions of the administrative events with which a run begins and ends.
    package static let startAction: String = "compactions/create"
    package static let endAction: String = "compactions/end"

    package let policy: CompactionPolicy
    /// Events younger than this many microseconds at the command's time stay; 0 for plain `latest`.
    package let keptMicroseconds: UInt64
    /// Whether the open segment is sealed first, so that the run reaches everything before it.
    package let sealsFirst: Bool
    /// Only with the policy `expire`.
    package let applications: [ApplicationPeriod]
    /// Whether a released hold makes a run of `newer-than` begin again, like every expiry. The leader
    /// sets it from `LogRules.v6` on. Some logs have runs without it under those rules.
    package var restartsOnRelease: Bool = false

    package init(
        policy: CompactionPolicy, keptMicroseconds: UInt64 = 0, sealsFirst: Bool,
        applications: [ApplicationPeriod] = []
    ) {
        self.applications = policy == .expire ? applications : []
        self.policy = policy
        self.keptMicroseconds = keptMicroseconds
        self.sealsFirst = sealsFirst
    }

    /// The order with a policy as people write it: `latest`, or `latest:DAYS`, `newer-than:DAYS` or
    /// `expire:DAYS` with 1 to 36500 days. nil for other texts.
    package init?(_ policy: String, sealsFirst: Bool) {
        if policy == "latest" {
            self.init(policy: .latest, sealsFirst: sealsFirst)
            return
        }
        let kinds: [CompactionPolicy] = [.latest, .newerThan, .expire]
        guard let kind = kinds.first(where: { policy.hasPrefix($0.slug + ":") }),
            let days = UInt64(policy.dropFirst(kind.slug.count + 1)), (1...36_500).contains(days)
        else { return nil }
        self.init(policy: kind, keptMicroseconds: days * 86_400_000_000, sealsFirst: sealsFirst)
    }

    /// The order of a run by hand, which may also be `drop-damaged`.
    package init?(byHand policy: String) {
        guard policy == CompactionPolicy.dropDamaged.slug else {
            self.init(policy, sealsFirst: true)
            return
        }
        self.init(policy: .dropDamaged, sealsFirst: true)
    }

    package init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        let place = cursor.offset
        guard let policy = CompactionPolicy(rawValue: try cursor.integer(bytes)) else {
            throw ByteDefect(offset: place)
        }
        self.policy = policy
        keptMicroseconds = try cursor.integer(bytes)
        guard keptMicroseconds < 1 << 62 else { throw ByteDefect(offset: place + 4) }
        let flags = try cursor.integer(bytes, as: UInt8.self)
        sealsFirst = flags & 1 != 0
        restartsOnRelease = flags & 2 != 0
        applications = policy == .expire ? try ApplicationPeriod.list(&cursor, bytes) : []
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.append(littleEndian: policy.rawValue)
        bytes.append(littleEndian: keptMicroseconds)
        bytes.append((sealsFirst ? 1 : 0) | (restartsOnRelease ? 2 : 0))
        if policy == .expire { ApplicationPeriod.append(applications, to: &bytes) }
    }
}

/// The byte in front of a change that ends lost access. No change has this kind.
package enum LostAccessMark {
    package static let byte: UInt8 = 127

    /// Skips the mark; false if there is none.
    package static func read(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) -> Bool {
        cursor.remaining > 0 && bytes[cursor.offset] == byte && (try? cursor.take(1)) != nil
    }
}

/// A change of what the cluster knows besides events, with the request that asked for it.
///
/// It stands in a `directory` entry behind the record of its administrative event.
package struct DirectoryCommand: Equatable, Sendable {
    package enum Change: Equatable, Sendable {
        case createToken(TokenRow)
        case revokeToken(TokenID)
        case compact(CompactionOrder)
        /// A legal hold: compactions keep all revisions, and the unique_id cannot be erased.
        case addHold(NamedID, reason: String)
        case removeHold(NamedID)
        /// On the way to the leader only, who proposes an ERASE entry for it.
        case erase(uniqueID: [UInt8], reason: String)
        /// The same for administrative records, from `LogRules.v4` on.
        case eraseRecords(RecordErasure)
        /// The same for many unique_ids, from `LogRules.v4` on.
        case eraseBatch(ErasureBatch)
        /// Somebody looks at events: nothing changes, and the record of it stays. From `LogRules.v3` on. The
        /// unique_id that was asked for stands in it on the way to the leader only.
        case look(at: [UInt8])
        case directory(DirectoryChange)
        /// nil clears the setting. From `LogRules.v4` on.
        case setRetention(RetentionSetting?)
        /// From `LogRules.v4` on.
        case addCaseHold(CaseHold)
        case removeCaseHold(name: [UInt8])
        /// Ends the run that is under way. From `LogRules.v8` on.
        case stopCompaction
    }

    /// Names the request: repeating it changes nothing and gets the first answer.
    package let request: Identifier
    /// The administrator's token that it came with.
    package let author: TokenID
    package let change: Change
    /// Whether the change also ends the sessions and mapped roles that it leaves without a basis. The
    /// leader sets it, from `LogRules.v6` on.
    package var endsLostAccess: Bool = false
    /// Whether it also revokes the administrators' tokens that it leaves without a basis. The leader
    /// sets it, from `LogRules.v9` on.
    package var endsTokens: Bool = false
    /// The byte in front of such a change, and of its `LostAccessMark`. No change has this kind.
    private static let tokensMark: UInt8 = 70

    package init(request: Identifier, author: TokenID, change: Change) {
        self.request = request
        self.author = author
        self.change = change
    }

    /// Whether it is a note for the record rather than somebody's act.
    package var isBookkeeping: Bool {
        switch change {
        case .directory(.useSessions), .directory(.mail(.reports)), .directory(.useSubscriptions),
            .directory(.leases), .directory(.setClock), .directory(.setClockErrors),
            .directory(.backup(.copy)):
            true
        default: false
        }
    }

    /// The mark of the unique_id that stands in the command; nil when there is none in it.
    package var namedMark: Digest? {
        switch change {
        case .addHold(let id, _) where !id.uniqueID.isEmpty: id.mark
        case .removeHold(let id) where !id.uniqueID.isEmpty: id.mark
        default: nil
        }
    }

    /// The user whose address, names, telephone, company or password stand in the command; nil when
    /// there is nothing of the kind in it.
    package var describedUser: UserID? {
        if case .directory(let change) = change { change.describedUser } else { nil }
    }

    /// The same without the unique_id, and without what describes a user.
    package var redacted: DirectoryCommand {
        let change: Change =
            switch self.change {
            case .addHold(let id, let reason): .addHold(id.redacted, reason: reason)
            case .removeHold(let id): .removeHold(id.redacted)
            case .directory(let change): .directory(change.redacted)
            default: self.change
            }
        var copy = DirectoryCommand(request: request, author: author, change: change)
        (copy.endsLostAccess, copy.endsTokens) = (endsLostAccess, endsTokens)
        return copy
    }

    package init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        request = Identifier(bytes, at: try cursor.take(Identifier.encodedSize).lowerBound)
        author = TokenID(try cursor.integer(bytes))
        endsTokens = cursor.remaining > 0 && bytes[cursor.offset] == Self.tokensMark
        if endsTokens { _ = try cursor.take(1) }
        endsLostAccess = LostAccessMark.read(&cursor, bytes)
        change = try Change(&cursor, bytes)
    }

    package func append(to bytes: inout [UInt8]) {
        request.append(to: &bytes)
        bytes.append(littleEndian: author.value)
        if endsTokens { bytes.append(Self.tokensMark) }
        if endsLostAccess { bytes.append(LostAccessMark.byte) }
        change.append(to: &bytes)
    }
}

extension DirectoryCommand.Change {
    /// Whether no command has it: it follows from entries.
    package var isDerived: Bool {
        switch self {
        case .directory(.mail(let change)): change.isDerived
        case .directory(.knowOwners), .directory(.unsetDateOrders), .directory(.invitation(.end)):
            true
        default: false
        }
    }

    package init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        let first: UInt8 = try cursor.integer(bytes)
        try self.init(kind: first & ~Self.accessMark, &cursor, bytes)
        if first & Self.accessMark != 0 { try readAccess(&cursor, bytes) }
    }

    private init(
        kind: UInt8, _ cursor: inout ByteCursor, _ bytes: Span<UInt8>
    ) throws(ByteDefect) {
        switch kind {
        case 1: self = .createToken(try TokenRow(&cursor, bytes))
        case 61:
            var row = try TokenRow(&cursor, bytes)
            row.expiresAt = try cursor.optionalTime(bytes)
            guard row.expiresAt != nil else { throw ByteDefect(offset: cursor.offset - 8) }
            self = .createToken(row)
        case 2: self = .revokeToken(TokenID(try cursor.integer(bytes)))
        case 3: self = .compact(try CompactionOrder(&cursor, bytes))
        case 4:
            let id = try NamedID(&cursor, bytes)
            self = .addHold(id, reason: try cursor.text(bytes))
        case 5: self = .removeHold(try NamedID(&cursor, bytes))
        case 6:
            let uniqueID = try NamedID(&cursor, bytes).uniqueID
            self = .erase(uniqueID: uniqueID, reason: try cursor.text(bytes))
        case 40: self = .eraseRecords(try RecordErasure(&cursor, bytes))
        case 41, 42: self = .eraseBatch(try ErasureBatch(&cursor, bytes, hasMarks: kind == 42))
        case 50:
            self = .setRetention(
                try cursor.flag(bytes) ? try RetentionSetting(&cursor, bytes) : nil)
        case 51: self = .addCaseHold(try CaseHold(&cursor, bytes))
        case 52: self = .removeCaseHold(name: try CaseHold.readName(&cursor, bytes))
        case 53: self = .stopCompaction
        case 25:
            let uniqueID = try cursor.counted(bytes)
            guard uniqueID.count <= Limits.shortStringBytes else {
                throw ByteDefect(offset: uniqueID.lowerBound)
            }
            self = .look(at: bytes.copy(uniqueID))
        default:
            let place = cursor.offset - 1
            guard let change = try DirectoryChange(kind: kind, &cursor, bytes) else {
                throw ByteDefect(offset: place)
            }
            self = .directory(change)
        }
    }

    package func append(to bytes: inout [UInt8]) {
        let start = bytes.count
        appendPlain(to: &bytes)
        guard hasAccess else { return }
        bytes[start] |= Self.accessMark
        appendAccess(to: &bytes)
    }

    private func appendPlain(to bytes: inout [UInt8]) {
        switch self {
        case .createToken(let row):
            bytes.append(row.expiresAt == nil ? 1 : 61)
            row.append(to: &bytes)
            if row.expiresAt != nil { bytes.append(optional: row.expiresAt) }
        case .revokeToken(let id):
            bytes.append(2)
            bytes.append(littleEndian: id.value)
        case .compact(let order):
            bytes.append(3)
            order.append(to: &bytes)
        case .addHold(let id, let reason):
            bytes.append(4)
            id.append(to: &bytes)
            bytes.append(counted: reason)
        case .removeHold(let id):
            bytes.append(5)
            id.append(to: &bytes)
        case .erase(let uniqueID, let reason):
            bytes.append(6)
            NamedID(uniqueID: uniqueID).append(to: &bytes)
            bytes.append(counted: reason)
        case .eraseRecords(let order):
            bytes.append(40)
            order.append(to: &bytes)
        case .eraseBatch(let batch):
            bytes.append(batch.checkedEnd == nil ? 41 : 42)
            batch.append(to: &bytes)
        case .setRetention(let setting):
            bytes += [50, setting == nil ? 0 : 1]
            setting?.append(to: &bytes)
        case .addCaseHold(let hold):
            bytes.append(51)
            hold.append(to: &bytes)
        case .removeCaseHold(let name):
            bytes.append(52)
            bytes.append(counted: name)
        case .stopCompaction: bytes.append(53)
        case .look(let uniqueID):
            bytes.append(25)
            bytes.append(counted: uniqueID)
        case .directory(let change): change.append(to: &bytes)
        }
    }
}
