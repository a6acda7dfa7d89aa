package import Bytes
package import Records

// The directory section added by `LogRules.v3`: reach, cluster administrators, token creators, who
// may still register, and applications' time formats. It follows the data that earlier releases
// wrote.

extension Directory {
    /// Reads a directory as nodes tell it to gateways: with this part where events have owners.
    package init(whole bytes: Span<UInt8>) throws(ByteDefect) {
        var cursor = ByteCursor(0..<bytes.count)
        try self.init(&cursor, bytes, format: .rules)
        if cursor.remaining > 0 { try readAccess(&cursor, bytes) }
        try readSinkHistories(&cursor, bytes)
        try mail.readAlertSection(&cursor, bytes)
        try targets.readSection(&cursor, bytes)
        try mail.readNoticeSection(&cursor, bytes)
        try monitors.readSection(&cursor, bytes)
        try tokenTable.readExpiries(&cursor, bytes)
        try readLastUses(&cursor, bytes)
        try readSignInSection(&cursor, bytes)
        try readMailServerSection(&cursor, bytes)
        try findings.readSection(&cursor, bytes)
        try backups.readSection(&cursor, bytes)
        try invitations.readSection(&cursor, bytes)
        clockReading = try ClockReading(&cursor, bytes)
        try readClockErrors(&cursor, bytes)
        try readDefaultTimes(&cursor, bytes)
        try refusals.readSection(&cursor, bytes)
        try copies.readSection(&cursor, bytes)
        try cursor.finish()
    }

    /// How nodes tell it to gateways. Whoever hears a directory with owners speaks the protocol that brought
    /// them.
    package var whole: [UInt8] {
        var bytes: [UInt8] = []
        append(to: &bytes, format: knowsOwners ? .removals : .rules)
        appendSinkHistories(to: &bytes)
        mail.appendAlertSection(to: &bytes)
        targets.appendSection(to: &bytes)
        mail.appendNoticeSection(to: &bytes)
        monitors.appendSection(to: &bytes)
        tokenTable.appendExpiries(to: &bytes)
        appendLastUses(to: &bytes)
        appendSignInSection(to: &bytes)
        appendMailServerSection(to: &bytes)
        findings.appendSection(to: &bytes)
        backups.appendSection(to: &bytes)
        invitations.appendSection(to: &bytes)
        clockReading?.append(to: &bytes)
        appendClockErrors(to: &bytes)
        appendDefaultTimes(to: &bytes)
        refusals.appendSection(to: &bytes)
        copies.appendSection(to: &bytes)
        return bytes
    }

    mutating func readAccess(
        _ cursor: inout ByteCursor, _ bytes: Span<UInt8>
    ) throws(ByteDefect) {
        knowsOwners = try cursor.flag(bytes)
        try tokenTable.updateAll { row throws(ByteDefect) in try row.readAccess(&cursor, bytes) }
        for place in roles.indices { try roles[place].readAccess(&cursor, bytes) }
        try userTable.updateAll { row throws(ByteDefect) in
            row.standing = try UserRow.Standing(&cursor, bytes)
        }
        for place in applications.indices {
            applications[place].times = try TimeConventions(&cursor, bytes)
        }
        for _ in 0..<(try cursor.integer(bytes, as: UInt32.self)) {
            doubts.append(try ReportedWarning(&cursor, bytes))
        }
        recordsReads = try cursor.flag(bytes)
        subscriptionTable = IndexedTable(try RowTable(&cursor, bytes, SubscriptionRow.init))
        sinkIDs = subscriptions.filter { $0.sink != nil }.map(\.id)
        rebuildSessionExpiries()
    }

    func appendAccess(to bytes: inout [UInt8]) {
        bytes.append(knowsOwners ? 1 : 0)
        for token in tokens { token.appendAccess(to: &bytes) }
        for role in roles { role.appendAccess(to: &bytes) }
        for user in users { bytes.append(user.standing.rawValue) }
        for application in applications { application.times.append(to: &bytes) }
        bytes.append(littleEndian: UInt32(doubts.count))
        for told in doubts { told.append(to: &bytes) }
        bytes.append(recordsReads ? 1 : 0)
        subscriptions.append(to: &bytes) { $0.append(to: &$1) }
    }

    /// The directory of a log that begins with these rules.
    mutating func beginWithOwners() {
        knowsOwners = true
        roles = applications.flatMap { Self.rolesWithReach(of: $0.slug) }
    }

    /// Whether an administrator keeps the user out: one without a record, who may not register either.
    package func keepsOut(_ user: UserRow) -> Bool {
        knowsOwners && user.records.isEmpty && !user.standing.contains(.mayRegister)
    }
}
