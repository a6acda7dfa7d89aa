import ExportFormat
import Ledger
package import PeerWire
package import Records

// Invariants:
// - at most one slice is requested at a time, and only a failed one again without room for output
// - rows that wait for `querySent` are written before any other input has an effect
// - no row is written unless the reader's access was checked after its slice arrived
// - a failure before `begin` is a refusal, and after it an abort; only a complete response has `end`
// - a reader is told if events that it asked for may have expired: by a header, a row or the ending
// - after the action that finishes the request, no input has any effect

/// A response that is read from the log slice by slice: a replay, a page of a subscription, an export.
///
/// A followed stream never moves to a follower, which may not have applied an erasure that the leader
/// has acknowledged.
///
/// A subscription's page starts at the position in the gateway's directory, which may lag. The leader
/// sends the directory's changes before the first slice, so the page is planned again, once, if they
/// show another position or lease. A gateway that is current pays no further round trip.
package struct Replay: GatewayReader {
    enum Phase: Equatable {
        /// Reading backwards, for `newest`.
        case seekingStart
        /// The response has not begun, so an error can still have its status.
        case awaitingFirstRows
        case streaming
        case finished
    }

    /// Empty slices do not start the response during this time, because the next slice may hit
    /// damage.
    static let holdBackNanoseconds: UInt64 = 1_000_000_000
    /// How long a followed stream retries after its first failure. A little less than the default
    /// request deadline, so that the second timeout ends it.
    static let stallNanoseconds: UInt64 = 4_500_000_000

    private(set) var phase: Phase
    private var access: EventAccess
    private var cursor: ReplayCursor
    private var output: ReplayOutput
    private var sliceSize: SliceSize = .init()
    /// Whether it waits for new events.
    package let follows: Bool
    private let isStale: Bool
    /// The first slice must hold what is recorded through here.
    private let after: Sequence?
    /// The sequence in `Last-Event-ID`.
    private let lastEvent: Sequence?
    /// Whether the same request would start elsewhere later.
    private let startsAtEnd: Bool
    /// A page stops waiting when its subscription is reset.
    private let lease: LeaseRecord?
    private let checksLease: Bool
    private let holdsBackUntil: Instant
    private var isAsking: Bool = false
    /// The last slice, from the request for the next one until `querySent`.
    private var unwritten: (rows: [UInt8], head: RowsHead)?
    /// When a slice first failed to come; nil while the stream advances or has nothing to send.
    private var stalledSince: Instant?

    /// `cluster`: its public name.
    package init(_ plan: ReplayPlan, cluster: Identifier, now: Instant) {
        phase = plan.newest == nil ? .awaitingFirstRows : .seekingStart
        access = plan.access
        cursor = ReplayCursor(plan)
        output = ReplayOutput(plan.form, cluster: cluster, now: now)
        follows = plan.follow
        isStale = plan.stale
        after = plan.after
        lastEvent = plan.lastEvent
        lease = plan.lease
        checksLease = plan.checksLease
        startsAtEnd = plan.newest != nil
        holdsBackUntil = now.advanced(byNanoseconds: Self.holdBackNanoseconds)
    }

    package var firstQuestion: Query.Subject? { nil }

    package var stream: StreamState? {
        let (page, silence) = (output.form.pageDeadline, output.keepAliveAt)
        return StreamState(
            isEndless: follows && !output.form.isPage, follows: follows,
            awaitsQuerySent: unwritten != nil,
            awaitsFirstSlice: phase != .streaming && isAsking,
            nextTick: page.map { min($0, silence ?? $0) } ?? silence)
    }

    package var heldBytes: Int { output.form.heldBytes + cursor.heldBytes }

    package var follower: Follower? {
        // A page that has not reached the end of the log is over as soon as it does.
        guard phase == .streaming, follows, cursor.isShareable,
            cursor.range.waits || !output.form.isPage
        else { return nil }
        return Follower(
            request: cursor.range, access: access, isStale: isStale, logEnd: cursor.logEnd,
            lease: lease)
    }

    package var readsAhead: Bool {
        sliceSize.readsAhead && !cursor.isFinished
            && mayEnlarge(cursor.request(reach: access.reach))
    }

    /// Whether the first slice shows the true end of the log, and not that of a node that lags.
    private var seesEnd: Bool { !isStale && after == nil }

    package mutating func step(
        _ input: ReadInput, _ context: ReaderContext, _ state: GatewayState,
        into actions: inout [ExchangeAction]
    ) {
        if let slice = unwritten {
            unwritten = nil
            write(slice.rows, slice.head, context.time.now, state, &actions)
        }
        guard phase != .finished else { return }
        switch input {
        case .start(isHead: true):
            // The length is unknown, so the head is that of a stream (RFC 9110 section 8.6).
            actions.append(.begin(StreamHead(uncompressed: output.form.contentType)))
            finish(with: .end, &actions)
        case .start(isHead: false), .outputDrained:
            if !isAsking { ask(&actions) }
        case .slice(let slice):
            guard reauthorize(context, state, &actions) else { return }
            take(slice, isDrained: false, context, state, &actions)
        case .sliceWhileDrained(let slice):
            guard reauthorize(context, state, &actions) else { return }
            take(slice, isDrained: true, context, state, &actions)
        case .querySent, .fetched, .computed, .receipt: break
        case .sliceFailed: retry(or: Refusal(.notReady), context, &actions)
        case .sliceRefused(let refusal): fail(refusal, &actions)
        case .sliceUnsupported: fail(.olderNode(context), &actions)
        case .tick:
            if reauthorize(context, state, &actions) {
                keepAlive(context.time.now, state, &actions)
            }
        case .skipped(let next, let logEnd):
            stalledSince = nil
            cursor.skip(to: next, logEnd: logEnd)
            actions.append(.noteLogEnd(logEnd))
        }
    }

    // MARK: Reading

    private mutating func ask(_ actions: inout [ExchangeAction]) {
        isAsking = true
        let hasBegun: Bool = phase == .streaming
        let consistency: Query.Consistency =
            hasBegun && !isStale ? .after(cursor.logEnd) : .of(stale: isStale, after: after)
        var request: SliceRequest = cursor.request(reach: access.reach)
        if mayEnlarge(request) || output.form.isPage { request.byteLimit = sliceSize.bytes }
        if let count = output.form.wantedCount { request.matchLimit = count }
        actions.append(.query(consistency, request, anywhere: !hasBegun && after != nil))
    }

    /// Whether the response is the same wherever such slices end. A row for expired events ends with
    /// its slice.
    private func mayEnlarge(_ request: SliceRequest) -> Bool {
        let isPlainExport: Bool =
            request.form == .export && !request.export.includesRemoved
            && !request.export.listsRevisions
        return !follows && output.form.ignoresSliceEnds && (request.form == .rows || isPlainExport)
    }

    /// Checks the reader's access against the present directory. False if it has ended or changed.
    private mutating func reauthorize(
        _ context: ReaderContext, _ state: GatewayState, _ actions: inout [ExchangeAction]
    ) -> Bool {
        do throws(Refusal) {
            let reach: EventReach = try access.renewedReach(
                isStale: isStale || context.wasPaused, at: context.time, state)
            guard reach != access.reach else { return true }
            // The slice under way was selected by the old reach, so it is requested again.
            (access.reach, isAsking) = (reach, false)
            cursor.restrict(to: reach)
            actions.append(.cancelReads)
        } catch {
            fail(error, &actions)
        }
        return false
    }

    private mutating func take(
        _ slice: Slice, isDrained: Bool, _ context: ReaderContext, _ state: GatewayState,
        _ actions: inout [ExchangeAction]
    ) {
        isAsking = false
        // The first slice has brought the directory up to date, as in a `DirectoryCheck`.
        if checksLease, phase != .streaming, let lease,
            state.directory?.lease(of: lease.subject) != lease
        {
            phase = .finished
            actions += DirectoryCheck.planAgain
            return
        }
        guard slice.head.outcome == .found else {
            let location = String(decoding: slice.rows, as: UTF8.self)
            actions.append(
                .log(isError: true, "a replay met damage", fields: [("where", location)]))
            return retry(or: Refusal(damage: slice.rows), context, &actions)
        }
        stalledSince = nil
        if phase != .streaming, let refusal = refusalOfPosition(slice.head) {
            return fail(refusal, &actions)
        }
        if phase == .streaming, output.form.isBare, cursor.isOvertaken(by: slice.head) {
            // Only a header can tell it, which it gets when it continues.
            let message = "broke off a replay: events expired before it sent them"
            actions.append(
                .log(isError: false, message, fields: [("sequence", "\(cursor.range.from)")]))
            return fail(Refusal(.notReady), &actions)
        }
        if !context.isGzip {
            sliceSize.note(logEnd: slice.head.end, isDrained: isDrained, now: context.time.now)
        }
        // So that the acknowledgement of this page needs no `PositionCheck`.
        actions.append(.noteLogEnd(slice.head.end))
        switch cursor.take(slice, hasBegun: phase == .streaming) {
        case .malformed:
            actions.append(.log(isError: true, "a node sent a malformed slice of an export"))
            fail(Refusal(.applicationCrash), &actions)
        case .preparing:
            if phase == .seekingStart, !cursor.isSeekingStart { phase = .awaitingFirstRows }
        case .rows(let rows):
            output.note(rows, last: rows.isEmpty ? nil : slice.places.last?.sequence)
            // A follower's next request may go to a `TailReader` instead of a node.
            if isDrained, phase == .streaming, !follows, !cursor.isFinished {
                unwritten = (rows, slice.head)
                ask(&actions)
            } else {
                write(rows, slice.head, context.time.now, state, &actions)
            }
        }
    }

    /// Refuses an `after`, a `Last-Event-ID` or the position of a copy that is beyond the end of the log.
    private func refusalOfPosition(_ head: RowsHead) -> Refusal? {
        ReadResponse.refusal(of: after, head)
            ?? (seesEnd ? RemovalsParameter.refusal(of: cursor.range, head) : nil)
            ?? LogValidation.refusal(ofLastEvent: seesEnd ? lastEvent : nil, head)
    }

    /// A followed stream asks again until it has stalled for too long; other replays end at once. It
    /// does not move to a follower, which may not have applied an erasure yet.
    private mutating func retry(
        or refusal: Refusal, _ context: ReaderContext, _ actions: inout [ExchangeAction]
    ) {
        let now: Instant = context.time.now
        // A node holds a waiting read for longer than a short request deadline. That is no stall if
        // the leader confirms that there is nothing to send.
        let isIdle: Bool =
            cursor.range.waits && (context.leaderEnd.map { $0 <= cursor.range.from } ?? false)
        stalledSince = isIdle ? nil : stalledSince ?? now
        let stalled: UInt64 = now.nanoseconds(since: stalledSince ?? now)
        if phase == .streaming, follows, stalled < Self.stallNanoseconds {
            ask(&actions)
        } else {
            fail(refusal, &actions)
        }
    }

    // MARK: Writing

    private mutating func write(
        _ rows: [UInt8], _ head: RowsHead, _ now: Instant, _ state: GatewayState,
        _ actions: inout [ExchangeAction]
    ) {
        if phase != .streaming {
            if rows.isEmpty, cursor.isFinished, output.form.isEventStream, lastEvent != nil {
                // Only this status keeps an EventSource from asking again for ever.
                let empty = Response(status: 204, contentType: nil, body: [])
                return finish(with: .respond(empty), &actions)
            }
            guard !rows.isEmpty || follows || cursor.isFinished || now >= holdsBackUntil else {
                return
            }
            begin(head, now, &actions)
            output.announceExpiry(cursor, now: now, &actions)
            if startsAtEnd, rows.isEmpty { output.announce(cursor, now: now, &actions) }
        }
        guard !output.form.isParquet else { return write(part: rows, now, state, &actions) }
        let named: [UInt8] =
            output.form.omitsNames
            ? rows : WriterNames.named(rows, for: access.credential, now: now, state)
        actions.append(.countReplayed(bytes: named.count))
        if let unproven = output.write(named, now: now, &actions) {
            let message = "broke off a tar export: an event was removed while it ran"
            actions.append(.log(isError: false, message, fields: [("sequence", "\(unproven)")]))
            return fail(Refusal(.notReady), &actions)
        }
        if cursor.isFinished || output.form.isOver(isAtEnd: head.next >= head.end, now: now) {
            complete(now, &actions)
        }
    }

    private mutating func write(
        part: [UInt8], _ now: Instant, _ state: GatewayState, _ actions: inout [ExchangeAction]
    ) {
        let names: WriterNames? =
            output.form.omitsNames ? nil : WriterNames(for: access.credential, now: now, state)
        if let reason = output.write(part: part, names, now: now, &actions) {
            let message = "broke off a Parquet export"
            actions.append(.log(isError: true, message, fields: [("reason", "\(reason)")]))
            return fail(Refusal(.applicationCrash), &actions)
        }
        if cursor.isFinished { complete(now, &actions) }
    }

    private mutating func begin(_ head: RowsHead, _ now: Instant, _ actions: inout [ExchangeAction])
    {
        phase = .streaming
        output.sentAt = now
        let stale: [(StaticString, String)] = ReadResponse.staleHeaders(head, isStale: isStale)
        var headers: [(StaticString, String)] =
            stale + output.form.headers(until: cursor.range.until)
        headers += cursor.horizon?.headers(cursor.missing) ?? []
        headers += cursor.missing.headers
        headers += WrittenByParameter.headers(of: cursor.range.filter)
        if let query = output.form.query {
            headers += RequestedQuery.headers(time: query.time, remark: query.remark)
        }
        if cursor.range.filter.wantsRemovals { headers.append(RemovalsParameter.header) }
        if seesEnd { headers += LogValidation.endHeaders(from: cursor.range.from, head) }
        let stream = StreamHead(
            contentType: output.form.contentType, headers: headers,
            codingIndex: output.form.isParquet ? nil : stale.count,
            waitsForEvents: follows)
        actions.append(.begin(stream))
    }

    /// Ends a page whose time to wait is over, and shows other readers that the stream is alive.
    private mutating func keepAlive(
        _ now: Instant, _ state: GatewayState, _ actions: inout [ExchangeAction]
    ) {
        guard phase == .streaming else { return }
        if follows,
            state.isOutdated(lease) || output.form.isOver(isAtEnd: cursor.range.waits, now: now)
        {
            complete(now, &actions)
        } else {
            output.keepAlive(cursor, now: now, &actions)
        }
    }

    // MARK: Ending

    private mutating func complete(_ now: Instant, _ actions: inout [ExchangeAction]) {
        // The node may be waiting for events.
        if isAsking { actions.append(.cancelReads) }
        output.writeEnding(cursor, now: now, &actions)
        finish(with: .end, &actions)
    }

    private mutating func fail(_ refusal: Refusal, _ actions: inout [ExchangeAction]) {
        actions.append(.cancelReads)
        finish(with: phase == .streaming ? .abort : .refuse(refusal), &actions)
    }

    private mutating func finish(with last: ExchangeAction, _ actions: inout [ExchangeAction]) {
        phase = .finished
        actions.append(last)
    }
}
