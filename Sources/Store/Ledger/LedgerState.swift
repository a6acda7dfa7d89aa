package import Bytes
package import Records
import Transparency

// The state table (docs/reference/segment-format.md): all of the ledger but the index of
// revisions, which has files of its own. The same bytes on every replica.

/// How a state is written. The last five are; older ones are read.
package enum StateFormat: UInt32, Comparable, Sendable {
    /// A directory of tokens alone.
    case tokens = 1
    /// Members are those of the genesis.
    case people = 2
    /// No mail.
    case members = 3
    /// That of logs whose rules are the first.
    case mail = 4
    /// With the rules of the log.
    case rules = 5
    /// That of logs with the third rules.
    case removals = 6
    /// That of logs with the fourth rules.
    case fourthRules = 7
    /// That of logs with the fifth rules.
    case fifthRules = 8
    /// The format of logs with rules 6.
    case sixthRules = 9
    /// The format of logs with rules 7.
    case seventhRules = 10
    /// The format of logs with rules 8.
    case eighthRules = 11
    /// The format of logs with rules 9.
    case ninthRules = 12

    package static let current = StateFormat.ninthRules

    /// The state format for these rules. Every replica writes the same bytes, whatever its release.
    package init(of rules: LogRules) {
        self =
            switch rules {
            case .v1: .mail
            case .v2: .rules
            case .v3: .removals
            case .v4: .fourthRules
            case .v5: .fifthRules
            case .v6: .sixthRules
            case .v7: .seventhRules
            case .v8: .eighthRules
            case .v9: .ninthRules
            }
    }

    package static func < (left: StateFormat, right: StateFormat) -> Bool {
        left.rawValue < right.rawValue
    }
}

extension Ledger {
    private static let inheritedKeyTag: UInt8 = StateSection.inheritedKey.rawValue

    /// How the state is written: as the log's rules say.
    package var stateFormat: StateFormat { StateFormat(of: rules.version) }

    /// Writes the state after the entry that was applied last; in an older form for tests alone.
    package func appendState(to bytes: inout [UInt8], format: StateFormat? = nil) {
        let format = format ?? stateFormat
        bytes.append(littleEndian: applied.value)
        bytes.append(littleEndian: nextSequence.value)
        bytes.append(littleEndian: lastTimestamp.microseconds)
        stateTable.append(to: &bytes)
        guard let genesis else { preconditionFailure("a state without its genesis") }
        genesis.append(to: &bytes)
        (origin ?? genesis.clusterID).append(to: &bytes)
        directory.append(to: &bytes, format: format)
        answers.append(to: &bytes)
        retention.append(to: &bytes, format: format)
        if format >= .members { membership.append(to: &bytes) }
        if format >= .mail { alerts.append(to: &bytes) }
        if format >= .rules { rules.append(to: &bytes) }
        if format >= .removals {
            (checkpoint ?? TreeRoot(size: 0, hash: .zero)).append(to: &bytes)
        }
        if format >= .fourthRules { baseline.append(to: &bytes) }
        if format >= .fourthRules { directory.appendSinkHistories(to: &bytes) }
        if format >= .fourthRules { appendAlertSection(to: &bytes) }
        if format >= .fifthRules { directory.targets.appendSection(to: &bytes) }
        if format >= .sixthRules { directory.mail.appendNoticeSection(to: &bytes) }
        if format >= .fourthRules { anchors.appendSection(to: &bytes) }
        if format >= .fifthRules, let signingKeyID {
            bytes.append(StateSection.signingKey.rawValue)
            bytes.append(littleEndian: signingKeyID)
        }
        if format >= .fourthRules { appendExpirySection(to: &bytes) }
        if format >= .fourthRules { retentionSetting?.append(to: &bytes) }
        if format >= .fourthRules { retention.appendCaseSection(to: &bytes) }
        if format >= .fourthRules { directory.monitors.appendSection(to: &bytes) }
        if format >= .fourthRules { directory.tokenTable.appendExpiries(to: &bytes) }
        if format >= .fifthRules { retention.erasures.appendOwners(to: &bytes) }
        if format >= .fifthRules { directory.appendLastUses(to: &bytes) }
        if format >= .fifthRules { directory.appendSignInSection(to: &bytes) }
        if format >= .sixthRules { directory.appendMailServerSection(to: &bytes) }
        if format >= .sixthRules { directory.findings.appendSection(to: &bytes) }
        if format >= .sixthRules { directory.backups.appendSection(to: &bytes) }
        if format >= .sixthRules { directory.invitations.appendSection(to: &bytes) }
        if format >= .sixthRules { readerRestart?.append(to: &bytes) }
        if format >= .eighthRules { retention.account?.append(to: &bytes) }
        if format >= .eighthRules { directory.clockReading?.append(to: &bytes) }
        if format >= .ninthRules { directory.appendClockErrors(to: &bytes) }
        if format >= .ninthRules { directory.appendDefaultTimes(to: &bytes) }
        if format >= .ninthRules { directory.refusals.appendSection(to: &bytes) }
        if format >= .ninthRules { directory.copies.appendSection(to: &bytes) }
        if format >= .fifthRules, let inheritedKey {
            bytes += [Self.inheritedKeyTag] + inheritedKey
        }
    }

