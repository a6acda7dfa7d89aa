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
        for delivery in deliveries { deliver(delivery, now: now) }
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
            guard let connection = connection(exchange), judgeAgain(connection, now: now) else {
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
            if let version = core.directory?.version { loops.answered(by: version) }
            if awaitsMail(outcome, command, connection, now: now) { return }
            if let admission = command.then, case .done = outcome {
                core.noteRecorded(command, now: now)
                carryOut(admission, connection, now: now)
                return drive(connection, now: now)
            }
            respond(
                core.answer(outcome, command, requestID: connection.requestID), on: connection,
                now: now)
            drive(connection, now: now)
        case .cluster(let exchange, let outcome, let wasSo):
            guard let connection = connection(exchange), case .cluster = connection.exchange else {
                return
            }
            switch outcome {
            case .holds, .estimate: if !judgeCredentialAgain(connection, now: now) { return }
            // The outcome of a change is told in any case.
            default: break
            }
            respond(
                core.answer(outcome, wasSo: wasSo, requestID: connection.requestID),
                on: connection, now: now)
            drive(connection, now: now)
        case .fetched(let exchange, let item, let found):
            deliver(found, of: item, to: exchange, now: now)
        }
    }

    private func deliver(
        _ found: Fetched?, of item: FetchItem, to exchange: ExchangeID, now: Instant
    ) {
        if let place = WitnessPost.place(exchange) {
            return take(proof: found, forWitness: place, now: now)
        }
        guard let connection = connection(exchange) else { return }
        if item.endsWithNote, holdForCosignatures(found, of: item, to: exchange, now: now) {
            return
        }
        deliver(found, of: item, connection, now: now)
    }

    func deliver(
        _ found: Fetched?, of item: FetchItem, _ connection: ClientConnection, now: Instant
    ) {
        if case .period(let period) = connection.exchange, found?.outcome == .found {
            let bytes: [UInt8] = found?.bytes ?? []
            return goOn(with: period, connection, now: now) { period throws(Refusal) in
                try period.take(bytes)
            }
        }
        // A new log, or one that has just got its key, is about to sign its first checkpoint.
        if case .period(let period) = connection.exchange, found?.outcome == .absent,
            !period.hasWaited, cluster.nodes.contains(where: { $0.status?.signing?.keyID != nil }),
            awaitsProof(of: period.awaited, for: .export(period), connection, now: now)
        {
            return
        }
        if case .proof(let waiting) = connection.exchange {
            return take(found, for: waiting, connection, now: now)
        }
        guard judgeCredentialAgain(connection, now: now) else { return }
        respond(
            core.answer(found, to: item, requestID: connection.requestID), on: connection,
            now: now)
        drive(connection, now: now)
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
                core.note(receipt, of: event)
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
            drive(connection, now: now)
        case .bulk(let bulk):
            guard case .waiting(let uniqueID, let refusalOfNew) = bulk.lines[item] else { return }
            var line: [UInt8] = []
            let status: Status = GatewayCore.appendLine(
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

    func respond(
        to receipt: Receipt, of event: EventAdmission, isMailLate: Bool, proof: [UInt8]? = nil,
        on connection: ClientConnection, now: Instant
    ) {
        let answer: Answer
        do throws(Refusal) {
            answer = try GatewayCore.answer(
                receipt, event, isMailLate: isMailLate, proof: proof,
                requestID: connection.requestID)
        } catch {
            answer = core.refuse(error, on: .compatible, requestID: connection.requestID)
        }
        respond(answer, on: connection, now: now)
    }

    private func deliverFailure(
        item: Int, _ why: NotAppended, _ connection: ClientConnection, now: Instant
    ) {
        let refusal = Refusal(why)
        switch connection.exchange {
        case .event:
            respond(
                core.refuse(refusal, on: .compatible, requestID: connection.requestID),
                on: connection, now: now)
            drive(connection, now: now)
        case .bulk(let bulk):
            var line: [UInt8] = []
            GatewayCore.appendLine(refusal, to: &line)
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
                core.answer(head, rows: rows, read, requestID: connection.requestID),
                on: connection, now: now)
            drive(connection, now: now)
        case .index(let search): continueIndex(search, head, rows, connection, now: now)
        case .none, .directory, .thread, .event, .command, .cluster, .bulk, .replay, .period,
            .position, .quotes,
            .proof:
            log.write(.error, "rows for a request that is no read")
        }
    }

    private func deliver(_ slice: Slice, _ connection: ClientConnection, now: Instant) {
        switch connection.exchange {
        case .index(let search):
            guard judgeAgain(connection, now: now) else { return }
            continueIndex(search, slice, connection, now: now)
        case .replay: continueReplay(slice, connection, now: now)
        case .position(let check): finish(check, slice.head, connection, now: now)
        case .quotes(let search): finish(search, slice, connection, now: now)
        case .period(let period):
            goOn(with: period, connection, now: now) { period throws(Refusal) in
                try period.take(slice)
            }
        case .none, .directory, .thread, .event, .read, .command, .cluster, .bulk, .proof:
            log.write(.error, "a slice for a request that reads none")
        }
    }

    /// Ends a read that is not to be sent again, even that of a client who follows.
    private func refuseRead(_ exchange: ExchangeID, _ refusal: Refusal, now: Instant) {
        if SinkScheduler.isOfSink(exchange) {
            return sinks.desk.refuseRead(of: exchange, refusal.message, now: now)
        }
        guard let connection = connection(exchange) else { return }
        guard case .replay(let replay) = connection.exchange else {
            return failRead(connection, refusal, now: now)
        }
        breakOff(connection, refusal, hasBegun: replay.hasBegun, now: now)
    }

    private func failRead(_ connection: ClientConnection, _ refusal: Refusal, now: Instant) {
        switch connection.exchange {
        case .read(let read):
            respond(
                core.refuse(refusal, on: read.surface, requestID: connection.requestID),
                on: connection, now: now)
            drive(connection, now: now)
        case .index: failIndex(connection, refusal, now: now)
        case .replay: failReplay(connection, refusal, now: now)
        case .position, .quotes: failNativeRead(refusal, connection, now: now)
        case .period: breakOff(connection, refusal, hasBegun: false, now: now)
        case .none, .directory, .thread, .event, .command, .cluster, .bulk, .proof:
            log.write(.error, "a failed read for a request that is none")
        }
    }
}
