package import Bytes

/// What is to change of a user; nil members stay.
package struct UserChange: Equatable, Sendable {
    package let id: UserID
    package var email: String?
    package var firstName: String?
    package var lastName: String?
    package var phone: String?
    package var companyName: String?
    package var password: PasswordHash?
    package var records: PersonRecords?
    package var roles: [RoleAssignment]?
    package var remembersMe: Bool?
    package var administersCluster: Bool?
    /// From `LogRules.v5` on.
    package var hasAssignedRolesOnly: Bool?
    /// The new account of a linked user. From `LogRules.v6` on.
    package var identity: ProviderIdentity?

    package init(id: UserID) { self.id = id }

    init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        id = UserID(try cursor.integer(bytes))
        email = try cursor.optionalText(bytes)
        firstName = try cursor.optionalText(bytes)
        lastName = try cursor.optionalText(bytes)
        phone = try cursor.optionalText(bytes)
        companyName = try cursor.optionalText(bytes)
        password = try cursor.flag(bytes) ? try PasswordHash(&cursor, bytes) : nil
        records = try cursor.flag(bytes) ? try cursor.records(bytes) : nil
        roles = try cursor.flag(bytes) ? try cursor.roles(bytes) : nil
        remembersMe = try cursor.flag(bytes) ? try cursor.flag(bytes) : nil
    }

    func append(to bytes: inout [UInt8]) {
        bytes.append(littleEndian: id.value)
        for text in [email, firstName, lastName, phone, companyName] {
            bytes.append(optional: text)
        }
        bytes.append(password == nil ? 0 : 1)
        password?.append(to: &bytes)
        bytes.append(records == nil ? 0 : 1)
        if let records { bytes.append(records.rawValue) }
        bytes.append(roles == nil ? 0 : 1)
        if let roles { bytes.append(roles: roles) }
        bytes.append(remembersMe == nil ? 0 : 1)
        if let remembersMe { bytes.append(remembersMe ? 1 : 0) }
    }
}

/// That a session was used, for the record. From `LogRules.v5` on, the id may be a token's or a user's.
package struct SessionUse: Equatable, Sendable {
    package let session: TokenID
    package let usedAt: Timestamp

    package init(session: TokenID, usedAt: Timestamp) {
        self.session = session
        self.usedAt = usedAt
    }
}

