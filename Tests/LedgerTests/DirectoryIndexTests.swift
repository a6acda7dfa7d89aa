import Bytes
import Records
import Testing

@testable import Ledger

/// The directory's derived indexes against walks over its rows.
@Suite struct DirectoryIndexTests {
    private static let applications: [String] = ["planox2", "extra"]

    private func randomChange(_ random: inout RandomSource, at time: Timestamp) -> DirectoryChange {
        let user: UInt64 = random.below(8)
        let session = TokenID(100 + random.below(60))
        var update = UserChange(id: UserID(user))
        switch random.below(40) as Int {
        case 0..<6: return .createUser(DirectoryTests.user(user, "User\(user)@example.com"))
        case 6: return .deleteUser(UserID(user))
        case 7..<10: update.remembersMe = random.below(2) as Int == 0
        case 10..<12: update.email = "Other\(user)@example.com"
        case 12..<14: update.records = PersonRecords(rawValue: random.below(8))
        case 14: return .deleteSession(session)
        case 15:
            return .createApplication(
                slug: "extra", name: "", roles: nil, times: TimeConventions())
        case 16: return .deleteApplication(slug: "extra")
        case 17..<24: return .useSessions([SessionUse(session: session, usedAt: time)])
        default:
            return .createSession(
                SessionRow(
                    id: session, user: UserID(user),
                    application: Self.applications[random.below(2)],
                    secretDigest: DirectoryTests.digest,
                    remembersMe: [nil, true, false][random.below(3)]))
        }
        return .updateUser(update)
    }

    @Test(arguments: [1, 2, 3] as [UInt64])
    func `indexes follow every change, and a directory that is read has the same`(
        seed: UInt64
    ) throws {
        var random = RandomSource(seed: seed)
        var directory = Directory()
        for step in Int64(0)..<400 {
            let time: Timestamp = DirectoryTests.time(step * 6)
            let change: DirectoryChange =
                step == 200 ? .knowOwners : randomChange(&random, at: time)
            let before: Directory = directory
            guard directory.apply(.directory(change), at: time) else { continue }
            let expiries: [Timestamp?] = directory.sessions.map { directory.expiry(of: $0) }
            let unexpired: Int = expiries.count { $0.map { $0 > time } ?? true }
            #expect(directory.sessionCount(at: time) == unexpired)
            if case .createSession(let row, _) = change {
                let past: Timestamp = time.advanced(byMicroseconds: -SessionRules.remembrance)
                let kept: [SessionRow] = before.sessions.filter {
                    before.expiry(of: $0).map { $0 > past } ?? true
                }
                #expect(directory.sessions.filter { $0.id != row.id } == kept)
            }
            for user in directory.users {
                #expect(directory.user(email: user.email.uppercased()) == user)
            }
            let whole: [UInt8] = directory.whole
            if step % 10 == 0 { #expect(try Directory(whole: whole.span) == directory) }
        }
    }

    @Test func `addresses that differ only in how an accent is encoded are two users`() {
        let directory: Directory = DirectoryTests.founded([
            .createUser(DirectoryTests.user(11, "m\u{FC}ller@example.com")),
            .createUser(DirectoryTests.user(12, "mu\u{308}ller@example.com")),
        ])
        #expect(directory.user(email: "M\u{FC}ller@example.com")?.id == UserID(11))
        #expect(directory.user(email: "Mu\u{308}ller@example.com")?.id == UserID(12))
    }

    @Test func `a request keeps its newest reply until the oldest tenth is forgotten`() {
        var answers = CommandAnswers()
        for number in 0...UInt64(CommandAnswers.keptEntries) {
            answers.remember(Identifier(high: 0, low: number), .changed, at: LogIndex(number))
        }
        answers.remember(Identifier(high: 0, low: 5_000), .held, at: LogIndex(20_000))
        #expect(answers.answer(to: Identifier(high: 0, low: 999)) == nil)
        #expect(answers.answer(to: Identifier(high: 0, low: 1_000))?.index == LogIndex(1_000))
        #expect(answers.answer(to: Identifier(high: 0, low: 5_000))?.answer == .held)
    }
}
