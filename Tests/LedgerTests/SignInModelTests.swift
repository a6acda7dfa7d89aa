import Bytes
import Records
import Sampling
import Testing

@testable import Ledger

/// A model of users' rights after sign-ins and administrators' changes, to compare with a
/// directory.
private struct SignInModel {
    private struct User {
        var email: String
        /// nil: logs in by password.
        var subject: String?
        let hasRecordRoles: Bool
        var isSuspended: Bool = false
        var assigned: [RoleAssignment] = []
        var mapped: [RoleAssignment] = []
    }

    private struct Session {
        let user: UserID
        let start: Int64
        var end: Int64
    }

    private static let roles: [RoleAssignment] = [
        SignInBench.viewer, SignInBench.owner, .init(application: "planoorder", role: "client"),
    ]

    private var bench: SignInBench = .init()
    private var random: RandomSource
    private var provider: IdentityProvider?
    private var users: [UserID: User] = [:]
    /// Ended ones stay, with an end of 0.
    private var sessions: [TokenID: Session] = [:]
    private(set) var admissions: Int = 0

    init(seed: UInt64) {
        random = RandomSource(seed: seed)
        setProvider(SignInBench.provider())
    }

    private mutating func chance(_ percent: Int) -> Bool { random.below(100) < percent }

    private mutating func some<Element>(of all: [Element]) -> [Element] {
        all.filter { _ in chance(65) }
    }

    private func owner(of email: String) -> UserID? { users.first { $0.value.email == email }?.key }

    private mutating func endSessions(of user: UserID) {
        for (id, session) in sessions where session.user == user { sessions[id]?.end = 0 }
    }

    mutating func step() {
        let email = "\(random.below(8) as Int)@example.com"
        switch random.below(20) as Int {
        case 0..<9: signIn("subject \(random.below(5) as Int)", email)
        case 9: bench.hour += random.below(14)
        case 10:
            var new = SignInBench.provider()
            new.mapping = some(of: new.mapping + [RoleMapping(value: "staff", role: Self.roles[2])])
            new.sessionHours = [1, 12, 168][random.below(3)]
            new.allowsPasswords = chance(70)
            setProvider(chance(15) ? nil : new)
        default:
            if let id = owner(of: email) { return change(id) }
            users[bench.addUser(email)] = User(email: email, hasRecordRoles: true)
        }
    }

    private mutating func setProvider(_ new: IdentityProvider?) {
        bench.run(.setProvider(new))
        provider = new
        for (id, user) in users {
            users[id]?.mapped = user.mapped.filter { new?.mapping.map(\.role).contains($0) == true }
            if user.subject == nil ? new?.allowsPasswords == false : new == nil {
                endSessions(of: id)
            }
        }
        for (id, session) in sessions where users[session.user]?.subject != nil {
            sessions[id]?.end = min(session.end, session.start + Int64(new?.sessionHours ?? 0))
        }
    }

    private mutating func change(_ id: UserID) {
        switch random.below(8) as Int {
        case 0, 1:
            let isSuspended = chance(40)
            bench.update(id) { $0.records = isSuspended ? [] : .employee }
            users[id]?.isSuspended = isSuspended
        case 2:
            let roles = some(of: Self.roles)
            bench.update(id) { $0.roles = roles }
            users[id]?.assigned = roles
        case 3:
            bench.update(id) { $0.password = SignInBench.password(2) }
            users[id]?.subject = nil
            users[id]?.mapped = []
            endSessions(of: id)
        case 4:
            bench.run(.deleteUser(id))
            users[id] = nil
            endSessions(of: id)
        default:
            let session = bench.logIn(id)
            let mayLogIn = users[id]?.subject == nil && provider?.allowsPasswords != false
            #expect((session != nil) == mayLogIn)
            if let session {
                sessions[session] = Session(user: id, start: bench.hour, end: bench.hour + 72)
            }
        }
    }

    private mutating func signIn(_ subject: String, _ email: String) {
        let groups = some(of: ["staff", "it", "other"])
        let knowsPassword = chance(50)
        let result = try? bench.signIn(subject, email, groups, knowsPassword: knowsPassword)
        let roles = provider?.mapping.filter { groups.contains($0.value) }.map(\.role) ?? []
        let linked = users.first { $0.value.subject == subject }?.key
        let holder = owner(of: email).flatMap { users[$0] }
        let mayLink = holder.map { knowsPassword && $0.subject == nil && !$0.isSuspended } ?? true
        #expect(
            (result != nil) == (provider != nil && (linked != nil || !roles.isEmpty && mayLink)))
        guard let result, let provider else { return }
        let id = linked ?? owner(of: email) ?? result.session.user
        var user = users[id] ?? User(email: email, hasRecordRoles: false)
        if linked == nil || roles.isEmpty { endSessions(of: id) }
        if holder == nil { user.email = email }
        (user.subject, user.mapped) = (subject, roles)
        users[id] = user
        let isAdmitted = !roles.isEmpty && !user.isSuspended
        let end = isAdmitted ? bench.hour + Int64(min(provider.sessionHours, 72)) : 0
        sessions[result.session.id] = Session(user: id, start: bench.hour, end: end)
        if isAdmitted { admissions += 1 }
    }

    /// Compares the directory as a gateway would read it.
    func check() throws {
        let whole = bench.directory.whole
        let directory = try Directory(whole: whole.span)
        try #require(directory.whole == whole)
        try #require(
            Dictionary(uniqueKeysWithValues: directory.users.map { ($0.id, $0.email) })
                == users.mapValues(\.email))
        for (id, session) in sessions {
            let isUsable = directory.standing(of: id, at: bench.now) == .usable
            try #require(isUsable == (bench.hour < session.end))
            guard isUsable, let user = users[session.user] else { continue }
            for slug in Self.roles.map(\.application) {
                let byRecord = RoleAssignment(application: slug, role: "employee")
                let held = user.assigned + user.mapped + (user.hasRecordRoles ? [byRecord] : [])
                let expected = held.filter { !user.isSuspended && $0.application == slug }
                    .flatMap { directory.role($0)?.permissions ?? [] }
                let authority = try #require(directory.authority(of: id, application: slug))
                try #require(Set(authority.permissions) == Set(expected))
                try #require(!authority.isOfCluster)
            }
        }
    }
}

@Suite struct SignInModelTests {
    @Test(arguments: 0..<UInt64(sampleSize(20)))
    func `sessions have exactly the model's permissions, and end when it says`(seed: UInt64) throws
    {
        var model = SignInModel(seed: seed)
        for _ in 0..<250 {
            model.step()
            try model.check()
        }
        #expect(model.admissions > 0)
    }
}
