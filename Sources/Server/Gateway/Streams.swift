import Bytes
import ClusterClient
import Gateway
import HTTPWire
import Ledger
import Linux
import PeerWire
import Records

// Answers that come in pieces, and replays.

extension GatewayServer {
    func beginStream(
        _ connection: ClientConnection, as type: StaticString = "application/x-ndjson",
        _ headers: [(StaticString, String)] = [], now: Instant
    ) {
        metrics.answered(status: 200)
        connection.access?.status = 200
        connection.http.date = date.text
        connection.http.beginStream(
            status: 200, contentType: type, extraHeaders: headers, now: now.nanoseconds)
    }

    /// Sends a chunk, packed or not.
    func writeChunk(_ chunk: [UInt8], _ connection: ClientConnection, now: Instant) {
        connection.access?.answerBytes += chunk.count
        connection.http.writeChunk(chunk.span, now: now.nanoseconds)
    }

    func endStream(_ connection: ClientConnection, now: Instant) {
        if connection.packer != nil {
            writeChunk(endPacking(connection), connection, now: now)
        }
        connection.http.endStream(now: now.nanoseconds)
        writeAccess(connection, isWhole: true, now: now)
    }

    // MARK: Replay

    /// Asks what an export has to know next.
    func ask(for period: PeriodAdmission, _ connection: ClientConnection, now: Instant) {
        let rules: LogRules? = cluster.nodes.compactMap { $0.status?.rules.version }.max()
        let refusal: Refusal? = if let rules { period.refusal(under: rules) } else { nil }
        if let refusal { return breakOff(connection, refusal, hasBegun: false, now: now) }
        begin(.period(period), connection)
        if let read = period.nextRead {
            cluster.query(.linearizable, .slice(read), exchange: connection.exchangeID, now: now)
        } else {
            cluster.fetch(
                .tree(period.question), from: nil, exchange: connection.exchangeID, now: now)
        }
    }

    /// `take` hands a node's response to the export.
    func goOn(
        with period: PeriodAdmission, _ connection: ClientConnection, now: Instant,
        take: (inout PeriodAdmission) throws(Refusal) -> ReplayAdmission?
    ) {
        var period = period
        do throws(Refusal) {
            guard let replay = try take(&period) else {
                return ask(for: period, connection, now: now)
            }
            beginReplay(replay, connection, now: now)
        } catch {
            if error.status == .notReady, !period.hasWaited,
                awaitsProof(of: period.awaited, for: .export(period), connection, now: now)
            {
                return
            }
            respond(
                core.refuse(error, on: .native, requestID: connection.requestID), on: connection,
                now: now)
        }
        drive(connection, now: now)
    }

    func beginReplay(
        _ admission: ReplayAdmission, _ connection: ClientConnection, now: Instant
    ) {
        guard connection.http.head.method != .head else {
            // The length is unknown, so the head is that of a stream (RFC 9110 section 8.6).
            begin(.none, connection)
            beginStream(connection, as: admission.form.contentType, Answer.noStore, now: now)
            endStream(connection, now: now)
            return queue(connection)
        }
        let replay = ReplayExchange(admission, now: now)
        begin(.replay(replay), connection)
        ask(connection, now: now)
    }

    /// Asks for the next slice. False when it was asked for before.
    @discardableResult
    private func ask(_ connection: ClientConnection, now: Instant) -> Bool {
        guard case .replay(var replay) = connection.exchange, !replay.isAsking else {
            return false
        }
        replay.isAsking = true
        let isFirst = !replay.hasBegun
        let consistency: Query.Consistency =
            isFirst || replay.stale
            ? .of(stale: replay.stale, after: replay.after) : .after(replay.known)
        cluster.query(
            consistency, .slice(replay.question), anywhere: isFirst && replay.after != nil,
            exchange: connection.exchangeID, now: now)
        connection.exchange = .replay(replay)
        return true
    }

    /// The leader runs an older release. True if the connection has an export that continues anyway.
    func fallBackExport(_ connection: ClientConnection, now: Instant) -> Bool {
        guard case .replay(var replay) = connection.exchange, replay.export?.fallBack() == true
        else { return false }
        replay.isAsking = false
        connection.exchange = .replay(replay)
        return ask(connection, now: now)
    }

