import ClusterClient
import Delivery
import Gateway
import Ledger
import PeerWire
import Records

// From what the cluster says to the request that waits for it.

extension GatewayServer {
    /// Hands every delivery to the connection that waits for it.
    func deliverAll(now: Instant) {
        guard !cluster.deliveries.isEmpty, !awaitsNewStatus(now: now) else { return }
        // Others may come meanwhile: they get the room of the last ones.
        var deliveries: [ClusterResult] = []
        swap(&deliveries, &spareDeliveries)
        swap(&deliveries, &cluster.deliveries)
        for delivery in deliveries where !deliverToTail(delivery, now: now) {
            if deliverToMonitors(delivery, now: now) || deliverToNotices(delivery, now: now) {
                continue
            }
            deliver(delivery, now: now)
        }
        deliveries.removeAll(keepingCapacity: true)
        spareDeliveries = deliveries
    }

    func connection(_ exchange: ExchangeID) -> ClientConnection? {
        let slot = Int(UInt32(truncatingIfNeeded: exchange.value))
        guard slot < slots.count, let connection = slots[slot],
            connection.exchangeID == exchange
        else { return nil }
        return connection
    }

    private func deliver(_ delivery: ClusterResult, now: Instant) {
        switch delivery {
        case .receipt(let exchange, let item, let receipt):
            count(receipt)
            guard let connection = connection(exchange) else { return }
            deliver(receipt, item: item, connection, now: now)
        case .notAppended(let exchange, let item, let why):
            metrics.refusedEvents += 1
            guard let connection = connection(exchange) else { return }
            deliverFailure(item: item, why, connection, now: now)
        case .rows(let exchange, let head, let rows):
            guard let connection = connection(exchange), reauthorize(connection, now: now) else {
                return
            }
            deliver(head, rows, connection, now: now)
        case .slice(let exchange, let slice):
            if SinkScheduler.isOfSink(exchange) {
                return sinks.desk.take(slice, of: exchange, now: now)
            }
            guard let connection = connection(exchange) else { return }
            deliver(slice, connection, now: now)
        case .noRows(let exchange):
            if SinkScheduler.isOfSink(exchange) {
                return sinks.desk.take(nil, of: exchange, now: now)
            }
            guard let connection = connection(exchange) else { return }
            failRead(connection, Refusal(.notReady), now: now)
        case .readCrashed(let exchange, let node):
            refuseRead(exchange, Refusal(readCrashed: node), now: now)
        case .unspoken(let exchange):
            guard let connection = connection(exchange) else { return }
            deliverUnspoken(connection, now: now)
        case .command(let exchange, let outcome):
            guard let connection = connection(exchange),
                case .command(let command) = connection.exchange
            else { return }
            if let version = core.state.directory?.version { loops.answered(by: version) }
            if awaitsMail(outcome, command, connection, now: now) { return }
            if let next = command.then, case .done = outcome {
                core.readAudit.noteRecorded(command, now: now)
                return carryOut(next, connection, now: now)
            }
            respond(
                CommandOutcomeResponse.response(
                    outcome, to: command, requestID: connection.requestID, core.state),
                on: connection,
                now: now)
        case .cluster(let exchange, let outcome, let wasSo):
            guard let connection = connection(exchange), case .cluster = connection.exchange else {
                return
            }
            switch outcome {
            case .holds, .caseHolds, .coverage, .estimate, .retention:
                if !revalidateCredential(connection, now: now) { return }
            // The outcome of a change is told in any case.
            default: break
            }
            respond(
                ClusterResponse.response(
                    outcome, wasSo: wasSo, requestID: connection.requestID, core.state),
                on: connection, now: now)
        case .fetched(let exchange, let item, let found):
            deliver(found, of: item, to: exchange, now: now)
        }
    }

    private func deliver(
        _ found: Fetched?, of item: FetchItem, to exchange: ExchangeID, now: Instant
    ) {
        if let place = WitnessPost.place(exchange) {
            return take(found, of: item, forWitness: place, now: now)
        }
        guard let connection = connection(exchange) else { return }
        if item.endsWithNote, holdForCosignatures(found, of: item, connection, now: now) {
            return
        }
        deliver(found, of: item, connection, now: now)
    }

    func deliver(
        _ found: Fetched?, of item: FetchItem, _ connection: ClientConnection, now: Instant
    ) {
        if case .period(let period) = connection.exchange, found?.outcome == .found {
            let bytes: [UInt8] = found?.bytes ?? []
            return advance(period, connection, now: now) { period throws(Refusal) in
                try period.take(bytes)
            }
        }
        if case .period = connection.exchange, found?.isExpired == true {
            let detail: String = "Events of this period have just expired. Try again."
            return refuse(Refusal(.notReady, detail), on: .native, connection, now: now)
        }
        // A new log, or one that has just got its key, is about to sign its first checkpoint.
        if case .period(let period) = connection.exchange, found?.outcome == .absent,
            cluster.nodes.contains(where: { $0.status?.signing?.keyID != nil }),
            awaitsSignature(of: period, connection, now: now)
        {
            return
        }
        if case .proof = connection.exchange {
            return advanceProofWait(.fetched(found), connection, now: now)
        }
        guard revalidateCredential(connection, now: now) else { return }
        respond(
            ClusterResponse.response(found, to: item, requestID: connection.requestID, core.state),
            on: connection,
            now: now)
    }

    private func count(_ receipt: Receipt) {
        switch receipt.verdict {
        case .appended: metrics.appendedEvents += 1
        case .duplicate, .erased: metrics.duplicateEvents += 1
        case .conflict, .tokenRefused, .foreign, .unjudged: metrics.refusedEvents += 1
        }
    }

