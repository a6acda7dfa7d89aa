import Bytes
package import Records

/// The leader's clock, as the log records it while the log's own time is ahead.
///
/// The log's time only rises. After a clock that was ahead has been corrected, it stands still until
/// the clock gets there, so it can order entries but measure no duration. From rules 8 on:
///
/// 1. The leader records its clock when it finds the log far ahead, and again before each entry that
///    needs a time. Sessions, monitors, mail and alerts go by the last reading.
/// 2. When that has lasted for `settlingMicroseconds`, stored times in the future move back to the
///    clock. The wait protects them from a host that boots with its clock behind.
/// 3. When the clock has reached the log's time, the leader ends the readings. If it has jumped
///    there, it was the clock that was wrong. Then the moved times return, and waits that began
///    meanwhile start again. Invitations stay shortened, which is the safe side.
///
/// From rules 9 on, sessions move with the clock at steps 1 and 3, and so keep their age.
///
/// Retention never uses a reading: it keeps its guard, and waits for the log's time.
///
/// Tokens, users and subscriptions keep the log's time too, because theirs is compared with that of
/// entries. An event has only the log's time, so monitors take the moment at which they first read it,
/// or for history its own end.
package struct ClockReading: Equatable, Sendable {
    private static let settlingMicroseconds: Int = 180_000_000
    /// A reading is renewed when it is this old.
    private static let precisionMicroseconds: Int = 100_000

    /// The clock at the first reading, or at the first after it was set back again.
    package let since: Timestamp
    package let clock: Timestamp
    /// The time of the entry with this reading.
    package let logTime: Timestamp
    fileprivate var moved: MovedTimes = .init()

    package init(_ clock: Timestamp, at logTime: Timestamp, after previous: ClockReading?) {
        since = previous.flatMap { $0.clock.isFarAhead(of: clock) ? nil : $0.since } ?? clock
        self.clock = clock
        self.logTime = logTime
    }

    private var isSettled: Bool { since.microseconds(until: clock) >= Self.settlingMicroseconds }

    /// Whether stored times move back with this reading.
    package func settles(after previous: ClockReading?) -> Bool {
        isSettled && previous?.isSettled == false
    }

    /// Whether the clock is about to reach the log's time without a jump.
    package var isClose: Bool { !logTime.isFarAhead(of: clock) }

    package func isCurrent(at now: Timestamp) -> Bool {
        clock.microseconds(until: now).magnitude < Self.precisionMicroseconds
    }

    /// The clock at a later entry. Entries keep distinct times, because some rows are identified by
    /// theirs. An earlier `time` is not the log's but a clock's, as in a preview, and stays.
    package func clock(at time: Timestamp) -> Timestamp {
        let distance = logTime.microseconds(until: time)
        guard distance >= 0 else { return time }
        return clock.advanced(byMicroseconds: min(distance, Self.precisionMicroseconds))
    }

    func append(to bytes: inout [UInt8]) {
        bytes.append(StateSection.clockReading.rawValue)
        for time in [since, clock, logTime] { bytes.append(littleEndian: time.microseconds) }
        moved.append(to: &bytes)
    }

    /// Reads the section, if there is one.
    init?(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        guard cursor.remaining > 0, bytes[cursor.offset] == StateSection.clockReading.rawValue
        else { return nil }
        _ = try cursor.take(1)
        since = try cursor.time(bytes)
        clock = try cursor.time(bytes)
        logTime = try cursor.time(bytes)
        moved = try MovedTimes(&cursor, bytes)
    }
}

extension Directory {
    /// The leader's clock at the entry that is stamped `logTime`.
    package func clock(at logTime: Timestamp) -> Timestamp {
        clockReading?.clock(at: logTime) ?? logTime
    }

    /// No change that follows a recent entry stamped `logTime` is dated earlier than this.
    package func earliestClock(from logTime: Timestamp) -> Timestamp {
        min(logTime, clockReading?.since ?? logTime)
    }

    mutating func setClock(_ clock: Timestamp?, movesSessions: Bool, at logTime: Timestamp) {
        let previous = clockReading
        clockReading = clock.map { ClockReading($0, at: logTime, after: previous) }
        if movesSessions {
            moveSessions(after: previous, at: logTime)
            keepTokensExpired(after: previous, at: logTime)
        }
        guard let previous else { return }
        if let clockReading {
            self.clockReading?.moved = previous.moved
            guard clockReading.settles(after: previous) else { return }
            mapTimes(previous.moved.original)
            moveBack(to: clockReading.clock)
        } else if !previous.isClose {
            mapTimes(previous.moved.original)
            mail.renewOwed(at: previous.logTime)
        }
    }

    /// Moves the stored times from which something is waited for back to `now`, if they are later.
    /// Ends that a client chose, as of a mute or a token, stay.
    private mutating func moveBack(to now: Timestamp) {
        var times: Set<Timestamp> = []
        mapTimes { times.insert($0).memberAfterInsert }
        let moved = MovedTimes(times, to: now)
        mapTimes(moved.moved)
        clockReading?.moved = moved
        sessionTable.updateAll { row in
            let error = min(row.createdAt.microseconds(until: now), 0)
            row.endsAt = row.endsAt?.advanced(byMicroseconds: error)
            (row.createdAt, row.usedAt) = (min(row.createdAt, now), min(row.usedAt, now))
        }
        rebuildSessionExpiries()
        mail.moveBack(to: now)
        invitations.moveBack(to: now)
    }

    /// Replaces the times whose move can be undone.
    private mutating func mapTimes(_ transform: (Timestamp) -> Timestamp) {
        userTable.updateAll { row in
            if let time = row.link?.signedInAt { row.link?.signedInAt = transform(time) }
        }
        if let time = provider?.carriesLinksSince { provider?.carriesLinksSince = transform(time) }
        monitors.mapTimes(transform)
        backups.mapTimes(transform)
        copies.mapTimes(transform)
    }
}

extension MailBook {
    fileprivate mutating func moveBack(to now: Timestamp) {
        for offset in owed.indices where owed[offset].owedAt > now {
            (owed[offset].owedAt, owed[offset].dueAt) = (now, now)
        }
        let longest = now.advanced(byMicroseconds: AlertLimits.longestPause)
        targetPauses.removeAll { $0.until > longest }
    }

    /// Keeps a jump of the clock from ending the life of waiting mail.
    fileprivate mutating func renewOwed(at time: Timestamp) {
        for offset in owed.indices { owed[offset].owedAt = max(owed[offset].owedAt, time) }
    }
}
