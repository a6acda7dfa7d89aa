import Bytes
package import Records

// The days on which tokens and users were last used, from `LogRules.v5` on. They travel as uses of
// sessions do, with the id of the token or user in place of a session's.

extension SessionUse {
    package init(user: UserID, usedAt: Timestamp) {
        self.init(session: TokenID(user.value), usedAt: usedAt)
    }

    fileprivate var user: UserID { UserID(session.value) }
}

extension Directory {
    private static let lastUsesTag: UInt8 = StateSection.lastUses.rawValue

    /// Whether the use is of a token or user, and on a later day than the recorded one.
    package func isOnNewDay(_ use: SessionUse) -> Bool {
        let day = use.usedAt.startOfDay
        if let token = token(use.session) { return replaces(token.lastUsedOn, with: day) }
        return user(use.user).map { replaces($0.lastUsedOn, with: day) } ?? false
    }

    /// While the log's time is ahead, a recorded day can lie in the future.
    private func replaces(_ recorded: Timestamp?, with day: Timestamp) -> Bool {
        guard let recorded else { return true }
        return recorded < day || recorded > max(day, clockReading?.clock ?? recorded)
    }

    mutating func noteDay(of use: SessionUse, at time: Timestamp) {
        let day = min(use.usedAt, time).startOfDay
        if replaces(token(use.session)?.lastUsedOn, with: day) {
            tokenTable.update(use.session) { $0.lastUsedOn = day }
        }
        if replaces(user(use.user)?.lastUsedOn, with: day) {
            userTable.update(use.user) { $0.lastUsedOn = day }
        }
    }

    func appendLastUses(to bytes: inout [UInt8]) {
        let uses =
            tokens.compactMap { row in row.lastUsedOn.map { (row.id.value, $0) } }
            + users.compactMap { row in row.lastUsedOn.map { (row.id.value, $0) } }
        guard !uses.isEmpty else { return }
        bytes.append(Self.lastUsesTag)
        bytes.append(littleEndian: UInt32(uses.count))
        for (id, day) in uses {
            bytes.append(littleEndian: id)
            bytes.append(littleEndian: day.microseconds)
        }
    }

    mutating func readLastUses(
        _ cursor: inout ByteCursor, _ bytes: Span<UInt8>
    ) throws(ByteDefect) {
        guard cursor.remaining > 0, bytes[cursor.offset] == Self.lastUsesTag else { return }
        _ = try cursor.take(1)
        for _ in 0..<(try cursor.integer(bytes, as: UInt32.self)) {
            let id = TokenID(try cursor.integer(bytes))
            let day = Timestamp(microseconds: try cursor.integer(bytes))
            noteDay(of: SessionUse(session: id, usedAt: day), at: day)
        }
    }
}
