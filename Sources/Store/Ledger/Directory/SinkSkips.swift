import BugZoo
import Bytes
import Records

// Invariants:
// - a sink's position passes an event that its receiver lacks only in the change that lists it as skipped
// - a range leaves the list only if it was delivered, will be delivered again, or was dismissed
// - sinks without a history add nothing to a state table, so older logs keep their digests

extension Directory {
    // MARK: Reports of gateways

    /// Whether `sequences` are the start of a range that waits to be sent again, and contain `missing`.
    static func isResend(
        _ sequences: Range<Sequence>, missing: SkippedRange?, of history: SinkHistory
    ) -> Bool {
        guard let range = history.skipped.first(where: { $0.isResent(from: sequences.lowerBound) }),
            !sequences.isEmpty, sequences.upperBound <= range.sequences.upperBound
        else { return false }
        guard let missing else { return true }
        let addsRange: Bool = sequences.upperBound < range.sequences.upperBound
        return missing.isWithin(sequences) && !(addsRange && history.isFull)
    }

    mutating func skip(_ range: SkippedRange, of row: SubscriptionRow, at time: Timestamp) {
        subscriptionTable.update(row.id) {
            $0.position = range.sequences.upperBound
            if PlantedBug.onlyLastSkipListed.isPlanted { $0.sink?.history.skipped = [] }
            $0.sink?.history.skipped.append(range.listed(at: time))
        }
        mail.tell(skipOf: row, range, at: time)
    }

    mutating func finishResend(
        _ sequences: Range<Sequence>, missing: SkippedRange?, of row: SubscriptionRow,
        at time: Timestamp
    ) {
        guard var skipped = row.sink?.history.skipped,
            let index = skipped.firstIndex(where: { $0.isResent(from: sequences.lowerBound) })
        else { return }
        let rest: SkippedRange? = skipped[index].clamped(
            to: sequences.upperBound..<Sequence.greatest)
        let kept: SkippedRange? = PlantedBug.failedResendUnlisted.isPlanted ? nil : missing
        skipped.replaceSubrange(
            index...index, with: [kept?.listed(at: time), rest].compactMap { $0 })
        setSkipped(skipped, of: row, at: time)
        guard let missing else { return }
        mail.tell(skipOf: row, missing, at: time)
    }

    private mutating func setSkipped(
        _ skipped: [SkippedRange], of row: SubscriptionRow, at time: Timestamp
    ) {
        subscriptionTable.update(row.id) { $0.sink?.history.skipped = skipped }
        let hadSkipped: Bool = !(row.sink?.history.skipped.isEmpty ?? true)
        guard hadSkipped, skipped.isEmpty, let told = mail.listedSkips(of: row) else { return }
        mail.settle(told.id, at: time)
    }

    // MARK: Changes by administrators

    func validate(_ change: SinkChange, of id: SubscriptionID) throws(DirectoryObjection) {
        guard let row = subscription(id), let sink = row.sink else { throw .unknownSubscription }
        if case .resume(let from) = change, from > row.position, sink.history.isFull { throw .full }
    }

    mutating func apply(_ change: SinkChange, to id: SubscriptionID, at logTime: Timestamp) {
        let time = clock(at: logTime)
        guard let row = subscription(id), var history = row.sink?.history else { return }
        switch change {
        case .update(let update):
            subscriptionTable.update(id) { update.apply(to: &$0) }
            beginRound(of: id, at: time)
        case .resume(let from):
            history.dropSkipped(from: from)
            if from > row.position, !PlantedBug.resumeGapNotListed.isPlanted {
                let gap = SkippedRange(
                    row.position..<from, cause: .passed, reason: "resumed from \(from)")
                history.skipped.append(gap.listed(at: time))
            }
            subscriptionTable.update(id) {
                $0.position = from
                $0.noteStart(at: logTime)
            }
            pause(sink: id, false, at: time)
        case .resend(let sequences):
            for index in history.skipped.indices
            where history.skipped[index].sequences.overlaps(sequences) {
                history.skipped[index].isResending = true
            }
            return setSkipped(history.skipped, of: row, at: time)
        case .dismiss(let sequences):
            history.skipped.removeAll { $0.isWithin(sequences) }
            return setSkipped(history.skipped, of: row, at: time)
        }
        setSkipped(history.skipped, of: row, at: time)
        subscriptionTable.update(id) { changed in
            let round: UInt32 = changed.sink?.round ?? 0
            changed.sink?.history.restartRound = round
        }
    }

    // MARK: The state table and the way to gateways

    /// The first byte of the section.
    private static let sinkHistoryTag: UInt8 = StateSection.sinkHistories.rawValue

    /// Reads what `appendSinkHistories` wrote, which may be nothing.
    mutating func readSinkHistories(
        _ cursor: inout ByteCursor, _ bytes: Span<UInt8>
    ) throws(ByteDefect) {
        guard cursor.remaining > 0, bytes[cursor.offset] == Self.sinkHistoryTag else { return }
        _ = try cursor.take(1)
        for _ in 0..<(try cursor.integer(bytes, as: UInt32.self)) {
            let offset: Int = cursor.offset
            let id = SubscriptionID(try cursor.integer(bytes))
            let history = try SinkHistory(&cursor, bytes)
            guard let row = subscription(id), row.sink != nil,
                history.skipped.last?.sequences.upperBound ?? .zero <= row.position
            else { throw ByteDefect(offset: offset) }
            subscriptionTable.update(id) { $0.sink?.history = history }
        }
    }

    func appendSinkHistories(to bytes: inout [UInt8]) {
        let rows: [SubscriptionRow] = sinks.filter { $0.sink?.history != SinkHistory() }
        guard !rows.isEmpty else { return }
        bytes.append(Self.sinkHistoryTag)
        bytes.append(littleEndian: UInt32(rows.count))
        for row in rows {
            bytes.append(littleEndian: row.id.value)
            row.sink?.history.append(to: &bytes)
        }
    }
}

extension MailBook {
    /// The unread notification about what the list of `row` holds. One from before the list began
    /// is the only record of those skips, so it is neither extended nor marked as read.
    fileprivate func listedSkips(of row: SubscriptionRow) -> Notification? {
        let listed: [SkippedRange] = row.sink?.history.skipped ?? []
        guard let index = unread(.sinkRefused, of: row.name) else { return nil }
        let told: Notification = notifications[index]
        return listed.contains { $0.skippedAt <= told.updatedAt } ? told : nil
    }

    /// `row` is as it was before `range` was listed.
    fileprivate mutating func tell(
        skipOf row: SubscriptionRow, _ range: SkippedRange, at time: Timestamp
    ) {
        guard listedSkips(of: row) == nil else {
            return tell(.sinkRefused, of: row.name, range.reason, at: time, sequence: range.last)
        }
        notify(.sinkRefused, at: time, reason: range.reason) {
            ($0.rule, $0.sequence, $0.attempts) = (row.name, range.last, 1)
        }
    }
}

extension SkippedRange {
    fileprivate func isResent(from sequence: Sequence) -> Bool {
        isResending && sequences.lowerBound == sequence
    }

    fileprivate func listed(at time: Timestamp) -> SkippedRange {
        var range: SkippedRange = self
        range.skippedAt = time
        range.isResending = false
        return range
    }
}
