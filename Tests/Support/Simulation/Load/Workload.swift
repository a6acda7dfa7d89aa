import Bytes
import Crypto
import Records

/// What the clients do: draws operations, and remembers what each client is at.
struct Workload {
    struct Client {
        /// The operation under way, by place in the history.
        var operation: Int?
        /// What to ask again, after an answer that left it open.
        var again: History.Request?
        var attempts = 0
    }

    var clients: [Client]
    var posters: Posters
    /// Tokens of applications: those that a create was acknowledged of and no revoke was asked for.
    var tokens: [TokenID] = []
    /// Unique_ids that a hold was asked for.
    var held: [[UInt8]] = []
    /// How often each unique_id was erased: then there is another one in its place.
    private var erasures: [Int: Int] = [:]
    /// Users whom nobody asked to delete yet.
    private var users: [UserID] = []
    private var nextUser: UInt64 = 0
    var nextToken: UInt64 = 100
    var nextRequest: UInt64 = 1
    private var nextNote = 0
    var random: RandomSource
    private let options: SimulationOptions

    init(_ options: SimulationOptions, administrator: TokenID, random: RandomSource) {
        self.options = options
        posters = Posters(administrator: administrator)
        self.random = random
        clients = (0..<options.clientCount).map { _ in Client() }
    }

    mutating func pause() -> UInt64 { random.below(options.thinkTime * 2) }

    /// What a drawn unique_id begins and ends with, so that it is known wherever it stands.
    static let idPrefix = Array("event-".utf8)
    static let idEnd = UInt8(ascii: ";")

    mutating func uniqueID() -> [UInt8] { uniqueID(random.below(options.idCount)) }

    private mutating func uniqueID(_ number: Int) -> [UInt8] {
        var round = erasures[number] ?? 0
        // Now and then one that is closed.
        if round > 0, random.chance(15) { round -= 1 }
        return Self.id(number, round)
    }

    private static func id(_ number: Int, _ round: Int) -> [UInt8] {
        Array("event-\(number).\(round);".utf8)
    }

    mutating func idToErase() -> [UInt8] {
        let number = random.below(options.idCount)
        let round = erasures[number] ?? 0
        if random.chance(90) { erasures[number] = round + 1 }
        return Self.id(number, round)
    }

    /// A user is made, gets another address, or goes. Addresses look like unique_ids, and are found as
    /// these are.
    mutating func userChange() -> DirectoryChange {
        nextUser += 1
        let address = String(decoding: Self.idPrefix, as: UTF8.self) + "user\(nextUser);"
        if users.isEmpty || random.chance(40) {
            users.append(UserID(nextUser))
            return .createUser(UserRow(id: UserID(nextUser), email: address))
        }
        let place = random.below(users.count)
        guard random.chance(40) else { return .deleteUser(users.remove(at: place)) }
        var change = UserChange(id: users[place])
        change.email = address
        return .updateUser(change)
    }

    mutating func takeHeld() -> [UInt8] { held.remove(at: random.below(held.count)) }

    /// New content of a drawn unique_id, or now and then some that was posted before.
    mutating func content(hash: SHA256, in history: inout History) -> Int {
        if !history.contents.isEmpty, random.chance(12) {
            let recent = min(history.contents.count, 40)
            return history.contents.count - 1 - random.below(recent)
        }
        let number = random.below(options.idCount)
        let poster = posters.draw(for: number, &random)
        nextNote += 1
        return history.add(
            EventDraft.content(
                uniqueID: uniqueID(number), note: nextNote, padding: options.notesBytes, by: poster,
                hash: hash))
    }

    mutating func request() -> Identifier {
        nextRequest += 1
        return Identifier(high: nextRequest, low: options.seed)
    }

    mutating func newToken() -> TokenID {
        nextToken += 1
        return TokenID(nextToken)
    }
}

/// Drafts stored records, as gateways do.
enum EventDraft {
    static func content(
        uniqueID: [UInt8], note: Int, padding: Int, token: TokenID, hash: SHA256
    ) -> History.Content {
        content(
            uniqueID: uniqueID, note: note, padding: padding,
            by: Poster(credential: token, application: "simulation"), hash: hash)
    }

    static func content(
        uniqueID: [UInt8], note: Int, padding: Int, by poster: Poster, hash: SHA256
    ) -> History.Content {
        var parameters = EventParameters()
        var values: [UInt8] = []
        func take(_ bytes: [UInt8]) -> Range<Int> {
            let start = values.count
            values += bytes
            return start..<values.count
        }
        parameters.uniqueID = take(uniqueID)
        parameters.scriptName = take(Array("simulated".utf8))
        parameters.hostName = take(Array("host".utf8))
        parameters.fileName = take(Array("file".utf8))
        parameters.startTime = take(Array("2026-11-24T08:00:00Z".utf8))
        parameters.startedAt = Timestamp(microseconds: 1_795_507_200_000_000)
        let spaces = String(repeating: "x", count: padding * (note % 3) / 2)
        parameters.notes = take(Array("{\"n\":\(note),\"x\":\"\(spaces)\"}".utf8))
        parameters.canonicalNotes = parameters.notes
        var draft: [UInt8] = []
        RecordEncoder.append(
            parameters, values: values, application: Array(poster.application.utf8),
            writtenBy: Array(Writer.text(poster.credential, user: poster.user).utf8), hash: hash,
            to: &draft)
        guard let view = try? RecordView(decoding: draft.span, at: 0, end: draft.count) else {
            preconditionFailure("a draft that is no record")
        }
        return History.Content(
            uniqueID: uniqueID, draft: draft, digest: draft.span.copy(view.digest), poster: poster)
    }
}
