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
                reading: reading, isDryRun: isDryRun, isStrict: connection.http.handling.isStrict,
                window: cluster.bulkWindow)
            bulk.isFromCommand = agents.first?.hasPrefix("daybook/") == true
            begin(.bulk(bulk), connection)
        } catch {
            return refuse(error, on: .native, connection, now: now)
        }
        continueBulk(connection, now: now)
    }

    /// Writes the lines of a decided window, and reads a piece of the next one if the client takes its
    /// answers. Further pieces come through the queue (`canGoOn`).
    func continueBulk(_ connection: ClientConnection, now: Instant) {
        guard case .bulk(let bulk) = connection.exchange, !bulk.awaitsReceipts else { return }
        if !bulk.isValidated {
            guard judge(bulk, connection, now: now) else { return }
            bulk.isValidated = true
            bulk.hasBegun = bulk.held == nil
            if bulk.hasBegun { beginStream(connection, headers(of: bulk), now: now) }
        }
        if bulk.isFull {
            writeWindow(bulk, connection, now: now)
            if let (since, byteCount) = bulk.submitted {
                cluster.bulkWindow.completed(
                    byteCount: byteCount, nanoseconds: now.nanoseconds(since: since))
            }
            bulk.beginWindow(cluster.bulkWindow)
            if bulk.isAtEnd { return endBulk(bulk, connection, now: now) }
            guard reauthorize(connection, now: now) else { return }
        }
        if cluster.hasRoom, connection.http.pendingOutput < GatewayLimits.replayOutputBytes {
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

    private func headers(of bulk: BulkExchange) -> [(StaticString, String)] {
        Response.noStore + bulk.reading.options.headers
    }

    /// Sends the lines of a decided window, or holds them back for a strict request.
    private func writeWindow(_ bulk: BulkExchange, _ connection: ClientConnection, now: Instant) {
        guard bulk.hasBegun else {
            let isMemoryShort: Bool = bulkBytes >= configuration.memory.bulkBytes
            for case .done(let line, let status) in bulk.lines {
                bulk.held?.add(line, status, isMemoryShort: isMemoryShort)
            }
            return
        }
        var chunk: [UInt8] = []
        for case .done(let line, _) in bulk.lines { chunk.append(contentsOf: line) }
        writeChunk(chunk, connection, now: now)
    }

    private func endBulk(_ bulk: BulkExchange, _ connection: ClientConnection, now: Instant) {
        if let reason = bulk.lossReason, !bulk.isFromCommand {
            countRefusedPost(reason, of: connection, isPartial: bulk.hasRecorded)
        }
        if let held = bulk.held {
            let answer: Response = held.answer(
                headers: headers(of: bulk),
                retryAfterSeconds: configuration.settings.retryAfterSeconds)
            respond(answer, on: connection, now: now)
        } else {
            connection.exchange = .none
            endStream(connection, now: now)
            forgetHeld(connection)
        }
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
                if let reason = bulk.reasonToHoldBack(uniqueID) {
                    core.features.events.draft.removeLast(core.features.events.draft.count - start)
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