    /// `isMailLate`: nil until mail that the event may owe was looked for.
    func deliver(
        _ receipt: Receipt, item: Int, _ connection: ClientConnection,
        isMailLate: Bool? = nil, now: Instant
    ) {
        if isMailLate == nil {
            if case .event(let event) = connection.exchange {
                metrics.appended(after: now.nanoseconds(since: connection.admittedAt))
                SettingWarnings.note(receipt, of: event, in: &core)
            }
            if awaitsMail(receipt, item: item, connection, now: now) { return }
        }
        switch connection.exchange {
        case .event(let event):
            let isMailLate = isMailLate ?? false
            if receipt.verdict == .appended || receipt.verdict == .duplicate,
                awaitsProof(
                    of: receipt.sequence, for: .post(receipt, event, isMailLate: isMailLate),
                    connection, now: now)
            {
                return
            }
            respond(to: receipt, of: event, isMailLate: isMailLate, on: connection, now: now)
        case .bulk(let bulk):
            guard case .waiting(let uniqueID, let refusalOfNew) = bulk.lines[item] else { return }
            var line: [UInt8] = []
            let status: Status = ReceiptResponse.appendLine(
                receipt, uniqueID: uniqueID, refusalOfNew: refusalOfNew,
                isMailLate: isMailLate ?? false, to: &line)
            if bulk.finish(item, line, status, isSettled: receipt.verdict != .unjudged) {
                continueBulk(connection, now: now)
            }
        case .none, .directory, .thread, .read, .command, .cluster, .index, .replay, .period,
            .position, .quotes,
            .proof:
            log.write(.error, "a receipt for a request that is no append")
        }
    }

    private func respond(
        to receipt: Receipt, of event: EventPlan, isMailLate: Bool, on connection: ClientConnection,
        now: Instant
    ) {
        do throws(Refusal) {
            let response: Response = try ReceiptResponse.response(
                receipt, event, isMailLate: isMailLate, proof: nil, requestID: connection.requestID)
            respond(response, on: connection, now: now)
        } catch {
            refuse(error, on: .compatible, connection, now: now)
        }
    }

    private func deliverFailure(
        item: Int, _ why: NotAppended, _ connection: ClientConnection, now: Instant
    ) {
        let refusal = Refusal(why)
        switch connection.exchange {
        case .event:
            refuse(refusal, on: .compatible, connection, now: now)
        case .bulk(let bulk):
            var line: [UInt8] = []
            ReceiptResponse.appendLine(refusal, to: &line)
            if bulk.finish(item, line, refusal.status, isSettled: false) {
                continueBulk(connection, now: now)
            }
        case .none, .directory, .thread, .read, .command, .cluster, .index, .replay, .period,
            .position, .quotes,
            .proof:
            log.write(.error, "a failed append for a request that is none")
        }
    }

    private func deliver(
        _ head: RowsHead, _ rows: [UInt8], _ connection: ClientConnection, now: Instant
    ) {
        switch connection.exchange {
        case .read(let read):
            respond(
                ReadResponse.response(
                    head, rows: rows, read, requestID: connection.requestID, now: now, core.state),
                on: connection, now: now)
        case .index: continueIndex(head, rows, connection, now: now) { $0.take(head, rows) }
        case .none, .directory, .thread, .event, .command, .cluster, .bulk, .replay, .period,
            .position, .quotes,
            .proof:
            log.write(.error, "rows for a request that is no read")
        }
    }

    private func deliver(_ slice: Slice, _ connection: ClientConnection, now: Instant) {
        // A switch would keep a second reference to the search, and each slice would copy its state.
        if connection.isSearching {
            guard reauthorize(connection, now: now) else { return }
            return continueIndex(slice.head, slice.rows, connection, now: now) { $0.take(slice) }
        }
        switch connection.exchange {
        case .replay: deliver(slice, toReplayOf: connection, now: now)
        case .position(let check): finish(check, slice.head, connection, now: now)
        case .quotes(let search): finish(search, slice, connection, now: now)
        case .period(let period):
            advance(period, connection, now: now) { period throws(Refusal) in
                try period.take(slice)
            }
        case .none, .directory, .thread, .event, .read, .command, .cluster, .bulk, .proof, .index:
            log.write(.error, "a slice for a request that reads none")
        }
    }

    /// Ends a read that is not to be sent again, even that of a client who follows.
    private func refuseRead(_ exchange: ExchangeID, _ refusal: Refusal, now: Instant) {
        if SinkScheduler.isOfSink(exchange) {
            return sinks.desk.refuseRead(of: exchange, refusal.message, now: now)
        }
        guard let connection = connection(exchange) else { return }
        guard case .replay = connection.exchange else {
            return failRead(connection, refusal, now: now)
        }
        advanceReplay(.sliceRefused(refusal), connection, now: now)
    }

    private func failRead(_ connection: ClientConnection, _ refusal: Refusal, now: Instant) {
        switch connection.exchange {
        case .read(let read):
            refuse(refusal, on: read.surface, connection, now: now)
        case .index: failIndex(connection, refusal, now: now)
        case .replay: advanceReplay(.sliceFailed, connection, now: now)
        case .position, .quotes: refuse(refusal, on: .native, connection, now: now)
        case .period: breakOff(connection, refusal, hasBegun: false, now: now)
        case .none, .directory, .thread, .event, .command, .cluster, .bulk, .proof:
            log.write(.error, "a failed read for a request that is none")
        }
    }
}