/// A change of what the directory knows of applications, roles, users, sessions, services and routes.
package enum DirectoryChange: Equatable, Sendable {
    case createUser(UserRow)
    case updateUser(UserChange)
    case deleteUser(UserID)
    /// A user without records becomes a client, by a session of its own.
    case registerClient(UserChange)
    /// `rehashed`, from `LogRules.v4` on: the user's password at a higher cost, with the same salt.
    case createSession(SessionRow, rehashed: PasswordHash? = nil)
    case deleteSession(TokenID)
    /// Bookkeeping, without an administrative event.
    case useSessions([SessionUse])
    /// Without roles: with the first ones, and the first conventions. Both are of `LogRules.v3`.
    case createApplication(
        slug: String, name: String, roles: [RoleRow]? = nil, times: TimeConventions = .init())
    case renameApplication(slug: String, name: String)
    /// From `LogRules.v3` on.
    case updateApplication(ApplicationChange)
    case deleteApplication(slug: String)
    case createRole(RoleRow)
    /// nil members stay.
    case updateRole(
        RoleAssignment, name: String?, permissions: [String]?, reach: Reach? = nil)
    case deleteRole(RoleAssignment)
    case deployService(String, Bool)
    /// `resource/action`.
    case deployRoute(String, Bool)
    case mail(MailChange)
    /// Events have owners from now on, and readers a reach. It follows from the log's rules.
    case knowOwners
    /// Follows from the upgrade to `LogRules.v9`: month first no longer counts as chosen.
    case unsetDateOrders
    /// Whether searches, reads and replays are on record. From `LogRules.v3` on, as what follows.
    case recordReads(Bool)
    case createSubscription(SubscriptionRow)
    case deleteSubscription(SubscriptionID)
    /// Moves a subscription, and ends its lease. From `LogRules.v8` on. `beginsCopy`: its reader has
    /// acknowledged a restart row, which does not come again; from `LogRules.v9` on.
    case resetSubscription(SubscriptionID, to: Sequence, beginsCopy: Bool = false)
    /// Bookkeeping, without an administrative event.
    case useSubscriptions([SubscriptionUse])
    /// Bookkeeping. From `LogRules.v4` on, it replaces uses of subscriptions and claims of mail.
    case leases([LeaseChange])
    /// Whether nothing is delivered to the sink of this subscription.
    case pauseSink(SubscriptionID, Bool)
    /// From `LogRules.v4` on.
    case changeSink(SubscriptionID, SinkChange)
    /// From `LogRules.v4` on.
    case monitor(MonitorChange)
    /// From `LogRules.v5` on.
    case target(TargetChange)
    /// nil removes it. `replacing`: the `providerVersion` of the settings from which these were made.
    /// From `LogRules.v5` on, as what follows.
    case setProvider(IdentityProvider?, replacing: UInt64? = nil)
    case signIn(SignIn)
    /// nil removes it. From `LogRules.v6` on.
    case setMailServer(MailServer?)
    /// The recipients of Daybook's own problems; nil for the default. From `LogRules.v6` on.
    case notify([String]?)
    case backup(BackupChange)
    case invitation(InvitationChange)
    /// Bookkeeping: the leader's clock while the log's time is ahead of it, and nil once it has caught
    /// up. From `LogRules.v8` on, and `movesSessions` from `LogRules.v9` on.
    case setClock(Timestamp?, movesSessions: Bool = false)
    /// Bookkeeping: replaces the list. From `LogRules.v9` on.
    case setClockErrors([ClockError])

    package var needsSixthRules: Bool {
        switch self {
        case .notify, .setMailServer, .backup, .invitation: true
        case .setProvider(let provider?, _):
            provider.acceptsUnverifiedAddresses || provider.carriesLinksSince != nil
        case .signIn(let signIn): signIn.values != nil
        case .updateUser(let change): change.identity != nil
        case .createSubscription(let row):
            row.wantsRemovals || row.pagesHaveRemovals || row.copyBeganAt != nil
        case .changeSink(_, .update(let update)): update.enabled.contains(.removals)
        default: false
        }
    }

    /// Whether it is about targets or sign-in, which earlier rules do not know.
    package var needsFifthRules: Bool {
        switch self {
        case .target, .setProvider, .signIn: true
        case .updateUser(let change): change.hasAssignedRolesOnly != nil
        default: false
        }
    }

    /// Reads the change of this kind; nil when no change has it. Kinds are below 127, the `LostAccessMark`.
    init?(
        kind: UInt8, _ cursor: inout ByteCursor, _ bytes: Span<UInt8>
    ) throws(ByteDefect) {
        switch kind {
        case 7: self = .createUser(try UserRow(&cursor, bytes))
        case 8: self = .updateUser(try UserChange(&cursor, bytes))
        case 9: self = .deleteUser(UserID(try cursor.integer(bytes)))
        case 10: self = .registerClient(try UserChange(&cursor, bytes))
        case 11: self = .createSession(try SessionRow(&cursor, bytes))
        case 12: self = .deleteSession(TokenID(try cursor.integer(bytes)))
        case 13: self = .useSessions(try SessionUses.read(&cursor, bytes))
        case 14:
            let slug = try cursor.text(bytes)
            self = .createApplication(slug: slug, name: try cursor.text(bytes))
        case 15:
            let slug = try cursor.text(bytes)
            self = .renameApplication(slug: slug, name: try cursor.text(bytes))
        case 16: self = .deleteApplication(slug: try cursor.text(bytes))
        case 17: self = .createRole(try RoleRow(&cursor, bytes))
        case 18:
            let role = try RoleAssignment(&cursor, bytes)
            let name = try cursor.optionalText(bytes)
            let permissions = try cursor.flag(bytes) ? try cursor.texts(bytes) : nil
            self = .updateRole(role, name: name, permissions: permissions)
        case 19: self = .deleteRole(try RoleAssignment(&cursor, bytes))
        case 20:
            let service = try cursor.text(bytes)
            self = .deployService(service, try cursor.flag(bytes))
        case 21:
            let route = try cursor.text(bytes)
            self = .deployRoute(route, try cursor.flag(bytes))
        case 22: self = .mail(try MailChange(&cursor, bytes))
        case 23: self = .knowOwners
        case 24: self = .updateApplication(try ApplicationChange(&cursor, bytes))
        // 25 is `DirectoryCommand.Change.look`.
        case 26: self = .createSubscription(try SubscriptionRow(&cursor, bytes))
        case 27: self = .deleteSubscription(SubscriptionID(try cursor.integer(bytes)))
        case 28: self = .useSubscriptions(try SubscriptionUses.read(&cursor, bytes))
        case 29: self = .recordReads(try cursor.flag(bytes))
        case 30:
            let id = SubscriptionID(try cursor.integer(bytes))
            self = .pauseSink(id, try cursor.flag(bytes))
        case 31:
            let row = try SessionRow(&cursor, bytes)
            self = .createSession(row, rehashed: try PasswordHash(&cursor, bytes))
        case 32: self = .leases(try LeaseChange.list(&cursor, bytes))
        case 33, 82:
            let id = SubscriptionID(try cursor.integer(bytes))
            self = .resetSubscription(id, to: try cursor.sequence(bytes), beginsCopy: kind == 82)
        case 34: self = .setClock(try cursor.optionalTime(bytes))
        case 43: self = .unsetDateOrders
        case 45:
            let id = SubscriptionID(try cursor.integer(bytes))
            self = .changeSink(id, try SinkChange(&cursor, bytes))
        case 60: self = .monitor(try MonitorChange(&cursor, bytes))
        case 80: self = .setClock(try cursor.optionalTime(bytes), movesSessions: true)
        case 81: self = .setClockErrors(try ClockError.list(&cursor, bytes))
        case 90: self = .target(try TargetChange(&cursor, bytes))
        case 120, 121:
            let provider = kind == 120 ? try IdentityProvider(&cursor, bytes) : nil
            let version: UInt64? = try cursor.flag(bytes) ? cursor.integer(bytes) : nil
            self = .setProvider(provider, replacing: version)
        case 122: self = .signIn(try SignIn(&cursor, bytes))
        case 123: self = .setMailServer(try cursor.flag(bytes) ? MailServer(&cursor, bytes) : nil)
        case 124: self = .notify(try cursor.flag(bytes) ? cursor.recipients(bytes) : nil)
        case 125: self = .backup(try BackupChange(&cursor, bytes))
        case 126: self = .invitation(try InvitationChange(&cursor, bytes))
        default: return nil
        }
    }

    func append(to bytes: inout [UInt8]) {
        switch self {
        case .createUser(let row): row.append(to: &bytes, kind: 7)
        case .updateUser(let change): change.append(to: &bytes, kind: 8)
        case .deleteUser(let id):
            bytes.append(9)
            bytes.append(littleEndian: id.value)
        case .registerClient(let change): change.append(to: &bytes, kind: 10)
        case .createSession(let row, let rehashed):
            bytes.append(rehashed == nil ? 11 : 31)
            row.append(to: &bytes)
            rehashed?.append(to: &bytes)
        case .deleteSession(let id):
            bytes.append(12)
            bytes.append(littleEndian: id.value)
        case .useSessions(let uses):
            bytes.append(13)
            SessionUses.append(uses, to: &bytes)
        case .setProvider(let provider, let version):
            bytes.append(provider == nil ? 121 : 120)
            provider?.append(to: &bytes)
            bytes.append(version == nil ? 0 : 1)
            if let version { bytes.append(littleEndian: version) }
        case .signIn(let signIn):
            bytes.append(122)
            signIn.append(to: &bytes)
        case .setMailServer(let server):
            bytes += [123, server == nil ? 0 : 1]
            server?.append(to: &bytes)
        case .notify(let recipients):
            bytes += [124, recipients == nil ? 0 : 1]
            if let recipients { bytes.append(texts: recipients) }
        case .backup(let change):
            bytes.append(125)
            change.append(to: &bytes)
        case .invitation(let change):
            bytes.append(126)
            change.append(to: &bytes)
        case .setClock(let time, let movesSessions):
            bytes.append(movesSessions ? 80 : 34)
            bytes.append(optional: time)
        case .setClockErrors(let errors):
            bytes.append(81)
            ClockError.append(errors, to: &bytes)
        default: appendRest(to: &bytes)
        }
    }

    private func appendRest(to bytes: inout [UInt8]) {
        switch self {
        case .createApplication(let slug, let name, _, _): bytes.append(14, texts: slug, name)
        case .renameApplication(let slug, let name): bytes.append(15, texts: slug, name)
        case .deleteApplication(let slug): bytes.append(16, texts: slug)
        case .createRole(let row):
            bytes.append(17)
            row.append(to: &bytes)
        case .updateRole(let role, let name, let permissions, _):
            bytes.append(18, texts: role.application, role.role)
            bytes.append(optional: name)
            bytes.append(permissions == nil ? 0 : 1)
            if let permissions { bytes.append(texts: permissions) }
        case .deleteRole(let role): bytes.append(19, texts: role.application, role.role)
        case .deployService(let service, let isDeployed):
            bytes.append(20, texts: service)
            bytes.append(isDeployed ? 1 : 0)
        case .deployRoute(let route, let isDeployed):
            bytes.append(21, texts: route)
            bytes.append(isDeployed ? 1 : 0)
        case .mail(let change):
            bytes.append(22)
            change.append(to: &bytes)
        case .knowOwners: bytes.append(23)
        case .unsetDateOrders: bytes.append(43)
        case .updateApplication(let change):
            bytes.append(24)
            change.append(to: &bytes)
        case .createSubscription(let row):
            bytes.append(26)
            row.append(to: &bytes)
        case .deleteSubscription(let id):
            bytes.append(27)
            bytes.append(littleEndian: id.value)
        case .resetSubscription(let id, let position, let beginsCopy):
            bytes.append(beginsCopy ? 82 : 33)
            bytes.append(littleEndian: id.value)
            bytes.append(littleEndian: position.value)
        case .useSubscriptions(let uses):
            bytes.append(28)
            SubscriptionUses.append(uses, to: &bytes)
        case .leases(let changes):
            bytes.append(32)
            LeaseChange.append(changes, to: &bytes)
        case .recordReads(let isOn): bytes.append(contentsOf: [29, isOn ? 1 : 0])
        case .pauseSink(let id, let isPaused):
            bytes.append(30)
            bytes.append(littleEndian: id.value)
            bytes.append(isPaused ? 1 : 0)
        case .changeSink(let id, let change):
            bytes.append(45)
            bytes.append(littleEndian: id.value)
            change.append(to: &bytes)
        case .monitor(let change):
            bytes.append(60)
            change.append(to: &bytes)
        case .target(let change):
            bytes.append(90)
            change.append(to: &bytes)
        default: preconditionFailure("\(self) is written elsewhere")
        }
    }
}

