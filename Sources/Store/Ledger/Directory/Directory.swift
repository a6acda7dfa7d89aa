package import Bytes
package import Records

// Invariants:
// - committed state, the same on every replica, and on every gateway that has heard as much
// - the version rises by one with every change, those included that change nothing where they stand
// - no two users have one e-mail address when the case of ASCII letters does not count
// - a session's user and application are in the directory
// - indexes are derived from the rows, and are neither stored nor sent

/// Access metadata: applications, tokens, roles, users, sessions, and which routes are deployed.
///
/// Nodes and gateways apply changes with the same function, so its rules are part of the peer protocol.
/// Only the leader checks limits and scope. Applying an entry checks neither, so a release can change
/// them without new rules.
///
/// A revoked token keeps its row, because `written_by_name` comes from there and the oldest token is
/// the key of signed cursors. Every copy has these rows, so they have a limit of their own. Only a
/// restore without `--keep-tokens` removes them, and with them the names of earlier writers.
package struct Directory: Equatable, Sendable {
    package internal(set) var tokenTable: IndexedTable<TokenRow> = IndexedTable()
    package internal(set) var userTable: IndexedTable<UserRow> = IndexedTable()
    package internal(set) var sessionTable: IndexedTable<SessionRow> = IndexedTable()
    var sessionExpiries: GroupIndex<Timestamp, TokenID> = GroupIndex()
    /// In the order of their numbers.
    package internal(set) var applications = Directory.firstApplications
    /// Those of new applications, and of events without an application.
    package internal(set) var defaultTimes: TimeConventions = .init()
    /// The offset in `applications` of each slug.
    private var applicationOffsets: [String: Int] = [:]
    /// Applications that were ever made.
    var applicationCount = UInt32(Directory.firstApplications.count)
    /// In the order of their keys.
    package internal(set) var roles = Directory.firstApplications.flatMap {
        Directory.firstRoles(of: $0.slug)
    }
    /// Services and `resource/action` routes that are not deployed, in ascending order.
    package internal(set) var withdrawnServices: [String] = []
    package internal(set) var withdrawnRoutes: [String] = []
    package internal(set) var mail = MailBook()
    package internal(set) var monitors: MonitorBook = .init()
    package internal(set) var findings: FindingBook = .init()
    package internal(set) var refusals: RefusalBook = .init()
    package internal(set) var backups: BackupBook = .init()
    package internal(set) var copies: CopyBook = .init()
    package internal(set) var invitations: InvitationBook = .init()
    package internal(set) var targets: TargetBook = .init()
    package internal(set) var mailServer: MailServer?
    package internal(set) var provider: IdentityProvider?
    /// The version that brought the provider's settings; 0 without a provider.
    package internal(set) var providerVersion: UInt64 = 0
    package internal(set) var subscriptionTable: IndexedTable<SubscriptionRow> = IndexedTable()
    /// The ids of subscriptions with a sink, ascending. Gateways need them in every loop iteration.
    package internal(set) var sinkIDs: [SubscriptionID] = []
    /// In the order in which they came.
    package internal(set) var doubts: [ReportedWarning] = []
    /// Whether events have owners, and tokens and roles a reach: from `LogRules.v3` on.
    package internal(set) var knowsOwners = false
    /// Whether searches, reads and replays are on record.
    package internal(set) var recordsReads = false
    /// nil unless the log's time is ahead of the clocks.
    package internal(set) var clockReading: ClockReading?
    /// Oldest first; nil until a leader has recorded the list.
    package internal(set) var clockErrors: [ClockError]?
    package internal(set) var version: UInt64 = 0

    package init() { indexApplications() }

    /// In ascending order of ids, revoked ones included.
    package var tokens: RowTable<TokenRow> { tokenTable.rows }
    package var users: RowTable<UserRow> { userTable.rows }
    package var sessions: RowTable<SessionRow> { sessionTable.rows }

    package var hasDeletedApplications: Bool { applicationCount > applications.count }

    package var activeTokenCount: Int { tokenTable.count(in: .active) }
    package var revokedTokenCount: Int { tokens.count - activeTokenCount }

    /// The oldest token, revoked or not.
    package var firstToken: TokenRow? { tokenTable.index.first.flatMap { token($0.row) } }

    /// The token with `id`, revoked ones included.
    package func token(_ id: TokenID) -> TokenRow? { tokenTable[id] }
    package func user(_ id: UserID) -> UserRow? { userTable[id] }
    package func session(_ id: TokenID) -> SessionRow? { sessionTable[id] }

    package func application(_ slug: String) -> ApplicationRow? {
        applicationOffsets[slug].map { applications[$0] }
    }

    /// To be called whenever `applications` gains or loses a row.
    mutating func indexApplications() {
        applicationOffsets = [:]
        for (offset, row) in applications.enumerated().reversed() {
            applicationOffsets[row.slug] = offset
        }
    }

    /// A stored role, or the application's `AuditorRole`.
    package func role(_ assignment: RoleAssignment) -> RoleRow? {
        if let offset = offset(of: assignment) { return roles[offset] }
        guard AuditorRole.slugs.contains(assignment.role),
            application(assignment.application) != nil
        else { return nil }
        return AuditorRole.rows(of: assignment.application).first { $0.slug == assignment.role }
    }

    /// Where `roles` has this one.
    func offset(of role: RoleAssignment) -> Int? {
        let key: (String, String) = (role.application, role.role)
        let offset: Int = roles.partitionPoint { $0.key < key }
        return offset < roles.count && roles[offset].key == key ? offset : nil
    }

    /// In the order of their slugs.
    package func roles(in application: String) -> ArraySlice<RoleRow> {
        let start: Int = roles.partitionPoint { $0.application < application }
        return roles[start..<roles.partitionPoint { $0.application <= application }]
    }

    /// The user with this e-mail address, the case of ASCII letters aside.
    package func user(email: String) -> UserRow? {
        userTable.rows(in: .email(FoldedEmail(email)), limit: 1).first
    }

    package mutating func insert(_ token: TokenRow) {
        tokenTable.insert(token)
        version += 1
    }

    /// Forgets who is let in: tokens and sessions. Users and what they may do stay.
    mutating func voidCredentials() {
        tokenTable = IndexedTable()
        sessionTable = IndexedTable()
        sessionExpiries = GroupIndex()
        version += 1
    }

    /// Forgets mail that is owed.
    mutating func restartMail() {
        mail.restart()
        version += 1
    }

    // MARK: - The state table and the way to gateways

    /// Reads what `append(to:)` writes, or wrote once.
    package init(
        _ cursor: inout ByteCursor, _ bytes: Span<UInt8>, format: StateFormat = .current
    ) throws(ByteDefect) {
        version = try cursor.counter(bytes)
        tokenTable = IndexedTable(try RowTable(&cursor, bytes, TokenRow.init))
        guard format > .tokens else {
            indexApplications()
            return
        }
        applicationCount = try cursor.counter(bytes)
        applications = try RowList.read(&cursor, bytes, ApplicationRow.init) {
            $0.number < $1.number
        }
        indexApplications()
        roles = try RowList.read(&cursor, bytes, RoleRow.init) { $0.key < $1.key }
        userTable = IndexedTable(try RowTable(&cursor, bytes, UserRow.init))
        sessionTable = IndexedTable(try RowTable(&cursor, bytes, SessionRow.init))
        withdrawnServices = try cursor.texts(bytes)
        withdrawnRoutes = try cursor.texts(bytes)
        if format >= .mail { mail = try MailBook(&cursor, bytes) }
        if format >= .removals { try readAccess(&cursor, bytes) } else { rebuildSessionExpiries() }
    }

    package func append(to bytes: inout [UInt8], format: StateFormat = .current) {
        bytes.append(littleEndian: version)
        tokens.append(to: &bytes) { $0.append(to: &$1) }
        bytes.append(littleEndian: applicationCount)
        bytes.append(littleEndian: UInt32(applications.count))
        for application in applications { application.append(to: &bytes) }
        bytes.append(littleEndian: UInt32(roles.count))
        for role in roles { role.append(to: &bytes) }
        users.append(to: &bytes) { $0.append(to: &$1) }
        sessions.append(to: &bytes) { $0.append(to: &$1) }
        bytes.append(texts: withdrawnServices)
        bytes.append(texts: withdrawnRoutes)
        if format >= .mail { mail.append(to: &bytes) }
        if format >= .removals { appendAccess(to: &bytes) }
    }
}

/// Rows in an order of their own.
private enum RowList {
    static func read<Row>(
        _ cursor: inout ByteCursor, _ bytes: Span<UInt8>,
        _ read: (inout ByteCursor, Span<UInt8>) throws(ByteDefect) -> Row,
        isBefore: (Row, Row) -> Bool
    ) throws(ByteDefect) -> [Row] {
        var rows: [Row] = []
        for _ in 0..<(try cursor.integer(bytes, as: UInt32.self)) {
            let row = try read(&cursor, bytes)
            guard rows.last.map({ isBefore($0, row) }) ?? true else {
                throw ByteDefect(offset: cursor.offset)
            }
            rows.append(row)
        }
        return rows
    }
}
