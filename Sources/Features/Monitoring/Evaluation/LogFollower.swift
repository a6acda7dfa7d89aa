import PeerWire
import Records

/// The stored records of a slice in the form `records`. A gap has none.
struct SliceRecords: Sendable {
    struct Item: Sendable {
        let record: RecordView
        let sequence: Sequence
        /// The log's time.
        let recordedAt: Timestamp
        /// The same, or an estimate by the clock if the log's time is ahead.
        let receivedAt: Timestamp
    }

    let bytes: [UInt8]
    let items: [Item]

    /// A record that is dated after `now` has just arrived if it `isNew`, and otherwise when it happened.
    init(_ slice: Slice, now: Timestamp, isNew: Bool) throws(MonitorFault) {
        guard slice.head.outcome == .found || slice.isGap else {
            throw MonitorFault("stored events are damaged")
        }
        var items: [Item] = []
        var offset: Int = 0
        for place in slice.places {
            guard place.sequence < .greatest,
                let record = try? RecordView(
                    decoding: slice.rows.span, at: offset, end: slice.rows.count)
            else { throw MonitorFault("a node sent a malformed record") }
            let estimate = isNew ? now : min(max(record.stoppedAt, record.startedAt), now)
            items.append(
                Item(
                    record: record, sequence: place.sequence, recordedAt: place.startedAt,
                    receivedAt: place.startedAt.isFarAhead(of: now) ? estimate : place.startedAt))
            offset = record.range.upperBound
        }
        bytes = slice.rows
        self.items = items
    }
}

/// Reads the log in order, about once a second, and knows when it has had every event.
struct LogFollower: Sendable {
    static let pollNanoseconds: UInt64 = 1_000_000_000
    private static let sliceBytes: UInt32 = 256 * 1_024

    /// The first event that has not been handed out.
    private(set) var cursor: Sequence
    /// Set while it looks for the first event that was recorded since then.
    private(set) var soughtTime: Timestamp?
    /// When the newest event that was ever handed out was recorded.
    private(set) var logged: Timestamp = .absent
    /// The end of the log at the last read.
    private(set) var end: Sequence = .zero
    private(set) var batch: SliceRecords?
    private var offset: Int = 0
    private var batchEnd: Sequence = .zero
    private var askedAt: Timestamp?
    /// Every event that was acknowledged by `time` is before `end`.
    private var goal: (end: Sequence, time: Timestamp)?
    private(set) var pollAt: Instant = .zero
    /// Why the last read failed.
    private(set) var fault: MonitorFault?

    /// Without a position it starts at the first event that was recorded `since` then.
    init(position: Sequence?, since: Timestamp) {
        cursor = position ?? .zero
        soughtTime = position == nil ? since : nil
    }

    var isAsking: Bool { askedAt != nil }

    /// The read to begin now. It has to be linearizable.
    mutating func question(at moment: Moment) -> SliceRequest? {
        guard askedAt == nil, batch == nil, pollAt <= moment.now else { return nil }
        askedAt = moment.wall
        pollAt = moment.now.advanced(byNanoseconds: Self.pollNanoseconds)
        var filter = EventFilter()
        (filter.resources, filter.recordedSince) = (.all, soughtTime)
        var request = SliceRequest(
            from: cursor, until: nil, form: .records, byteLimit: Self.sliceBytes, filter: filter)
        if soughtTime != nil { request.matchLimit = 1 }
        return request
    }

    /// nil if no node answered. After a failure it asks again at the next poll.
    mutating func take(_ slice: Slice?) {
        guard let time = askedAt else { return }
        askedAt = nil
        guard let slice else { return }
        let records: SliceRecords
        do throws(MonitorFault) { records = try SliceRecords(slice, now: time, isNew: true) } catch
        {
            fault = error
            return
        }
        (fault, end) = (nil, slice.head.end)
        let next: Sequence = min(max(cursor, slice.head.next), .greatest)
        if next < end { hurry() }
        guard soughtTime == nil else {
            cursor = records.items.first?.sequence ?? next
            if !records.items.isEmpty || next >= end { soughtTime = nil }
            return hurry()
        }
        goal = goal ?? (end, time)
        (batch, offset, batchEnd) = (records, 0, next)
        finishBatch()
    }

    var current: SliceRecords.Item? { batch?.items[offset] }

    /// `current` has been dealt with.
    mutating func step() {
        guard let item = current else { return }
        (cursor, logged) = (item.sequence.advanced(by: 1), max(logged, item.recordedAt))
        offset += 1
        finishBatch()
    }

    private mutating func finishBatch() {
        if offset == batch?.items.count { (cursor, batch) = (batchEnd, nil) }
    }

    var hasCaughtUp: Bool { batch == nil && goal.map { cursor >= $0.end } ?? false }

    /// Once after it has caught up: a time before which no acknowledged event is left to hand out.
    mutating func takeCaughtUpTime() -> Timestamp? {
        hasCaughtUp ? goal.take()?.time : nil
    }

    /// Only right after it has caught up.
    mutating func rewind(to sequence: Sequence) {
        precondition(batch == nil && askedAt == nil, "a rewind during a read")
        cursor = min(cursor, sequence)
        hurry()
    }

    mutating func hurry() { pollAt = .zero }
}
