import Bytes
package import Records

// Invariants:
// - a state table has no section for refusals until a report was applied, so older logs keep their digests
// - a sender has at most one row, and no address displaces a row

/// The refused posts of each sender, summed up from the reports of all gateways.
///
/// They are not administrative events, so a faulty client or a stranger takes no sequences, and the
/// finding needs no read of the log.
package struct RefusalBook: Equatable, Sendable {
    /// Rows of known senders. A further one replaces the one that was refused longest ago.
    package static let knownLimit: Int = 200
    /// Rows of addresses. Further ones are summed up as `PostSender.otherAddresses`.
    package static let addressLimit: Int = 32
    /// Ids of reports. A gateway sees its own long before it is forgotten.
    private static let reportLimit: Int = 64
    /// A sender is forgotten after eight days without a refusal, so weekly jobs are found too.
    private static let rememberedMicroseconds: UInt = 8 * 86_400_000_000

    /// In the order of their first reports.
    package private(set) var rows: [RefusalRow] = []
    private var reportIDs: [UInt64] = []

    package init() {}

    package func has(_ report: RefusalReport) -> Bool { reportIDs.contains(report.id) }

    package mutating func apply(_ report: RefusalReport, at time: Timestamp) {
        guard !has(report) else { return }
        reportIDs = reportIDs.suffix(Self.reportLimit - 1) + [report.id]
        rows.removeAll {
            $0.total.lastAt.microseconds(until: time).magnitude >= Self.rememberedMicroseconds
        }
        for count in report.counts { add(count) }
        for accepted in report.acceptedJobs {
            for offset in rows.indices { rows[offset].note(accepted) }
        }
    }

    private mutating func add(_ count: RefusedPostCount) {
        var count: RefusedPostCount = count
        if let offset = rows.firstIndex(where: { $0.total.sender == count.sender }) {
            return rows[offset].add(count)
        }
        let alike: [Int] = rows.indices.filter {
            rows[$0].total.sender.isKnown == count.sender.isKnown
        }
        if count.sender.isKnown {
            let oldest: Int? = alike.min { rows[$0].total.lastAt < rows[$1].total.lastAt }
            if alike.count >= Self.knownLimit, let oldest { rows.remove(at: oldest) }
        } else if alike.count >= Self.addressLimit, count.sender != .otherAddresses {
            (count.sender, count.job) = (.otherAddresses, 0)
            return add(count)
        }
        rows.append(RefusalRow(count))
    }

    func appendSection(to bytes: inout [UInt8]) {
        guard !reportIDs.isEmpty else { return }
        bytes.append(StateSection.refusals.rawValue)
        bytes.append(littleEndian: UInt32(reportIDs.count))
        for id in reportIDs { bytes.append(littleEndian: id) }
        bytes.append(littleEndian: UInt32(rows.count))
        for row in rows { row.append(to: &bytes) }
    }

    mutating func readSection(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        guard cursor.remaining > 0, bytes[cursor.offset] == StateSection.refusals.rawValue else {
            return
        }
        let start: Int = try cursor.take(1).lowerBound
        reportIDs = try cursor.list(bytes, limit: Self.reportLimit) {
            cursor, bytes throws(ByteDefect) in try cursor.integer(bytes, as: UInt64.self)
        }
        guard !reportIDs.isEmpty else { throw ByteDefect(offset: start) }
        rows = try cursor.list(
            bytes, limit: Self.knownLimit + Self.addressLimit + 1, RefusalRow.init)
    }
}

/// Decides whether one sender has its events refused again and again.
///
/// 1. Its refusals form *spells*, which end with half an hour without a refusal.
/// 2. It is failing once a spell has ten refusals, or three spells span twelve hours. So a busy
///    program is found at once, a nightly job in its third night, and a few trials in a working day never.
/// 3. It stays failing for twice its longest pause between spells: at least an hour, at most 26.
/// 4. If its last post lacked only a good token, it is mended as soon as that job posts with one.
///    Another refusal disproves that, as with two hosts behind one address, and then only time ends it.
///
/// Other recorded events end nothing: often a job's start is recorded, and only its stop is refused.
package struct RefusalRow: Equatable, Sendable {
    private static let minute: UInt64 = 60_000_000
    private static let leastRefusals: UInt64 = 10
    private static let leastSpells: UInt64 = 3
    private static let leastSpan: UInt64 = 12 * 60 * minute
    private static let reportedTime: ClosedRange<UInt64> = (60 * minute)...(26 * 60 * minute)
    /// Bulk posts that were partly recorded count once in this time, and add no spell. So the bad rows
    /// of an import are no finding, even every night.
    private static let partialPause: UInt64 = 10 * minute

    package private(set) var total: RefusedPostCount
    private var postsInSpell: UInt64 = 0
    private var spells: UInt64 = 1
    private var longestPause: UInt64 = 0
    private var countedPartialAt: Timestamp?
    private var isMended: Bool = false
    private var hasRelapsed: Bool = false

    fileprivate init(_ count: RefusedPostCount) {
        total = count
        countInSpell(count)
    }

    /// How long it stays failing after its last refusal.
    package var reportedMicroseconds: UInt64 {
        max(2 * min(longestPause, Self.reportedTime.upperBound / 2), Self.reportedTime.lowerBound)
    }

    package func isFailing(at now: Timestamp) -> Bool {
        let recurs: Bool =
            spells >= Self.leastSpells
            && Self.distance(total.firstAt, total.lastAt) >= Self.leastSpan
        return !isMended && (postsInSpell >= Self.leastRefusals || recurs)
            && Self.distance(total.lastAt, now) < reportedMicroseconds
    }

    fileprivate mutating func add(_ count: RefusedPostCount) {
        if total.pauses(before: count) {
            if !isFailing(at: count.firstAt) { postsInSpell = 0 }
            if count.posts > count.partialPosts { spells &+= 1 }
            longestPause = max(longestPause, Self.distance(total.lastAt, count.firstAt))
        }
        total.add(count)
        if isMended, total.lastAt == count.lastAt { (isMended, hasRelapsed) = (false, true) }
        countInSpell(count)
    }

    fileprivate mutating func note(_ accepted: RefusalReport.AcceptedJob) {
        if total.job == accepted.job, total.lastAt <= accepted.time { isMended = !hasRelapsed }
    }

    private mutating func countInSpell(_ count: RefusedPostCount) {
        postsInSpell &+= count.posts &- count.partialPosts
        guard count.partialPosts > 0,
            countedPartialAt.map({ Self.distance($0, count.lastAt) >= Self.partialPause }) ?? true
        else { return }
        countedPartialAt = count.lastAt
        postsInSpell &+= 1
    }

    /// Microseconds between two times in either order, because the clock may have been set back.
    private static func distance(_ first: Timestamp, _ second: Timestamp) -> UInt64 {
        UInt64(first.microseconds(until: second).magnitude)
    }

    fileprivate init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        total = try RefusedPostCount(&cursor, bytes)
        postsInSpell = try cursor.integer(bytes)
        spells = try cursor.integer(bytes)
        longestPause = try cursor.integer(bytes)
        countedPartialAt = try cursor.optionalTime(bytes)
        isMended = try cursor.flag(bytes)
        hasRelapsed = try cursor.flag(bytes)
    }

    fileprivate func append(to bytes: inout [UInt8]) {
        total.append(to: &bytes)
        for number in [postsInSpell, spells, longestPause] { bytes.append(littleEndian: number) }
        bytes.append(optional: countedPartialAt)
        bytes += [isMended ? 1 : 0, hasRelapsed ? 1 : 0]
    }
}
