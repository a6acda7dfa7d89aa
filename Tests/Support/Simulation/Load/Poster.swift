import Bytes
import Records

/// The author of an event: a token, or the session of a person, as it acts for an application.
struct Poster: Equatable, Sendable {
    let credential: TokenID
    var application = "planox2"
    var user: UserID?
    /// Whether it has the permission to revise what others recorded.
    var mayReviseOthers = false

    /// Whether events of `owner` are its own too: those of its application, where no person posts.
    func isOnSide(of owner: Poster) -> Bool {
        application == owner.application && (user == nil || user == owner.user)
    }

    func mayRevise(eventOf owner: Poster) -> Bool { mayReviseOthers || isOnSide(of: owner) }
}

/// Those who post, and the commands by which they come to be.
struct Posters {
    private static let applications = ["planox2", "planoorder"]
    private static let revise = "audit_events_fmp/revise"
    private static let people = [UserID(0xada), UserID(0xb0b)]

    /// Pending directory changes. Any idle client sends the next one.
    private var errands: [DirectoryCommand.Change]
    private(set) var all: [Poster]

    init(administrator: TokenID) {
        errands = Self.people.map { id in
            var row = UserRow(id: id, email: "\(id)@example.com")
            row.records = .client
            row.remembersMe = true
            return .directory(.createUser(row))
        }
        all = Self.applications.map {
            Poster(credential: administrator, application: $0, mayReviseOthers: true)
        }
    }

    mutating func takeErrand() -> DirectoryCommand.Change? {
        errands.isEmpty ? nil : errands.removeFirst()
    }

    static func token(_ id: TokenID, at time: Timestamp, _ random: inout RandomSource) -> TokenRow {
        let permissions = ["audit_events_fmp/create"] + (random.chance(25) ? [revise] : [])
        return TokenRow(
            id: id, kind: .application, application: random.pick(applications), name: "token",
            permissions: permissions, secretDigest: [UInt8](repeating: 1, count: 32),
            createdAt: time)
    }

    /// A command was carried out: whom it made may post.
    mutating func learn(_ change: DirectoryCommand.Change) {
        switch change {
        case .createToken(let row):
            all.append(
                Poster(
                    credential: row.id, application: row.application,
                    mayReviseOthers: row.permissions.contains(Self.revise)))
        case .directory(.createUser(let row)) where Self.people.contains(row.id):
            errands.append(
                .directory(
                    .createSession(
                        SessionRow(
                            id: TokenID(row.id.value), user: row.id,
                            application: Self.applications[0],
                            secretDigest: [UInt8](repeating: 2, count: 32), remembersMe: true))))
        case .directory(.createSession(let row, _)):
            all.append(Poster(credential: row.id, application: row.application, user: row.user))
        default: break
        }
    }

    mutating func forget(_ token: TokenID) { all.removeAll { $0.credential == token } }

    /// Picks the poster for the unique_id of this number: mostly one side, so that others are
    /// refused.
    func draw(for number: Int, _ random: inout RandomSource) -> Poster {
        guard random.chance(80) else { return random.pick(all) }
        let side = number % (Self.applications.count + Self.people.count)
        let own = all.filter { poster in
            side < Self.applications.count
                ? poster.user == nil && poster.application == Self.applications[side]
                : poster.user == Self.people[side - Self.applications.count]
        }
        return random.pick(own.isEmpty ? all : own)
    }
}
