import Records

/// Notices when Daybook itself could not record events or evaluate monitors, as one gateway sees it.
///
/// Its own start counts as the end of an outage, because it cannot know what was before. It learns better
/// if another gateway keeps the lease for longer than a dead one could.
///
/// A gap on either clock counts, because the monotonic one stands still while a machine is suspended.
///
/// Over 10 s without a leader or with full disks is an outage too. An outage that ends with a gateway's
/// start counts from the last event, report or release of the lease, so messages say "some or all of
/// the time".
struct OutageWatch: Sendable {
    /// Without a leader for longer, posts have failed. An election takes less.
    static let outageNanoseconds: UInt64 = 10_000_000_000

    /// When the last outage ended.
    private(set) var resumedAt: Timestamp = .absent
    /// When it began; nil if that was before this gateway started.
    private(set) var interruptedAt: Timestamp?
    /// Whether the wall clock had jumped between the last two calls.
    private(set) var hasJumped: Bool = false
    private var lastWall: Timestamp = .absent
    private var heardAt: Moment?
    /// Since when another gateway has held the lease.
    private var foreignSince: Instant?
    private var isOwnStart: Bool = false

    /// Call it at least every few seconds. `takesEvents`: the cluster has a leader, and room on its disks.
    mutating func observe(takesEvents: Bool, isHeldByAnother: Bool, at moment: Moment) {
        let wasSetBack = lastWall.isFarAhead(of: moment.wall)
        hasJumped = wasSetBack || moment.wall.isFarAhead(of: lastWall)
        if wasSetBack, resumedAt != .absent {
            // The last outage stays as long ago as it was.
            resumedAt = resumedAt.advanced(
                byMicroseconds: lastWall.microseconds(until: moment.wall))
            interruptedAt = interruptedAt.map { min($0, resumedAt) }
        }
        lastWall = moment.wall
        guard takesEvents else { return }
        let hasGap = heardAt.map {
            moment.now.nanoseconds(since: $0.now) > Self.outageNanoseconds
                || moment.wall.isFarAhead(of: $0.wall)
        }
        if hasGap ?? true {
            (interruptedAt, resumedAt, isOwnStart) = (heardAt?.wall, moment.wall, heardAt == nil)
        }
        heardAt = moment
        foreignSince = isHeldByAnother ? foreignSince ?? moment.now : nil
        guard isOwnStart, let foreignSince,
            moment.now.nanoseconds(since: foreignSince) > LeaseTerm.mailNanoseconds
                + Self.outageNanoseconds
        else { return }
        (resumedAt, isOwnStart) = (.absent, false)
    }
}