/// Uses of sessions behind their number as 32 bits.
package enum SessionUses {
    /// Uses in one report or entry. More wait for the next.
    package static let limit = 1_024

    package static func read(
        _ cursor: inout ByteCursor, _ bytes: Span<UInt8>
    ) throws(ByteDefect) -> [SessionUse] {
        let count = try cursor.integer(bytes, as: UInt32.self)
        guard count <= limit else { throw ByteDefect(offset: cursor.offset - 4) }
        var uses: [SessionUse] = []
        for _ in 0..<count {
            let session = TokenID(try cursor.integer(bytes))
            uses.append(
                SessionUse(
                    session: session,
                    usedAt: Timestamp(microseconds: try cursor.integer(bytes))))
        }
        return uses
    }

    package static func append(_ uses: [SessionUse], to bytes: inout [UInt8]) {
        precondition(uses.count <= limit, "\(uses.count) uses at once")
        bytes.append(littleEndian: UInt32(uses.count))
        for use in uses {
            bytes.append(littleEndian: use.session.value)
            bytes.append(littleEndian: use.usedAt.microseconds)
        }
    }
}

extension RoleAssignment {
    fileprivate init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        self.init(application: try cursor.text(bytes), role: try cursor.text(bytes))
    }
}

extension UserRow {
    fileprivate func append(to bytes: inout [UInt8], kind: UInt8) {
        bytes.append(kind)
        append(to: &bytes)
    }
}

extension UserChange {
    fileprivate func append(to bytes: inout [UInt8], kind: UInt8) {
        bytes.append(kind)
        append(to: &bytes)
    }
}

extension ByteCursor {
    fileprivate mutating func optionalText(_ bytes: Span<UInt8>) throws(ByteDefect) -> String? {
        try flag(bytes) ? try text(bytes) : nil
    }
}

extension [UInt8] {
    fileprivate mutating func append(optional text: String?) {
        append(text == nil ? 0 : 1)
        if let text { append(counted: text) }
    }

    fileprivate mutating func append(_ kind: UInt8, texts: String...) {
        append(kind)
        for text in texts { append(counted: text) }
    }
}
