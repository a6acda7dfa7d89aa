import Bytes
package import Records

// What a clock that was set back means for credentials and monitors.
//
// A token stays expired once the log's time has passed its end, because a corrected clock looks the
// same as one that is behind. The leader writes an entry within a second of each expiry, so this holds
// for an idle log too. An expired token that was made during a standstill has its end moved back with
// the next step of the clock.

extension Directory {
    private static let doubtMicroseconds: Int = 86_400_000_000

    /// How far the clock is behind the log, unless the log shows that it had been ahead before.
    /// A clock from before the log began counts as right after a day, or a log that began ahead would
    /// never be monitored.
    package func microsecondsBehind(at now: Timestamp) -> Int {
        guard let reading = clockReading, let error = clockErrors?.ongoing, error.cause != .ahead
        else { return 0 }
        let hasLasted: Bool =
            reading.since.microseconds(until: now) > Self.doubtMicroseconds && now < reading.logTime
        return error.cause != .behind && hasLasted
            ? 0 : reading.clock.microseconds(until: reading.logTime)
    }

    /// Whether the log's time has passed the token's end, whatever the clock shows now. A token that was
    /// made while the log's time stood still beyond its end goes by the clock's last reading.
    package func hasLapsed(_ token: TokenRow) -> Bool {
        guard let reading = clockReading, let end = token.expiresAt else { return false }
        return end <= (token.createdAt < end ? reading.logTime : reading.clock)
    }

    /// Keeps the tokens that go by the clock expired when it is set back, by moving their ends with it.
    mutating func keepTokensExpired(after previous: ClockReading?, at logTime: Timestamp) {
        guard let reading = clockReading, reading.since != previous?.since else { return }
        let reached: Timestamp = previous?.clock ?? logTime
        tokenTable.updateAll { row in
            guard let end = row.expiresAt, end <= row.createdAt, end <= reached else { return }
            row.expiresAt = min(end, reading.clock)
        }
    }

    /// The first end of a token or session after `time`.
    package func nextExpiry(after time: Timestamp) -> Timestamp? {
        let first: Timestamp = time.advanced(byMicroseconds: 1)
        var next: Timestamp? = sessionExpiries.members(from: first).first?.group
        for token in tokens where token.revokedAt == nil {
            if let end = token.expiresAt, end >= first { next = min(next ?? end, end) }
        }
        return next
    }

    /// Moves sessions along with a step of the clock, so that each keeps its age: an expired one stays
    /// expired, and a valid one valid. `previous` was the reading until the entry stamped `logTime`.
    mutating func moveSessions(after previous: ClockReading?, at logTime: Timestamp) {
        if let reading = clockReading {
            guard reading.since != previous?.since else { return }
            let before: Timestamp = previous?.clock ?? logTime
            moveSessions(by: before.microseconds(until: reading.clock), usedBy: logTime)
        } else if let previous, !previous.isClose {
            let setBack: Int = previous.since.microseconds(until: previous.logTime)
            let jump: Int = previous.clock.microseconds(until: logTime)
            moveSessions(by: min(setBack, jump), usedBy: previous.clock)
        }
    }

    private mutating func moveSessions(by distance: Int, usedBy time: Timestamp) {
        sessionTable.updateAll { row in
            guard !row.usedAt.isFarAhead(of: time) else { return }
            row.createdAt = row.createdAt.advanced(byMicroseconds: distance)
            row.usedAt = row.usedAt.advanced(byMicroseconds: distance)
            row.endsAt = row.endsAt?.advanced(byMicroseconds: distance)
        }
        rebuildSessionExpiries()
    }

    func appendClockErrors(to bytes: inout [UInt8]) {
        guard let clockErrors else { return }
        bytes.append(StateSection.clockErrors.rawValue)
        ClockError.append(clockErrors, to: &bytes)
    }

    mutating func readClockErrors(
        _ cursor: inout ByteCursor, _ bytes: Span<UInt8>
    ) throws(ByteDefect) {
        guard cursor.remaining > 0, bytes[cursor.offset] == StateSection.clockErrors.rawValue
        else { return }
        _ = try cursor.take(1)
        clockErrors = try ClockError.list(&cursor, bytes)
    }
}

extension LogRules {
    /// False only for a change about the clock that these rules do not have.
    func admits(clockChange change: DirectoryCommand.Change) -> Bool {
        switch change {
        case .directory(.setClock(_, movesSessions: true)), .directory(.setClockErrors):
            recordsClockErrors
        case .directory(.setClock): recordsClock
        default: true
        }
    }
}