    func continueReplay(_ slice: Slice, _ connection: ClientConnection, now: Instant) {
        let head = slice.head
        guard judgeAgain(connection, now: now),
            case .replay(var replay) = connection.exchange
        else { return }
        replay.isAsking = false
        replay.stalledSince = nil
        if let refusal = refusal(of: slice, for: replay) {
            connection.exchange = .replay(replay)
            return failReplay(connection, refusal, now: now)
        }
        // So that the acknowledgement of this page needs no `PositionCheck`.
        core.logEnd = max(core.logEnd, head.end)
        switch replay.take(slice) {
        case .malformed:
            log.write(.error, "a node sent a malformed slice of an export")
            breakOff(connection, Refusal(.applicationCrash), hasBegun: replay.hasBegun, now: now)
        case .preparing:
            connection.exchange = .replay(replay)
            afterFlush(connection, now: now)
        case .rows(let rows): write(rows, head, replay, connection, now: now)
        }
    }

    private func refusal(of slice: Slice, for replay: ReplayExchange) -> Refusal? {
        guard slice.head.outcome == .found else {
            let text = String(decoding: slice.rows, as: UTF8.self)
            log.write(.error, "a replay met damage", [("where", text)])
            return Refusal(.applicationCrash, "What is stored there is damaged: \(text)")
        }
        guard !replay.hasBegun else { return nil }
        let lastEvent: Sequence? = replay.seesEnd ? replay.lastEvent : nil
        return GatewayCore.refusal(of: replay.after, slice.head)
            ?? GatewayCore.refusal(ofLastEvent: lastEvent, slice.head)
    }

    private func write(
        _ rows: [UInt8], _ head: RowsHead, _ replay: ReplayExchange, _ connection: ClientConnection,
        now: Instant
    ) {
        var (rows, replay) = (rows, replay)
        if !replay.hasBegun, rows.isEmpty, replay.isAtUntil, replay.form.isEventStream,
            replay.lastEvent != nil
        {
            // Only this status keeps an EventSource from asking again for ever.
            begin(.none, connection)
            respond(Answer(status: 204, contentType: nil, body: []), on: connection, now: now)
            return drive(connection, now: now)
        }
        if !replay.hasBegun,
            !rows.isEmpty || replay.follow || replay.isAtUntil || now >= replay.holdsBackUntil
        {
            (replay.hasBegun, replay.sentAt) = (true, now)
            beginStream(of: replay, head, connection, now: now)
            if replay.beginsAtEnd, rows.isEmpty {
                send(replay.announcePosition(), &replay, connection, now: now)
            }
        }
        if !replay.form.omitsNames { rows = core.named(rows, for: replay.access.credential) }
        metrics.replayedBytes += UInt64(rows.count)
        if replay.hasBegun {
            rows = replay.form.written(rows, cluster: clusterName)
            if let sequence = replay.form.unprovenEvent {
                log.write(
                    .warning, "broke off a complete export: an event was removed while it ran",
                    [("sequence", "\(sequence)")])
                return breakOff(connection, Refusal(.notReady), hasBegun: true, now: now)
            }
            send(rows, &replay, connection, now: now)
        }
        connection.exchange = .replay(replay)
        queue(connection)
        if replay.isAtUntil || replay.form.isOver(isAtEnd: head.next >= head.end, now: now) {
            return finishReplay(connection, now: now)
        }
        afterFlush(connection, now: now)
    }

    private func beginStream(
        of replay: ReplayExchange, _ head: RowsHead, _ connection: ClientConnection, now: Instant
    ) {
        connection.packer = packer(for: connection)
        var headers: [(StaticString, String)] = core.staleHeaders(head, isStale: replay.stale)
        headers += codingHeaders(connection.packer)
        headers += replay.form.headers(until: replay.slice.until)
        if replay.seesEnd { headers += GatewayCore.endHeaders(from: replay.slice.from, head) }
        beginStream(connection, as: replay.form.contentType, headers, now: now)
    }

