import Bytes
import ClusterClient
import Gateway
import HTTPWire
import Linux
import Records

// Bulk posts, from their body to their lines.

extension GatewayServer {
    /// `isDryRun`: events are read, and none is recorded.
    func beginBulk(
        _ credential: Credential, _ options: BulkOptions, isDryRun: Bool,
        _ connection: ClientConnection, now: Instant
    ) {
        let isArray = BulkParsing.isArray(connection.http.head, connection.http.bytes.span)
        let agents = connection.http.head.list("user-agent", in: connection.http.bytes.span)
        do throws(Refusal) {
            let (bytes, body) = connection.http.takeBody()
            let reading = try BulkParsing(
                bytes, in: body, isArray: isArray, credential: credential, options: options,
                isStrict: connection.http.handling.isStrict)
            let bulk = BulkExchange(
                reading: reading, isDryRun: isDryRun, window: cluster.bulkWindow)
            bulk.isFromCommand = agents.first?.hasPrefix("daybook/") == true
            connection.bulkReservation = Self.reservation(forBody: body.count)
            begin(.bulk(bulk), connection)
        } catch {
            return refuse(error, on: .native, connection, now: now)
        }
        continueBulk(connection, now: now)
    }

    /// Adds the lines of a decided window to the response, and reads a piece of the next one. Further
    /// pieces come through the queue (`canGoOn`).
    func continueBulk(_ connection: ClientConnection, now: Instant) {
        guard case .bulk(let bulk) = connection.exchange, !bulk.awaitsReceipts else { return }
        if !bulk.isValidated {
            guard judge(bulk, connection, now: now) else { return }
            bulk.isValidated = true
        }
        if bulk.isFull {
            let isMemoryShort =
                bulkBytes > configuration.memory.bulkBytes
                && bulk.heldBytes > connection.bulkReservation ?? 0
            for case .done(let line, let status) in bulk.lines {
                bulk.response.add(line, status, isMemoryShort: isMemoryShort)
            }
            if let (since, byteCount) = bulk.submitted {
                cluster.bulkWindow.completed(
                    byteCount: byteCount, nanoseconds: now.nanoseconds(since: since))
            }
            bulk.beginWindow(cluster.bulkWindow)
            if bulk.isAtEnd { return endBulk(bulk, connection, now: now) }
            guard reauthorize(connection, now: now) else { return }
        }
        if cluster.hasRoom {
            submitPiece(bulk, connection, now: now)
            if bulk.isFull { cluster.flush() }
        }
        queue(connection)
    }

    /// Whether the whole body is well-formed. If not, it is refused, or has its next turn later.
    private func judge(
        _ bulk: BulkExchange, _ connection: ClientConnection, now: Instant
    ) -> Bool {
        do throws(Refusal) {
            let end = Self.now.advanced(byNanoseconds: GatewayLimits.turnNanoseconds)
            var isWhole = false
            while !isWhole, Self.now < end {
                isWhole = try bulk.reading.check(byteCount: GatewayLimits.searchedBytes)
            }
            if !isWhole { queue(connection) }
            return isWhole
        } catch {
            refuse(error, on: .native, connection, now: now)
            return false
        }
    }

    private func endBulk(_ bulk: BulkExchange, _ connection: ClientConnection, now: Instant) {
        if let reason = bulk.lossReason, !bulk.isFromCommand {
            countRefusedPost(reason, of: connection, isPartial: bulk.hasRecorded)
        }
        let response: Response = bulk.response.answer(
            headers: Response.noStore + bulk.reading.options.headers,
            retryAfterSeconds: configuration.settings.retryAfterSeconds)
        respond(response, on: connection, now: now)
        // A long response stays in the budget of bulk requests, where only a stalled one is closed.
        if !connection.unsentBody.isEmpty { connection.bulkReservation = 0 }
    }

    /// Reads and submits events of the window, as many as fit into the request's part of a turn.
    private func submitPiece(
        _ bulk: BulkExchange, _ connection: ClientConnection, now: Instant
    ) {
        core.features.events.draft.removeAll(keepingCapacity: true)
        let end = Self.now.advanced(byNanoseconds: GatewayLimits.bulkNanosecondsPerTurn)
        while !bulk.isFull, Self.now < end {
            let start = core.features.events.draft.count
            switch bulk.reading.nextEvent(isDryRun: bulk.isDryRun, in: &core) {
            case .end: bulk.isAtEnd = true
            case .unfinished: continue
            case .refused(let refusal): refuse(refusal, bulk)
            case .event where bulk.isDryRun:
                var line: [UInt8] = []
                core.features.events.appendLine(ofDraftAt: start, to: &line)
                bulk.add(line, .actionSuccessful)
            case .event(let uniqueID, let expected, let refusalOfNew):
                if bulk.needsRetry {
                    core.features.events.draft.removeLast(core.features.events.draft.count - start)
                    let reason = "An earlier event of this request failed. Send all of it again."
                    refuse(Refusal(.notReady, reason), bulk)
                    continue
                }
                let record: Range<Int> = start..<core.features.events.draft.count
                cluster.append(
                    core.features.events.draft, record, expected: expected,
                    exchange: connection.exchangeID, item: bulk.lines.count, expectsMore: true,
                    now: now)
                bulk.add(
                    waiting: uniqueID, refusalOfNew: refusalOfNew,
                    byteCount: record.count, now: now)
            }
        }
    }

    private func refuse(_ refusal: Refusal, _ bulk: BulkExchange) {
        if !bulk.isDryRun { metrics.refusedEvents += 1 }
        bulk.note(refusal)
        var line: [UInt8] = []
        ReceiptResponse.appendLine(refusal, to: &line)
        bulk.add(line, refusal.status)
    }
}
