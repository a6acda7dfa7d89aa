import Bytes
package import Records

// A new cluster on the events of an old one.

extension Ledger {
    /// Turns the state of a cluster that was backed up into that of the one that `genesis` founds on
    /// its log, which ends with `seal`, the last of `segmentCount` segments, maybe before the state's
    /// own end.
    ///
    /// Holds and erasures stay as they are newest; compactions that were under way and mail that is owed
    /// are forgotten, and tokens and sessions too unless `keepsTokens`. No sink or subscription stays
    /// beyond `restoreEvent`, by default the last event. If the log `hasStubs` they are recorded again,
    /// because it may end before their removal records.
    package mutating func found(
        _ genesis: Genesis, on seal: EntryHeader, segmentCount: Int, keepsTokens: Bool,
        hasStubs: Bool = false, restoreEvent: Sequence? = nil
    ) {
        if !keepsTokens { directory.voidCredentials() }
        if directory.token(genesis.administrator.id) == nil {
            // Its time tells the old hosts' tokens from the new ones', also after a wrong clock.
            var founder: TokenRow = genesis.administrator
            for row in directory.tokens {
                founder.createdAt = max(founder.createdAt, row.createdAt)
            }
            directory.insert(founder)
        }
        let known = rules
        if known.version >= .v5, subjectKey != Self.lostSecretDigest { inheritedKey = subjectKey }
        begin(genesis, origin: origin ?? genesis.clusterID)
        if known.version > rules.version { rules = known }
        answers = CommandAnswers()
        directory.invitations = InvitationBook()
        directory.copies = CopyBook()
        directory.clockReading = nil
        alerts.restart()
        let last = restoreEvent ?? Sequence(max(seal.nextSequence.value, 1) - 1)
        let unsent: [OwedMail] = directory.mail.owed
        let time = max(seal.timestamp, genesis.administrator.createdAt)
        directory.monitors.rewind(to: last, at: time, unsent: unsent)
        directory.restartMail()
        directory.resendEnds(among: unsent, before: last, at: time)
        directory.rewindReaders(to: last, at: time)
        if rules.version >= .v6 {
            directory.backups.restart(restoredAt: genesis.administrator.createdAt)
            readerRestart = ReaderRestart(sequence: last, reason: .restored, compaction: .zero)
        }
        applied = seal.index
        nextSequence = seal.nextSequence
        lastTimestamp = seal.timestamp
        stateTable = .zero
        // The new cluster signs with a key and a name of its own.
        checkpoint = nil
        (anchors, signingKeyID) = (TreeAnchors(), nil)
        retention.end(with: seal, segmentCount: UInt64(segmentCount), restored: last)
        retentionSetting = retentionSetting?.restored(through: seal.index)
        if rules.version >= .v4 { baseline = .complete }
        if hasStubs { restartBaseline(.restored) }
        if known.version < .v3, rules.version >= .v3 {
            retention.deletedUsers(at: seal.index)
            directory.raise()
        }
        if rules.version.hasDefaultTimes, !known.version.hasDefaultTimes {
            directory.unsetDateOrders()
        }
        for change in directory.withdrawals(from: known.version, to: rules.version) {
            _ = directory.apply(change, at: time)
        }
    }
}

extension Ledger {
    /// Makes finished erasures pending again whose bytes may still be in the segments, as on a node that
    /// lagged behind the majority. `stored` are the erased events that were found there, and
    /// `compactedThrough` is the newest compaction that the segments show.
    package mutating func reopenErasures(of stored: Set<Sequence>, compactedThrough: LogIndex) {
        // The last step of a round may hold no event, but only entries that name a unique_id or a user.
        let lags = compactedThrough < retention.compactedThrough
        if lags, let last = retention.lastResult {
            // Where only erasures may be lacking, nothing is said about the run.
            let hasErasures = retention.erased.contains {
                $0.removedBy ?? applied > compactedThrough
            }
            retention.undoLastRun(at: last.endedAt)
            if hasErasures, last.run < compactedThrough { retention.lastResult = nil }
        }
        retention.reopenErasures {
            lags && $0.removedBy ?? .zero > compactedThrough
                || $0.sequences.contains(where: stored.contains)
        }
        if lags, rules.version >= .v3 { retention.deletedUsers(at: applied) }
    }
}

extension Directory {
    /// Cuts every position to `end`. Leases and generations end too: a page of the old log must not be
    /// acknowledged in the new one, where its sequences belong to other events.
    fileprivate mutating func rewindReaders(to end: Sequence, at time: Timestamp) {
        subscriptionTable.updateAll { row in
            row.position = min(row.position, end)
            row.sink?.history.dropSkipped(from: end)
            row.reader = Identifier(high: 0, low: 0)
            row.readUntil = .absent
            row.copyBeganAt = nil
            if row.sink == nil { row.resetAt = time }
            // An administrator's pause, which has no reason, stays.
            if row.wantsRemovals, row.sink?.pause != "" { row.sink?.pause = SinkPause.restored }
        }
    }
}
