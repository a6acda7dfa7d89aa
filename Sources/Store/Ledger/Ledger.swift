import BugZoo
package import Bytes
package import Records
package import Transparency

// Invariants:
// - everything here but the index's overlay is a function of the applied entries alone
// - applied entries follow each other without gaps
// - the overlay holds what this leader proposed and is not yet applied, in log order

/// A change of the directory, as those who follow it carry it out too.
package struct AppliedChange: Equatable, Sendable {
    /// Of the directory after it.
    package let version: UInt64
    package let time: Timestamp
    package let change: DirectoryCommand.Change
    package let endsLostAccess: Bool
    /// Whether it turns a user's `remember_me` on, as rules 7 do it.
    package let savesRememberMe: Bool

    package init(
        version: UInt64, time: Timestamp, change: DirectoryCommand.Change,
        endsLostAccess: Bool = false, savesRememberMe: Bool = false
    ) {
        self.version = version
        self.time = time
        self.change = change
        self.endsLostAccess = endsLostAccess
        self.savesRememberMe = savesRememberMe
    }
}

/// What the log means: revisions and duplicates, the directory, answers to commands.
package struct Ledger {
    /// Why an entry cannot be what the log says; the node stops.
    package enum Defect: Error, Equatable, Sendable {
        case gap(applied: LogIndex, entry: LogIndex)
        case sequence(LogIndex, expected: Sequence, found: Sequence)
        case revision(Sequence, expected: Revision, found: Revision)
        case overlay(Sequence)
        case malformed(LogIndex, offset: Int)
        case unknownKind(LogIndex, EntryKind)
        /// The index cannot be read.
        case index(IndexDamage)
        /// The leader's table at the SEAL before this one says something else than ours.
        case stateTable(LogIndex, expected: Digest, found: Digest)
        /// From this entry on the log has rules of a later release.
        case rules(LogIndex, UInt32)
    }

    /// What the leader decides about one event before it proposes it.
    package enum Verdict: Equatable, Sendable {
        case append(Revision)
        case duplicate(IndexedRevision)
        /// `expected_revision` does not hold; this is the current one.
        case conflict(current: Revision)
    }

    package internal(set) var index: RevisionIndex
    package internal(set) var directory = Directory()
    /// Of the directory, since they were taken last; no part of the state.
    private var changes: [AppliedChange] = []
    package internal(set) var answers = CommandAnswers()
    var alerts = Alerts()
    /// Only speeds up reads; no part of the state.
    private(set) var pings: LatestPings = .init()
    package private(set) var genesis: Genesis?
    /// The cluster that the first entry of the log names: another one where a backup was restored.
    package private(set) var origin: Identifier?
    /// The key of subjects, if it is that of a cluster from which this one was restored.
    var inheritedKey: [UInt8]?
    package internal(set) var retention = Retention()
    var baseline: RemovalBaseline = .unknown
    package internal(set) var readerRestart: ReaderRestart?
    /// The latest bound, the cluster's or an application's, of all expiries that were ordered.
    package internal(set) var expiryBound: Timestamp?
    /// The archive showed an expiry at the start, perhaps of an entry that is not applied again yet.
    /// No part of the state.
    package var startedAfterExpiry: Bool = false
    /// nil: the leader's flags decide.
    package internal(set) var retentionSetting: RetentionSettingState?
    /// The newest root of the tree over all events that a majority has; nil before the first.
    package internal(set) var checkpoint: TreeRoot?
    package internal(set) var anchors: TreeAnchors = .init()
    /// Of the key that the last leader with a key had.
    package internal(set) var signingKeyID: UInt32?
    /// All members; empty before the genesis.
    package internal(set) var membership = MemberList()
    package internal(set) var rules = RulesInForce()
    /// Makes the marks of unique_ids; there when the genesis is.
    private(set) var marks: ClosedMark?
    package internal(set) var applied: LogIndex = .zero
    package internal(set) var nextSequence: Sequence = .zero
    package internal(set) var lastTimestamp: Timestamp = .absent
    /// Of the state table that was written at the SEAL applied last; zeros before the first.
    package internal(set) var stateTable = Digest.zero

    /// `seed` is that of the revision index; `archive` has the rows that are not in memory.
    package init(seed: RevisionKey.Seed, archive: (any ArchivedRevisions)? = nil) {
        index = RevisionIndex(seed: seed, archive: archive)
    }

    // MARK: Deciding, as the leader

    /// The newest revision of the event that `record` (in `bytes`) is about, the overlay included; nil
    /// when there is none.
    package func newest(
        of record: RecordView, in bytes: Span<UInt8>
    ) throws(IndexDamage) -> IndexedRevision? {
        try index.newest(
            of: index.key(bytes, record.uniqueID),
            withOverlay: !PlantedBug.revisionIgnoresProposed.isPlanted)
    }

    /// The newest revision that may have this content, the overlay included. Unless its row has the
    /// whole digest, the caller has to confirm it in the record.
    package func candidate(
        for digest: Digest, upTo newest: IndexedRevision?
    ) throws(IndexDamage) -> IndexedRevision? {
        guard let newest, !newest.row.mayHave(digest) else { return newest }
        guard newest.revision > Revision(1) else { return nil }
        return try index.newest(
            of: newest.row.key, with: digest,
            withOverlay: !PlantedBug.revisionIgnoresProposed.isPlanted)
    }

    /// Judges a post. `equal` is the event's newest revision that is known to have the same content.
    package func judge(
        expected: Revision?, after newest: IndexedRevision?, equal: IndexedRevision?
    ) throws(IndexDamage) -> Verdict {
        guard let newest else {
            return (expected ?? .zero) == .zero ? .append(Revision(1)) : .conflict(current: .zero)
        }
        let current = newest.revision
        // A look-up returns the current revision, so its number is valid although late starts follow it.
        let shown = try expected == nil ? nil : index.current(upTo: newest)
        let isUpToDate = expected.map { $0 == current || $0 == shown?.revision } ?? false
        if let equal {
            let wantsToGoBack = isUpToDate && shown?.sequence != equal.sequence
            return wantsToGoBack ? .append(current.next) : .duplicate(equal)
        }
        return expected == nil || isUpToDate
            ? .append(current.next) : .conflict(current: current)
    }

    /// Takes an event that was judged `.append(revision)` into the overlay. `owner`: whose the event is,
    /// when it is not new; `isForeign`: whether somebody else revises it.
    @discardableResult
    package mutating func propose(
        _ record: RecordView, in bytes: Span<UInt8>, recordOffset: Int, entry: LogIndex,
        sequence: Sequence, revision: Revision, owner: NumberedWriter = .unread,
        isForeign: Bool = false, isLateStart: Bool = false
    ) -> IndexedRevision {
        let row = RevisionRow(
            key: index.key(bytes, record.uniqueID), sequence: sequence, revision: revision,
            digest: Digest(bytes, at: record.digest.lowerBound), isForeign: isForeign,
            isLateStart: isLateStart)
        return take(
            row, at: RecordPlace(entry: entry, offset: recordOffset), record, in: bytes,
            owner: owner)
    }

    /// Takes a revision into the index. Who writes the first one owns the event.
    private mutating func take(
        _ row: RevisionRow, at place: RecordPlace, _ record: RecordView, in bytes: Span<UInt8>,
        owner: NumberedWriter
    ) -> IndexedRevision {
        let writer = index.number(record, in: bytes)
        let revision = IndexedRevision(
            row: row, place: place, writer: writer,
            owner: row.revision == Revision(1) ? writer : owner, mayBeStop: record.stopTime != nil)
        index.append(revision)
        return revision
    }

    /// What stands for who wrote `record` in rows of the index.
    package mutating func number(
        _ record: RecordView, in bytes: Span<UInt8>
    ) -> NumberedWriter { index.number(record, in: bytes) }

    package mutating func number(_ writer: Writer) -> NumberedWriter { index.number(writer) }

    /// The slug of the writer's application, and its number in the directory, 0 when it has none; nil
    /// for nobody.
    package func application(of writer: NumberedWriter) -> (slug: String, number: UInt16)? {
        guard let bytes = index.application(of: writer) else { return nil }
        let slug = String(decoding: bytes, as: UTF8.self)
        return (slug, directory.application(slug).flatMap { UInt16(exactly: $0.number) } ?? 0)
    }

    /// Notes that a SEAL was proposed in front of the event with `sequence`.
    package mutating func proposeSeal(before sequence: Sequence) {
        index.beginPiece(at: sequence)
    }

    /// Forgets what was proposed and not applied: leadership is lost.
    package mutating func dropOverlay() {
        if PlantedBug.overlayOutlivesLeadership.isPlanted { return }
        index.dropOverlay(from: nextSequence)
    }

    /// Forgets the revisions of events before `sequence`: the archive has tables of them.
    package mutating func releaseIndex(through sequence: Sequence) {
        precondition(sequence <= nextSequence, "event \(sequence) is not applied")
        index.release(through: sequence)
    }

    // MARK: Applying, on every replica

    /// Applies the committed `entry`, which follows the one applied last.
    package mutating func apply(_ entry: Entry) throws(Defect) {
        let header = entry.header
        guard header.index == applied.next else {
            throw .gap(applied: applied, entry: header.index)
        }
        guard header.firstSequence == nextSequence else {
            throw .sequence(header.index, expected: nextSequence, found: header.firstSequence)
        }
        passAlerts(to: header.timestamp)
        pings.cover(header.firstSequence..<header.nextSequence)
        switch header.kind {
        case .genesis: try applyGenesis(entry)
        case .events: try applyEvents(entry)
        case .directory: try applyDirectory(entry)
        case .noOperation: break
        case .seal:
            try checkSeal(entry)
            index.beginPiece(at: nextSequence)
            retention.sealed(header)
        case .compact, .compactDone, .compactAbandoned, .collect: try applyCompaction(entry)
        case .erase: try applyErasure(entry)
        case .membership: try applyMembership(entry)
        case .upgrade: try applyUpgrade(entry)
        case .checkpoint: try applyCheckpoint(entry)
        // Only archived segments have it, and those are never applied.
        case .pruned: throw .unknownKind(header.index, header.kind)
        }
        advance(past: header)
    }

    /// Makes an entry the last one applied, whether or not it had an effect.
    package mutating func advance(past header: EntryHeader) {
        applied = header.index
        nextSequence = header.nextSequence
        lastTimestamp = header.timestamp.advanced(byMicroseconds: max(header.recordCount - 1, 0))
    }

    /// Whose log it is. Not by observers: those do not run while a state is read.
    mutating func begin(_ genesis: Genesis, origin: Identifier) {
        self.genesis = genesis
        self.origin = origin
        marks = ClosedMark(genesis: origin)
        membership = MemberList(founding: genesis)
        rules = RulesInForce(founding: genesis)
    }

    private mutating func applyGenesis(_ entry: Entry) throws(Defect) {
        guard let genesis = try? Genesis(entry) else {
            throw .malformed(entry.header.index, offset: EntryHeader.encodedSize)
        }
        guard LogRules(rawValue: genesis.applyRules) != nil else {
            throw .rules(entry.header.index, genesis.applyRules)
        }
        begin(genesis, origin: genesis.clusterID)
        if rules.version >= .v3 { directory.beginWithOwners() }
        if genesis.narrowsClients { directory.beginWithNarrowClients() }
        if rules.version.hasDefaultTimes { directory.begin(inZone: genesis.timeZone) }
        directory.insert(genesis.administrator)
    }

    private mutating func applyEvents(_ entry: Entry) throws(Defect) {
        let bytes = entry.bytes.span
        let header = entry.header
        var offset = header.bodyRange.lowerBound
        for ordinal in 0..<header.recordCount {
            let record = try view(entry, at: offset)
            let sequence = header.firstSequence.advanced(by: ordinal)
            let place = RecordPlace(entry: header.index, offset: offset)
            if let proposed = index.oldestOverlay {
                guard proposed.sequence == sequence, proposed.place == place,
                    proposed.revision == record.revision
                else { throw .overlay(sequence) }
            } else {
                try append(record, in: bytes, sequence, at: place)
            }
            index.commitOldest()
            pings.note(record, in: bytes, at: sequence)
            if hasAlerts {
                let time = header.timestamp.advanced(byMicroseconds: ordinal)
                judgeAlerts(record, in: entry, sequence: sequence, at: time)
            }
            offset = record.range.upperBound
        }
        guard offset == header.bodyRange.upperBound else {
            throw .malformed(header.index, offset: offset)
        }
    }

    /// Takes an event of another leader into the index, when its revision is what ours says.
    private mutating func append(
        _ record: RecordView, in bytes: Span<UInt8>, _ sequence: Sequence, at place: RecordPlace
    ) throws(Defect) {
        let key = index.key(bytes, record.uniqueID)
        let newest: IndexedRevision?
        do { newest = try index.newest(of: key, withOverlay: false) } catch { throw .index(error) }
        let expected = newest?.revision.next ?? Revision(1)
        guard record.revision == expected || mayLackRows && record.revision > .zero else {
            throw .revision(sequence, expected: expected, found: record.revision)
        }
        let row = RevisionRow(
            key: key, sequence: sequence, revision: record.revision,
            digest: Digest(bytes, at: record.digest.lowerBound),
            isForeign: record.foreignOwner != nil, isLateStart: record.isLateStart)
        _ = take(row, at: place, record, in: bytes, owner: newest?.owner ?? .unread)
    }

    private mutating func applyDirectory(_ entry: Entry) throws(Defect) {
        let header = entry.header
        // Bookkeeping has no administrative event.
        let start =
            header.recordCount == 0
            ? header.bodyRange.lowerBound
            : try view(entry, at: header.bodyRange.lowerBound).range.upperBound
        var cursor = ByteCursor(start..<header.bodyRange.upperBound)
        guard header.recordCount <= 1,
            let command = try? DirectoryCommand(&cursor, entry.bytes.span), cursor.remaining == 0,
            command.isBookkeeping == (header.recordCount == 0), !command.change.isDerived
        else { throw .malformed(header.index, offset: start) }
        try apply(command, at: header, offset: start)
    }

    /// `start` is the command's offset in its entry.
    mutating func apply(
        _ command: DirectoryCommand, at header: EntryHeader, offset start: Int
    ) throws(Defect) {
        switch command.change {
        case .compact, .addHold, .removeHold: return applyRetention(command, at: header)
        case .erase, .eraseRecords, .eraseBatch: throw .malformed(header.index, offset: start)
        case .addCaseHold, .removeCaseHold:
            guard rules.version >= .v4 else { throw .malformed(header.index, offset: start) }
            return applyRetention(command, at: header)
        case .stopCompaction:
            guard rules.version.recordsRunEnds else {
                throw .malformed(header.index, offset: start)
            }
            return applyRetention(command, at: header)
        case .setRetention(let setting):
            guard rules.version >= .v4 else { throw .malformed(header.index, offset: start) }
            return setRetention(setting, request: command.request, at: header)
        case .look(let uniqueID):
            guard uniqueID.isEmpty else { throw .malformed(header.index, offset: start) }
            if command.request.high == RunAccount.endRequest {
                retention.account?.isEndRecorded = true
            }
            // A gateway repeats refusals until it has an answer, and they must count once.
            if command.isOfRefusals {
                answers.remember(command.request, .changed, at: header.index)
            }
            return
        case .createToken, .revokeToken, .directory: break
        }
        var change = command.change
        if case .directory(.createSubscription(var row)) = change, row.position == .greatest {
            row.position = header.nextSequence
            change = .directory(.createSubscription(row))
        }
        if case .directory(let change) = change, change.needsFifthRules || change.needsSixthRules {
            guard rules.version >= (change.needsSixthRules ? .v6 : .v5) else {
                throw .malformed(header.index, offset: start)
            }
            // The ciphertext that it deletes or replaces has to leave the segments.
            if directory.losesSecret(by: change) { retention.deletedUsers(at: header.index) }
        }
        guard rules.version.admits(clockChange: change), rules.version.admits(readerChange: change),
            rules.version.admits(copyChange: change)
        else { throw .malformed(header.index, offset: start) }
        let alertRules: MailRules = directory.mail.rules
        let reading = directory.clockReading
        let applied = AppliedChange(
            version: directory.version + 1, time: header.timestamp, change: change,
            endsLostAccess: command.endsLostAccess,
            savesRememberMe: directory.userRemembered(by: change, rules: rules.version) != nil)
        guard !command.endsLostAccess || rules.version >= .v6,
            apply(applied, endingTokens: command.endsTokens)
        else {
            throw .malformed(header.index, offset: start)
        }
        if case .directory(let change) = change, let first = change.readerStart,
            rules.version.compactsAroundReaders
        {
            retention.startReader(at: first)
        }
        if case .directory(.setClock) = change { correctAlerts(after: reading) }
        if case .directory(.mail(.rules)) = command.change {
            replacedAlertRules(alertRules, at: header.timestamp)
        }
        if case .directory(.deleteUser) = command.change, rules.version >= .v3 {
            retention.deletedUsers(at: header.index)
        }
        guard let answer = CommandAnswer(to: command.change) else { return }
        answers.remember(command.request, answer, at: header.index)
    }

    /// Changes the directory, and revokes the tokens that end with that; false if it does not fit.
    private mutating func apply(_ applied: AppliedChange, endingTokens: Bool) -> Bool {
        let before: Directory? = endingTokens ? directory : nil
        guard directory.apply(applied) else { return false }
        changes.append(applied)
        guard let before else { return true }
        for id in directory.tokens(endedBy: applied.change, since: before) {
            derive(change: .revokeToken(id), at: applied.time)
        }
        return true
    }

    /// Carries out what follows from an entry stamped `time` for mail.
    mutating func derive(_ followers: [MailChange], at time: Timestamp) {
        for follower in followers { derive(.mail(follower), at: time) }
    }

    /// Carries out a change that no command has.
    mutating func derive(_ follower: DirectoryChange, at time: Timestamp) {
        derive(change: .directory(follower), at: time)
    }

    /// Carries out a change that follows from an entry. Gateways get it like that of a command.
    mutating func derive(change: DirectoryCommand.Change, at time: Timestamp) {
        guard directory.apply(change, at: time) else {
            preconditionFailure("\(change) does not follow")
        }
        changes.append(AppliedChange(version: directory.version, time: time, change: change))
    }

    /// The changes of the directory since this was asked last: what its followers need.
    package mutating func takeChanges() -> [AppliedChange] {
        defer { changes.removeAll() }
        return changes
    }

    private mutating func checkSeal(_ entry: Entry) throws(Defect) {
        let header = entry.header
        var cursor = ByteCursor(header.bodyRange)
        guard
            let payload = try? ControlPayload(.seal, &cursor, entry.bytes.span),
            case .seal(let seal) = payload
        else { throw .malformed(header.index, offset: cursor.offset) }
        guard let seal else { return }
        // Zeros say nothing: the leader had not applied the SEAL before this one.
        guard seal.stateTable == .zero || seal.stateTable == stateTable else {
            throw .stateTable(header.index, expected: stateTable, found: seal.stateTable)
        }
        membership.note(seal)
    }

    /// A leader says that a majority has this root, or sets an anchor.
    private mutating func applyCheckpoint(_ entry: Entry) throws(Defect) {
        let header = entry.header
        var cursor = ByteCursor(header.bodyRange)
        guard rules.version >= .v3 else { throw .unknownKind(header.index, header.kind) }
        let payload: ControlPayload? = try? ControlPayload(.checkpoint, &cursor, entry.bytes.span)
        if case .anchor(let holder, let size)? = payload, rules.version >= .v4 {
            return anchors.raise(holder, to: size)
        }
        if case .signingKey(let id)? = payload, rules.version >= .v5 { return signingKeyID = id }
        guard case .checkpoint(let size, let root)? = payload, size <= nextSequence.value,
            size > checkpoint?.size ?? 0
        else { throw .malformed(header.index, offset: cursor.offset) }
        checkpoint = TreeRoot(size: size, hash: root)
    }

    /// Takes note of the table that was written after the SEAL applied last.
    package mutating func wroteStateTable(_ digest: Digest) { stateTable = digest }

    func view(_ entry: Entry, at offset: Int) throws(Defect) -> RecordView {
        do {
            return try RecordView(
                decoding: entry.bytes.span, at: offset, end: entry.header.bodyRange.upperBound)
        } catch {
            throw .malformed(entry.header.index, offset: offset)
        }
    }
}
