package import Diagnosis
import Ledger
package import Records

/// Decides which programs have their events refused again and again, for all loops of a gateway.
///
/// 1. A sender's refusals form *spells*, which end with half an hour without a refusal.
/// 2. The sender is failing once a spell has ten refusals, or three spells span twelve hours. So a busy
///    program is found at once, a nightly job in its third night, and a few trials in a working day never.
/// 3. It stays failing for twice its longest pause between spells: at least an hour, at most 26.
/// 4. It is forgotten after eight days without a refusal, so weekly jobs are found too.
///
/// Recorded events end nothing: often a job's start is recorded, and only its stop is refused.
package struct FailingSenders: Sendable {
    private static let minute: Int64 = 60_000_000
    private static let spellPause: Int64 = 30 * minute
    private static let leastRefusals: Int = 10
    private static let leastSpells: Int = 3
    private static let leastSpan: Int64 = 12 * 60 * minute
    private static let reportedTime: ClosedRange<Int64> = (60 * minute)...(26 * 60 * minute)
    private static let rememberedTime: Int64 = 8 * 24 * 60 * minute
    /// Bulk posts that were partly recorded count once in this time, and add no spell. So the bad rows
    /// of an import are no finding, even every night.
    private static let partialPause: Int64 = 10 * minute
    /// Senders in the status. Further ones appear when earlier ones stop failing.
    private static let listedLimit: Int = 100

    private struct Row {
        let firstAt: Timestamp
        var lastAt: Timestamp
        var count: Int = 0
        var countInSpell: Int = 0
        var spells: Int = 1
        var longestPause: Int64 = 0
        var reason: String = ""
        var countedPartialAt: Timestamp?

        var reportedMicroseconds: Int64 {
            min(max(2 * longestPause, reportedTime.lowerBound), reportedTime.upperBound)
        }

        func isFailing(at now: Timestamp) -> Bool {
            let recurs = spells >= leastSpells && distance(firstAt, lastAt) >= leastSpan
            return (countInSpell >= leastRefusals || recurs)
                && distance(lastAt, now) < reportedMicroseconds
        }

        mutating func add(_ tally: RefusedPosts.Tally, at now: Timestamp) {
            let pause = distance(lastAt, now)
            if pause >= spellPause {
                if !isFailing(at: now) { countInSpell = 0 }
                if tally.count > tally.partialCount { spells += 1 }
                longestPause = max(longestPause, pause)
            }
            (lastAt, reason) = (now, tally.reason)
            count += tally.count
            countInSpell += tally.count - tally.partialCount
            guard tally.partialCount > 0,
                countedPartialAt.map({ distance($0, now) >= partialPause }) ?? true
            else { return }
            countedPartialAt = now
            countInSpell += 1
        }
    }

    private var rows: [RefusedPosts.Sender: Row] = [:]

    package init() {}

    /// Takes over what one loop has counted. Returns the senders that have begun to fail.
    package mutating func add(_ posts: inout RefusedPosts, at now: Timestamp, _ state: GatewayState)
        -> [FailingSenderView]
    {
        defer { posts = RefusedPosts() }
        rows = rows.filter { Self.distance($0.value.lastAt, now) < Self.rememberedTime }
        var begun: [FailingSenderView] = []
        for (sender, tally) in posts.tallies.sorted(by: { $0.key < $1.key }) {
            var row = rows[sender] ?? Row(firstAt: now, lastAt: now)
            let wasFailing = row.isFailing(at: now)
            row.add(tally, at: now)
            rows[sender] = row
            if !wasFailing, row.isFailing(at: now), let view = Self.view(sender, row, state) {
                begun.append(view)
            }
        }
        return begun
    }

    /// The senders that are failing, the earliest first.
    package func view(at now: Timestamp, _ state: GatewayState) -> [FailingSenderView] {
        let failing = rows.filter { $0.value.isFailing(at: now) }
            .sorted { ($0.value.firstAt, $0.key) < ($1.value.firstAt, $1.key) }
        return Array(
            failing.compactMap { Self.view($0.key, $0.value, state) }.prefix(Self.listedLimit))
    }

    /// nil for a token that was revoked after its last post.
    private static func view(_ sender: RefusedPosts.Sender, _ row: Row, _ state: GatewayState)
        -> FailingSenderView?
    {
        var view = FailingSenderView()
        switch sender {
        case .sessions(let application): view.application = application
        case .token(let id):
            guard let token = state.directory?.token(id),
                token.revokedAt ?? row.lastAt <= row.lastAt
                    // A revocation has the log's time, so while that is ahead only the reason tells.
                    || state.directory?.clockReading != nil
                        && row.reason == Refusal(.invalidToken).lossReason
            else { return nil }
            (view.token, view.tokenName) = (id.description, token.name)
            view.application = token.application
        }
        (view.count, view.lastReason) = (UInt64(row.count), row.reason)
        (view.firstAt, view.lastAt) = (row.firstAt, row.lastAt)
        view.reportedUntil = row.lastAt.advanced(byMicroseconds: Int(row.reportedMicroseconds))
        return view
    }

    /// Microseconds between two times in either order, because the clock may have been set back.
    private static func distance(_ first: Timestamp, _ second: Timestamp) -> Int64 {
        abs(second.microseconds - first.microseconds)
    }
}
