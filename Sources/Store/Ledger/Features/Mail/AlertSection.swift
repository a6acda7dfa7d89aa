import Bytes
package import Records

// Invariant: nothing here adds a byte to a state table before an entry has `MailReport.upgradeAlerts`
// or names a chat target, so older logs keep their digests.
//
// Logs must replay unchanged, so two reports of the leader turn on behaviour within rules 4. After
// `upgradeAlerts`, alerts have a quota for each script, keep their watches across edits and remember
// stops. After `countRuns`, the limit of 10,000 watched runs counts runs instead of pairs of run and
// rule. Pairs keep a limit of 100,000, because each is a row of every state table.

/// The gateway that sends to a chat target.
struct TargetLease: Equatable, Sendable {
    let name: String
    let holder: Identifier
}

/// A chat target has asked, by `Retry-After`, to be left alone.
struct TargetPause: Equatable, Sendable {
    let name: String
    let until: Timestamp
}

extension MailBook {
    package func leaseRecord(ofTarget name: String) -> LeaseRecord {
        let holder: Identifier? = targetLeases.first { $0.name == name }?.holder
        return LeaseRecord(
            subject: .chat(name), generation: .permanent,
            termNanoseconds: LeaseTerm.mailNanoseconds,
            holder: holder ?? Identifier(high: 0, low: 0),
            until: holder == nil ? .absent : .untilReleased)
    }

    /// Whether the target has a holder or owed alerts. Others cannot be claimed, which bounds the
    /// number of leases.
    func isInUse(target name: String) -> Bool {
        targetLeases.contains { $0.name == name } || owedCounts.byTarget[name] != nil
    }

    mutating func store(_ record: LeaseRecord, ofTarget name: String) {
        targetLeases.removeAll { $0.name == name }
        guard record.until != .absent else { return }
        targetLeases.insert(
            TargetLease(name: name, holder: record.holder),
            at: targetLeases.firstIndex { $0.name > name } ?? targetLeases.count)
    }

    /// Until when no gateway sends to the target; nil if it has not asked.
    package func pause(ofTarget name: String) -> Timestamp? {
        targetPauses.first { $0.name == name }?.until
    }

    /// A pause far beyond `AlertLimits.longestPause` comes from a wrong clock.
    func isNews(pauseOf name: String, until: Timestamp, at time: Timestamp) -> Bool {
        until > max(time, pause(ofTarget: name) ?? time)
            && until <= time.advanced(byMicroseconds: 2 * AlertLimits.longestPause)
            && owedCounts.byTarget[name] != nil
    }

    mutating func pause(target name: String, until: Timestamp, at time: Timestamp) {
        targetPauses.removeAll { $0.name == name || $0.until <= time }
        if targetPauses.count >= AlertLimits.owedToTargets { targetPauses.removeFirst() }
        targetPauses.append(TargetPause(name: name, until: until))
    }

    /// Why `order` cannot be owed; nil if there is room. Mail and chat do not crowd each other out.
    func overflow(of order: MailOrder) -> String? {
        let chat: Int = owedCounts.chat
        // Messages that never expire have their own limits, and take no room from the others.
        let exempt = keepsNotices ? owedCounts : OwedCounts()
        guard let target = order.target else {
            return owed.count - chat - exempt.mailNotices < MailLimits.owed
                ? nil : "\(MailLimits.owed) mails are owed already"
        }
        // Triggers that fill a target's queue leave room for their resolves.
        let limit = AlertLimits.owedToTarget * (order.resolves ? 2 : 1)
        let notices = exempt.noticesByTarget[target.name, default: 0]
        guard owedCounts.byTarget[target.name, default: 0] - notices < limit
        else { return "\(limit) alerts are owed to \(target.name) already" }
        return chat - exempt.chatNotices < AlertLimits.owedToTargets
            ? nil : "\(AlertLimits.owedToTargets) alerts are owed to chat targets already"
    }

    // MARK: - The state table, and the directory on its way to gateways

    private static let sectionTag: UInt8 = StateSection.alerts.rawValue

    /// Whether the section was written.
    @discardableResult
    func appendAlertSection(to bytes: inout [UInt8]) -> Bool {
        guard hasUpgradedAlerts || !targetPauses.isEmpty || !targetLeases.isEmpty else {
            return false
        }
        bytes += [
            Self.sectionTag, reservesWatches ? 3 : countsRuns ? 2 : hasUpgradedAlerts ? 1 : 0,
        ]
        bytes.append(littleEndian: UInt32(targetPauses.count))
        for pause in targetPauses {
            bytes.append(counted: pause.name)
            bytes.append(littleEndian: pause.until.microseconds)
        }
        bytes.append(littleEndian: UInt32(targetLeases.count))
        for lease in targetLeases {
            bytes.append(counted: lease.name)
            lease.holder.append(to: &bytes)
        }
        return true
    }

    /// Whether the section was there.
    @discardableResult
    mutating func readAlertSection(
        _ cursor: inout ByteCursor, _ bytes: Span<UInt8>
    ) throws(ByteDefect) -> Bool {
        guard cursor.remaining > 0, bytes[cursor.offset] == Self.sectionTag else { return false }
        _ = try cursor.take(1)
        let stage: UInt8 = try cursor.integer(bytes)
        guard stage <= 3 else { throw ByteDefect(offset: cursor.offset - 1) }
        (hasUpgradedAlerts, countsRuns, reservesWatches) = (stage >= 1, stage >= 2, stage == 3)
        for _ in 0..<(try cursor.integer(bytes, as: UInt32.self)) {
            let name: String = try cursor.text(bytes)
            targetPauses.append(TargetPause(name: name, until: try cursor.time(bytes)))
        }
        for _ in 0..<(try cursor.integer(bytes, as: UInt32.self)) {
            let name: String = try cursor.text(bytes)
            let offset: Int = try cursor.take(Identifier.encodedSize).lowerBound
            targetLeases.append(TargetLease(name: name, holder: Identifier(bytes, at: offset)))
        }
        return true
    }
}

extension Ledger {
    /// The directory's section, followed by what only nodes need.
    func appendAlertSection(to bytes: inout [UInt8]) {
        if directory.mail.appendAlertSection(to: &bytes) { alerts.appendSection(to: &bytes) }
    }

    mutating func readAlertSection(
        _ cursor: inout ByteCursor, _ bytes: Span<UInt8>
    ) throws(ByteDefect) {
        guard try directory.mail.readAlertSection(&cursor, bytes) else { return }
        try alerts.readSection(&cursor, bytes)
    }
}
