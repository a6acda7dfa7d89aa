import Bytes
import Crypto
import Ledger
import PeerWire
import Records

/// Reading and acknowledging a subscription's events. Reading needs its lease.
enum SubscriptionReading {
    /// `Retry-After` while another reader has a lease whose end only the leader knows.
    private static let leasePollSeconds: Int64 = 5

    /// Claims or renews the lease, then reads a page. After a claim the request is planned again.
    static func read(
        _ row: SubscriptionRow, _ request: Request, _ state: GatewayState,
        _ uses: inout WaitingSubscriptionUses
    ) throws(Refusal) -> RequestPlan {
        var page: EventPage = try requestedPage(of: row, request, state)
        page.canRestart = state.logRules.acceptsAnyAcknowledgement
        let access = try EventAccess(
            request.credential, to: .subscription(row.reach), state)
        var filter: EventFilter
        do throws(SubscriptionFilter.StoredConditionError) {
            filter = try SubscriptionFilter.filter(of: row, state)
        } catch {
            return unreadable(error.message, request)
        }
        let use: LeaseChange = row.lease.change(.hold, by: page.reader)
        guard row.reader == page.reader else {
            guard row.readUntil <= request.time.wall else { return inUse(row, request) }
            return try record(use, request, &uses)
        }
        // A renewal that finds no room is repeated with the next page.
        _ = uses.add(use, now: request.time.now)
        filter.reach = access.reach
        let slice = SliceRequest(
            from: row.position, until: nil, form: .rows, byteLimit: GatewayLimits.pageBytes,
            filter: filter)
        return .readLog(
            ReplayPlan(
                access: access, slice: slice, newest: nil, form: StreamForm(page), follow: true,
                stale: false, after: nil, copyBeganAt: row.copyBeganAt, lease: row.lease,
                checksLease: !request.memo.isDirectoryCurrent))
    }

    static func unreadable(_ cause: String, _ request: Request) -> RequestPlan {
        request.problem(
            409, "subscription-unreadable",
            "No events are returned, because \(cause). Check the application's time "
                + "zone and order of dates, or delete the subscription and create it again "
                + "from its `next_sequence`.")
    }

    static func acknowledge(
        _ row: SubscriptionRow, _ request: inout Request, _ bytes: Span<UInt8>,
        _ state: GatewayState,
        _ uses: inout WaitingSubscriptionUses
    ) throws(Refusal) -> RequestPlan {
        try request.readBody(bytes)
        let reader: Identifier? = request.parameters.text(.lease).flatMap { Identifier($0) }
        if reader == nil { request.parameters.fault(.lease, .unrecognized, "that of the page") }
        let last: Int64? = request.parameters.number(
            .sequence, in: 0...Int64(Sequence.greatest.value - 1), bytes)
        if last == nil {
            request.parameters.fault(.sequence, .missing, "that of the page, or of an event in it")
        }
        let generation = request.parameters.number(.generation, in: 0...Int64.max, bytes)
        try request.parameters.validateInDeclaredOrder()
        // The request has waited, and its restart row has moved the subscription to 0.
        if let arrival = request.memo.generation, arrival != row.generation, row.hasRestarted {
            return .subscription(row.name, of: row.application)
        }
        if let generation, generation != row.generation.number {
            return request.problem(
                409, "subscription-reset", "It was reset after that page. Read the next page.")
        }
        // While the request waits, a reset may come, and the reader may claim its lease again.
        let arrival = request.memo.generation ?? row.generation
        request.memo.generation = arrival
        // Without a generation, only the lease shows that the page is from after the last reset.
        let needsLease: Bool = generation == nil || !state.logRules.acceptsAnyAcknowledgement
        guard let reader, let last, row.reader == reader || !needsLease, arrival == row.generation
        else {
            return inUse(row, request)
        }
        let position = Sequence(UInt64(last) + 1)
        guard position > row.position else { return .subscription(row.name, of: row.application) }
        if let check = PositionCheck.plan(for: position, parameter: "sequence", state) {
            return check
        }
        let use: LeaseChange =
            row.reader == reader
            ? row.lease.change(.hold, by: reader, position: position)
            : row.lease.acknowledgement(before: position)
        return try record(use, request, &uses)
    }

    /// An empty page as `lease`, `limit` and `wait` ask for it.
    private static func requestedPage(
        of row: SubscriptionRow, _ request: Request, _ state: GatewayState
    ) throws(Refusal) -> EventPage {
        var faults: [ParameterFault] = []
        let lease: String? = request.query.word("lease")
        let reader: Identifier? = lease.flatMap { Identifier($0) }
        if lease != nil, reader == nil {
            faults.append(ParameterFault("lease", .unrecognized, "that of the last page"))
        }
        let size: Int? = request.query.sequence("limit", &faults).map { Int(clamping: $0.value) }
        if let size, !(1...EventPage.largestSize).contains(size) {
            faults.append(ParameterFault("limit", .notAllowed, "1 to \(EventPage.largestSize)"))
        }
        let seconds: UInt64 = request.query.sequence("wait", &faults)?.value ?? 0
        if seconds > EventPage.longestWait {
            faults.append(ParameterFault("wait", .notAllowed, "0 to \(EventPage.longestWait)"))
        }
        guard faults.isEmpty else { throw Refusal.judging(faults) }
        return EventPage(
            reader: reader ?? newReader(request, state), generation: row.generation,
            size: size ?? EventPage.defaultSize,
            waiting: seconds * 1_000_000_000, now: request.time.now)
    }

    /// Derived from the request's id, so that it is the same when the request is planned again.
    private static func newReader(_ request: Request, _ state: GatewayState) -> Identifier {
        Identifier(state.hash.hash(request.credential.text + Array(request.id.utf8)).span, at: 0)
    }

    /// Makes the request wait until the directory shows the use.
    private static func record(
        _ use: LeaseChange, _ request: Request, _ uses: inout WaitingSubscriptionUses
    ) throws(Refusal) -> RequestPlan {
        guard uses.add(use, now: request.time.now) else {
            throw Refusal(
                .notReady, "Too many subscriptions are read at the moment. Send it again.")
        }
        return .awaitUse(request.credential.id)
    }

    /// The 409 for a request without the subscription's lease.
    private static func inUse(_ row: SubscriptionRow, _ request: Request) -> RequestPlan {
        let now: Timestamp = request.time.wall
        let hint: String = "If that was you, send the `lease` of its last page."
        var detail: String = "This is not the `lease` of its last page. Read a page to get one."
        var seconds: Int64 = 1
        if row.readUntil == .untilReleased {
            detail = "Another reader has it until a minute after its last request. \(hint)"
            seconds = leasePollSeconds
        } else if row.readUntil > now {
            detail = "Another reader has it until \(RFC3339.text(row.readUntil)). \(hint)"
            seconds = (row.readUntil.microseconds - now.microseconds) / 1_000_000 + 1
        }
        var response: Response = .problem(409, "subscription-in-use", detail, request.id)
        response.headers = [("Retry-After", "\(seconds)")]
        return .respond(response)
    }
}
