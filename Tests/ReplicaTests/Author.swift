import Bytes
import Ledger
import PeerWire
import Records
import Testing

@testable import Replica

/// The author of an event in a test: a token, or a person's session.
struct Author {
    let credential: TokenID
    var application = "planox2"
    var user: UserID?

    static let administrator = Author(credential: ScriptedNode.administrator)
    static let server = Author(credential: TokenID(0x11))
    /// In the place of the server's token.
    static let newServer = Author(credential: TokenID(0x12))
    static let order = Author(credential: TokenID(0x21), application: "planoorder")
    static let ada = Author(credential: TokenID(0x1a), user: UserID(0xa))
    static let bob = Author(credential: TokenID(0x1b), user: UserID(0xb))
    /// Has the role `reviser`.
    static let eve = Author(credential: TokenID(0x1e), user: UserID(0xe))

    private static let reviser = RoleAssignment(application: "planox2", role: "reviser")

    private var tokenChange: DirectoryCommand.Change {
        .createToken(
            TokenRow(
                id: credential, kind: .application, application: application, name: "t",
                permissions: ["audit_events_fmp/create"],
                secretDigest: [UInt8](repeating: 0, count: 32), createdAt: .absent))
    }

    private func sessionChanges(_ user: UserID) -> [DirectoryCommand.Change] {
        var row = UserRow(id: user, email: "\(user)@example.com")
        row.records = .client
        if self.credential == Self.eve.credential { row.roles = [Self.reviser] }
        return [
            .directory(.createUser(row)),
            .directory(
                .createSession(
                    SessionRow(
                        id: credential, user: user, application: application,
                        secretDigest: [UInt8](repeating: 0, count: 32), remembersMe: true))),
        ]
    }

    /// The changes that make them all.
    static var creations: [DirectoryCommand.Change] {
        let role = RoleRow(
            application: reviser.application, slug: reviser.role, name: "Reviser",
            permissions: ["audit_events_fmp/revise"])
        var changes: [DirectoryCommand.Change] = [.directory(.createRole(role))]
        changes += [server, newServer, order].map(\.tokenChange)
        for author in [ada, bob, eve] {
            if let user = author.user { changes += author.sessionChanges(user) }
        }
        return changes
    }

    static func make(on node: inout ScriptedNode) throws { try node.carryOut(creations) }

    /// Lets Eve erase what her application owns.
    static func giveErasing(on node: inout ScriptedNode) throws {
        let name = RoleAssignment(application: "planox2", role: "eraser")
        var role = RoleRow(
            application: name.application, slug: name.role, name: "Eraser",
            permissions: ["audit_events_fmp/erase"])
        role.reach = .own
        var change = UserChange(id: UserID(0xe))
        change.roles = [name]
        try node.carryOut([.directory(.createRole(role)), .directory(.updateUser(change))])
    }

    static func takeRole(on node: inout ScriptedNode) throws {
        var change = UserChange(id: UserID(0xe))
        change.roles = []
        try node.carryOut([.directory(.updateUser(change))])
    }
}

extension ScriptedNode {
    mutating func carryOut(_ changes: [DirectoryCommand.Change]) throws {
        for change in changes {
            posts += 1
            command(posts, change)
            turn()
            try write()
            guard case .done? = try replies().last?.outcome else {
                Issue.record("\(change) was not carried out")
                continue
            }
        }
    }

    /// Sends a command in the author's name, without ending the turn.
    mutating func command(_ change: DirectoryCommand.Change, by author: Author) {
        var record: [UInt8] = []
        RecordEncoder.appendAdministration(
            action: "erasures/create", subject: "", details: Array("{}".utf8),
            application: author.application,
            writtenBy: Writer.text(author.credential, user: author.user), to: &record)
        posts += 1
        let command = DirectoryCommand(
            request: Identifier(high: 1, low: posts), author: author.credential, change: change)
        replica.command(
            CommandRequest(id: posts, record: record, command: command), from: Self.gateway,
            &current)
    }

    mutating func erase(_ id: String, by author: Author) throws -> CommandReply.Outcome? {
        command(.erase(uniqueID: Array(id.utf8), reason: "r"), by: author)
        turn()
        try write()
        return try replies().last?.outcome
    }

    /// The record of an event whose content stands in script_name.
    func draft(_ content: String, of id: String = "a", by author: Author) -> [UInt8] {
        var values = Array(id.utf8)
        var parameters = EventParameters()
        parameters.uniqueID = 0..<values.count
        parameters.scriptName = values.count..<(values.count + content.utf8.count)
        values += content.utf8
        parameters.startedAt = Timestamp(microseconds: 0)
        var record: [UInt8] = []
        RecordEncoder.append(
            parameters, values: values, application: Array(author.application.utf8),
            writtenBy: Array(Writer.text(author.credential, user: author.user).utf8), hash: hash,
            to: &record)
        return record
    }

    /// Posts one event, and waits for its receipt.
    mutating func post(
        _ content: String, of id: String = "a", by author: Author, expected: UInt32? = nil
    ) throws -> Receipt {
        var payload: [UInt8] = []
        posts += 1
        Submit.begin(batch: posts, in: &payload)
        Submit.appendItem(expected: expected.map { Revision($0) }, to: &payload)
        payload += draft(content, of: id, by: author)
        try replica.submit(0..<payload.count, in: payload.span, from: Self.gateway, &current)
        turn()
        try write()
        try hearMajority()
        return try #require(try answers().last?.receipts.first)
    }

    /// Node 2, if there is one, confirms what this leader has written and read.
    mutating func hearMajority() throws {
        guard replica.members.count > 1 else { return }
        acknowledge()
        turn()
        try write()
    }

    /// Fills segments, so that what was posted goes to the archive and out of memory.
    mutating func archiveAll() throws {
        let end = replica.ledger.nextSequence
        while replica.ledger.index.firstSequence < end {
            _ = try post("x", of: "filler \(posts)", by: .administrator)
        }
    }
}