    /// Ends an answer that is whole.
    private func finishReplay(_ connection: ClientConnection, now: Instant) {
        guard case .replay(var replay) = connection.exchange else { return }
        // The node may be waiting for events.
        if replay.isAsking { cluster.abandon(connection.exchangeID) }
        // With an id an EventSource gets 204 when it reconnects.
        if !replay.hasRows { send(replay.announcePosition(), &replay, connection, now: now) }
        let leftOut: LeftOut? = replay.export?.leftOut
        let ending: [UInt8] = replay.form.ending(before: replay.slice.from, leftOut: leftOut)
        send(ending, &replay, connection, now: now)
        begin(.none, connection)
        endStream(connection, now: now)
        drive(connection, now: now)
    }

    private func send(
        _ bytes: [UInt8], _ replay: inout ReplayExchange, _ connection: ClientConnection,
        now: Instant
    ) {
        guard !bytes.isEmpty else { return }
        writeChunk(pack(bytes[...], connection), connection, now: now)
        replay.sentAt = now
    }

    /// Ends a page whose time to wait is over, and tells others who wait for rows that the stream is there.
    func keepAlive(_ connection: ClientConnection, now: Instant) {
        if case .replay(let replay) = connection.exchange, replay.hasBegun, replay.follow,
            replay.form.isOver(isAtEnd: replay.slice.waits, now: now)
        {
            return finishReplay(connection, now: now)
        }
        guard case .replay(var replay) = connection.exchange, replay.hasBegun,
            now.nanoseconds(since: replay.sentAt) >= StreamForm.aliveNanoseconds,
            let sign = replay.form.signOfLife
        else { return }
        send(replay.announcePosition() + sign, &replay, connection, now: now)
        connection.exchange = .replay(replay)
        queue(connection)
    }

    /// Replaces a 503, at which an EventSource would give up, by a stream that is broken off at once.
    /// So no other client takes it for complete. False for other requests.
    func askEventSourceToRetry(_ connection: ClientConnection, now: Instant) -> Bool {
        guard connection.http.canStream,
            EventStream.canRetry(connection.http.head, connection.http.bytes.span)
        else { return false }
        beginStream(connection, as: "text/event-stream", Answer.noStore, now: now)
        writeChunk(EventStream.retry, connection, now: now)
        breakOff(connection, Refusal(.notReady), hasBegun: true, now: now)
        return true
    }

    /// Output was written: a replay that waited for room asks for its next slice. True when one did.
    @discardableResult
    func afterFlush(_ connection: ClientConnection, now: Instant) -> Bool {
        guard case .replay = connection.exchange,
            connection.http.pendingOutput < GatewayLimits.replayOutputBytes
        else { return false }
        return ask(connection, now: now)
    }

    /// A slice did not come. A followed stream asks again until it has stalled for too long; other
    /// replays end at once. It does not move to a follower, which may not have applied an erasure yet.
    func failReplay(
        _ connection: ClientConnection, _ refusal: Refusal = Refusal(.notReady), now: Instant
    ) {
        guard case .replay(var replay) = connection.exchange else { return }
        replay.isAsking = false
        let stalledSince: Instant = replay.stalledSince ?? now
        replay.stalledSince = isIdle(replay) ? nil : stalledSince
        connection.exchange = .replay(replay)
        let isStuck: Bool =
            replay.stalledSince != nil
            && now.nanoseconds(since: stalledSince) >= Self.stallNanoseconds
        if replay.hasBegun, replay.follow, !isStuck {
            ask(connection, now: now)
        } else {
            breakOff(connection, refusal, hasBegun: replay.hasBegun, now: now)
        }
    }

    /// How long a followed stream goes on asking after its first failure. A little less than the
    /// default request deadline, so that the second timeout ends it.
    private static let stallNanoseconds: UInt64 = 4_500_000_000

    /// Whether the leader confirms that there is nothing to send. A node holds a waiting read for
    /// longer than a short request deadline.
    private func isIdle(_ replay: ReplayExchange) -> Bool {
        let leader: NodeID? = cluster.leader
        guard let status = cluster.nodes.first(where: { $0.id == leader })?.status else {
            return false
        }
        return replay.slice.waits && status.nextSequence <= replay.slice.from
    }
}