    /// Goes on from a state that `appendState` wrote, or wrote once. `archive` has tables of all
    /// revisions up to there, or further; `seed` is that of their keys.
    package init(
        state cursor: inout ByteCursor, _ bytes: Span<UInt8>, format: StateFormat = .current,
        seed: RevisionKey.Seed, archive: (any ArchivedRevisions)?
    ) throws(ByteDefect) {
        self.init(seed: seed, archive: archive)
        applied = LogIndex(try cursor.integer(bytes))
        nextSequence = Sequence(try cursor.integer(bytes))
        index = RevisionIndex(seed: seed, archive: archive, first: nextSequence)
        lastTimestamp = Timestamp(microseconds: try cursor.integer(bytes))
        stateTable = try Digest(&cursor, bytes)
        let genesis = try Genesis(&cursor, bytes)
        begin(
            genesis,
            origin: Identifier(bytes, at: try cursor.take(Identifier.encodedSize).lowerBound))
        directory = try Directory(&cursor, bytes, format: format)
        answers = try CommandAnswers(&cursor, bytes)
        retention = try Retention(&cursor, bytes, format: format)
        if format >= .members { membership = try MemberList(&cursor, bytes) }
        if format >= .mail { alerts = try Alerts(&cursor, bytes) }
        if format >= .rules { rules = try RulesInForce(&cursor, bytes) }
        if format >= .removals {
            let root = try TreeRoot(&cursor, bytes)
            if root.size > 0 { checkpoint = root }
        }
        if format >= .fourthRules { baseline = try RemovalBaseline(&cursor, bytes) }
        if format >= .fourthRules { try directory.readSinkHistories(&cursor, bytes) }
        if format >= .fourthRules { try readAlertSection(&cursor, bytes) }
        if format >= .fifthRules { try directory.targets.readSection(&cursor, bytes) }
        if format >= .sixthRules { try directory.mail.readNoticeSection(&cursor, bytes) }
        if format >= .fourthRules { try anchors.readSection(&cursor, bytes) }
        if format >= .fifthRules, cursor.remaining > 0,
            bytes[cursor.offset] == StateSection.signingKey.rawValue
        {
            _ = try cursor.take(1)
            signingKeyID = try cursor.integer(bytes, as: UInt32.self)
        }
        if format >= .fourthRules { try readExpirySection(&cursor, bytes) }
        if format >= .fourthRules {
            retentionSetting = try RetentionSettingState.read(&cursor, bytes)
            try retention.readCaseSection(&cursor, bytes)
            try directory.monitors.readSection(&cursor, bytes)
            try directory.tokenTable.readExpiries(&cursor, bytes)
        }
        if format >= .fifthRules { try retention.erasures.readOwners(&cursor, bytes) }
        if format >= .fifthRules { try directory.readLastUses(&cursor, bytes) }
        if format >= .fifthRules { try directory.readSignInSection(&cursor, bytes) }
        if format >= .sixthRules { try directory.readMailServerSection(&cursor, bytes) }
        if format >= .sixthRules { try directory.findings.readSection(&cursor, bytes) }
        if format >= .sixthRules { try directory.backups.readSection(&cursor, bytes) }
        if format >= .sixthRules { try directory.invitations.readSection(&cursor, bytes) }
        if format >= .sixthRules { readerRestart = try ReaderRestart.read(&cursor, bytes) }
        if format >= .eighthRules { retention.account = try RunAccount.read(&cursor, bytes) }
        if format >= .eighthRules { directory.clockReading = try ClockReading(&cursor, bytes) }
        if format >= .ninthRules { try directory.readClockErrors(&cursor, bytes) }
        if format >= .ninthRules { try directory.readDefaultTimes(&cursor, bytes) }
        if format >= .ninthRules { try directory.refusals.readSection(&cursor, bytes) }
        if format >= .ninthRules { try directory.copies.readSection(&cursor, bytes) }
        if format >= .fifthRules, cursor.remaining > 0, bytes[cursor.offset] == Self.inheritedKeyTag
        {
            inheritedKey = Array(bytes.copy(try cursor.take(33)).dropFirst())
        }
    }
}
