import ClusterClient
import Delivery
import Gateway
import HTTPWire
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
        for delivery in deliveries {
            let owner = delivery.exchange.owner
            if case .request = owner {
                deliver(delivery, now: now)
            } else {
                features.all.first { $0.owner == owner }?.take(delivery, self, now: now)
                features.schedule.wake()
            }
        }
        deliveries.removeAll(keepingCapacity: true)
        spareDeliveries = deliveries
    }

    func connection(_ exchange: ExchangeID) -> ClientConnection? {
        guard case .request(let slot) = exchange.owner, slot < slots.count,
            let connection = slots[Int(slot)], connection.exchangeID == exchange
        else { return nil }
        return connection
    }

    private func deliver(_ delivery: ClusterResult, now: Instant) {
        switch delivery {
        case .receipt(let exchange, let item, let receipt):
            count(receipt)
            guard let connection = connection(exchange) else { return }
            guard connection.read == nil else {
                return deliver(.receipt(receipt), toReaderOf: connection, now: now)
            }
            deliver(receipt, item: item, connection, now: now)
        case .notAppended(let exchange, let item, let why):
            metrics.refusedEvents += 1
            guard let connection = connection(exchange) else { return }
            deliverFailure(item: item, why, connection, now: now)
        case .rows, .slice, .noRows, .readCrashed, .unspoken:
            guard let connection = connection(delivery.exchange) else { return }
            deliver(read: delivery, connection, now: now)
        case .command(let exchange, let outcome):
            guard let connection = connection(exchange),
                case .command(let command) = connection.exchange
            else { return }
            if let version = core.state.directory?.version { loops.answered(by: version) }
            // Planning the request again applies it to the setting as it is now.
            if outcome == .objected(.outdatedBasis),
                now.nanoseconds(since: connection.admittedAt)
                    < configuration.settings.requestDeadlineNanoseconds
            {
                return admit(connection, isOversized: false, now: now)
            }
            if case .done(.session(let id)) = outcome { core.noteUse(of: id, at: Self.wall) }
            if features.mail.holds(outcome, command, for: connection, core.state, now: now) {
                return features.schedule.wake()
            }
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
            case .holds, .caseHolds, .coverage, .heldEvents, .estimate, .retention:
                if !revalidateCredential(connection, now: now) { return }
            // The outcome of a change is told in any case.
            default: break
            }
            respond(
                ClusterResponse.response(
                    outcome, wasSo: wasSo, author: connection.credentialID, at: moment(now).wall,
                    requestID: connection.requestID, core.state),
                on: connection, now: now)
        case .fetched(let exchange, let item, let found):
            guard let connection = connection(exchange),
                !(item.endsWithNote && holdForCosignatures(found, of: item, connection, now: now))
            else { return }
            deliver(found, of: item, connection, now: now)
        }
    }

    func deliver(
        _ found: Fetched?, of item: FetchItem, _ connection: ClientConnection, now: Instant
    ) {
        if connection.read != nil {
            let isSigning = cluster.nodes.contains { $0.status?.signing?.keyID != nil }
            return deliver(
                .fetched(found, item, isSigning: isSigning), toReaderOf: connection, now: now)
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
            if core.state.mayHaveUndeliveredMail(since: receipt.recordedAt),
                features.mail.holds(receipt, item: item, for: connection, core.state, now: now)
            {
                return features.schedule.wake()
            }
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
            bulk.note(ReceiptResponse.refusal(of: receipt, refusalOfNew: refusalOfNew))
            if bulk.finish(item, line, status, isSettled: receipt.verdict != .unjudged) {
                continueBulk(connection, now: now)
            }
        case .none, .directory, .thread, .read, .command, .cluster, .reader, .proof:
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
        case .reader: perform(.refuse(refusal), on: connection, now: now)
        case .none, .directory, .thread, .read, .command, .cluster, .proof:
            log.write(.error, "a failed append for a request that is none")
        }
    }

    private func deliver(read result: ClusterResult, _ connection: ClientConnection, now: Instant) {
        if case .read(let read) = connection.exchange {
            return respond(to: read, with: result, on: connection, now: now)
        }
        let input: ReadInput
        switch result {
        case .slice(_, let slice):
            input = connection.pendingOutput == 0 ? .sliceWhileDrained(slice) : .slice(slice)
            if connection.read?.isStream == false { metrics.indexPages += 1 }
        case .readCrashed(_, let node): input = .sliceRefused(Refusal(readCrashed: node))
        case .unspoken: input = .sliceUnsupported
        default: input = .sliceFailed
        }
        deliver(input, toReaderOf: connection, now: now)
    }

    /// Responds to the read of one event.
    private func respond(
        to read: ReadPlan, with result: ClusterResult, on connection: ClientConnection, now: Instant
    ) {
        switch result {
        case .rows(_, let head, let rows):
            guard reauthorize(connection, now: now) else { return }
            respond(
                ReadResponse.response(
                    head, rows: rows, read, requestID: connection.requestID, now: now, core.state),
                on: connection, now: now)
        case .readCrashed(_, let node):
            refuse(Refusal(readCrashed: node), on: read.surface, connection, now: now)
        default: refuse(Refusal(.notReady), on: read.surface, connection, now: now)
        }
    }
}
