import Bytes
import ClusterClient
import Ledger
import PeerWire
import Records

// The clients' operations.

extension Simulation {
    /// A client begins its next operation, or asks again.
    func actClient(_ place: Int) {
        guard workload.clients[place].operation == nil else { return }
        if let again = workload.clients[place].again {
            workload.clients[place].again = nil
            return begin(again, client: place)
        }
        guard isSafetyPhase else { return }
        workload.clients[place].attempts = 0
        begin(drawRequest(), client: place)
    }

    private func drawRequest() -> History.Request {
        if let errand = workload.posters.takeErrand() {
            return .command(
                DirectoryCommand(request: workload.request(), author: administrator, change: errand)
            )
        }
        if options.retentionPercent > 0, workload.random.chance(options.retentionPercent) {
            return drawRetention()
        }
        switch workload.random.below(100) {
        case 0..<70: return drawAppend()
        case 70..<80: return .event(uniqueID: workload.uniqueID())
        case 80..<94: return drawPage()
        case 94..<98: return .command(createToken())
        default: return revokeToken() ?? drawAppend()
        }
    }

    private func drawAppend() -> History.Request {
        let content = workload.content(hash: hash, in: &history)
        var expected: Revision?
        if workload.random.chance(15) { expected = Revision(UInt32(workload.random.below(6))) }
        return .append(content: content, expected: expected)
    }

    private func drawPage() -> History.Request {
        let end = checks.commits.seenSequence
        let recent = min(end, 60)
        let from = workload.random.chance(5) ? 0 : end - workload.random.below(recent + 1)
        switch workload.random.below(13) {
        case 10: return .newest(.linearizable)
        case 11: return .newest(.stale)
        case 12: return .newest(.after(Sequence(end)))
        case 0..<7: return .page(from: Sequence(from), .linearizable)
        case 7: return .page(from: Sequence(from), .stale)
        default: return .page(from: Sequence(from), .after(Sequence(end)))
        }
    }

    private func createToken() -> DirectoryCommand {
        let row = Posters.token(
            workload.newToken(), at: Timestamp(microseconds: Self.wallAtStart), &workload.random)
        return DirectoryCommand(
            request: workload.request(), author: administrator, change: .createToken(row))
    }

    private func revokeToken() -> History.Request? {
        guard !workload.tokens.isEmpty else { return nil }
        let place = workload.random.below(workload.tokens.count)
        let token = workload.tokens.remove(at: place)
        workload.posters.forget(token)
        return .command(
            DirectoryCommand(
                request: workload.request(), author: administrator, change: .revokeToken(token)))
    }

    /// Asks `request` at `gateway`, or at a drawn one.
    func begin(_ request: History.Request, client: Int?, at gateway: SimulatedGateway? = nil) {
        let gateway = gateway ?? gateways[workload.random.below(gateways.count)]
        let operation = history.invoke(request, gateway: gateway.place, life: gateway.life)
        owners.append(client)
        note("operation \(operation) begins at gateway \(gateway.place)")
        if let client {
            workload.clients[client].operation = operation
            workload.clients[client].attempts += 1
        }
        gateway.waiting.append(operation)
        let exchange = ExchangeID(UInt64(operation))
        switch request {
        case .append(let content, let expected):
            let draft = history.contents[content].draft
            gateway.client.append(
                draft, 0..<draft.count, expected: expected, exchange: exchange, item: 0,
                expectsMore: operation.isMultiple(of: 4), now: now)
            // Every fourth event is like the last of a bulk request: it waits for earlier batches.
            gateway.client.flush()
        case .event(let uniqueID):
            gateway.client.query(
                .linearizable, .event(uniqueID: uniqueID, revision: nil, history: false),
                exchange: exchange, now: now)
        case .page(let from, let consistency):
            let slice = slice(from: from)
            let readsAhead = !workload.random.chance(30)
            if case .after(let end) = consistency, readsAhead, !slice.waits, from < end,
                gateway.client.readerCount > 1
            {
                var replay = slice
                replay.until = min(end, from.advanced(by: 24))
                gateway.replays[operation] = (replay, [])
                continueReplay(operation, at: gateway)
            } else {
                gateway.client.query(
                    consistency, .slice(slice), exchange: exchange, now: now)
            }
        case .newest(let consistency):
            var slice = slice(from: .zero)
            slice.isFalling = true
            slice.waits = false
            gateway.client.query(consistency, .slice(slice), exchange: exchange, now: now)
        case .command(let command):
            gateway.client.command(
                command, record: record("tokens/change", "\(command.request)"),
                exchange: exchange, now: now)
        case .transfer(let node):
            gateway.client.request(
                .transfer(to: node), author: administrator, exchange: exchange, now: now)
        case .members(let change):
            gateway.client.request(
                .change(change), author: administrator, exchange: exchange, now: now)
        case .finishUpgrade:
            gateway.client.request(
                .raiseRules(record: record("cluster/upgrade", "")), author: administrator,
                exchange: exchange, now: now)
        }
        planTurn(gateway, at: later(20_000))
    }

    private func continueReplay(_ operation: Int, at gateway: SimulatedGateway) {
        guard let request = gateway.replays[operation]?.request,
            case .page(_, let consistency) = history.operations[operation].request
        else { return }
        gateway.client.query(
            consistency, .slice(request), readsAhead: true, exchange: ExchangeID(UInt64(operation)),
            now: now)
        planTurn(gateway, at: later(20_000))
    }

    /// Joins the slices of a replay, so that they are checked as one page. nil while it goes on.
    func joined(_ delivery: ClusterResult, at gateway: SimulatedGateway) -> ClusterResult? {
        let operation = Int(delivery.exchange.value)
        guard var replay = gateway.replays.removeValue(forKey: operation),
            case .slice(let exchange, var slice) = delivery, slice.head.outcome == .found
        else { return delivery }
        slice.rows = replay.rows + slice.rows
        guard let until = replay.request.until, slice.head.next < until else {
            return .slice(exchange, slice)
        }
        (replay.request.from, replay.rows) = (slice.head.next, slice.rows)
        gateway.replays[operation] = replay
        continueReplay(operation, at: gateway)
        return nil
    }

    private func slice(from: Sequence) -> SliceRequest {
        var filter = EventFilter()
        filter.resources = .all
        var slice = SliceRequest(
            from: from, until: nil, form: .rows,
            byteLimit: workload.random.chance(50) ? 1_000 : 8_000, filter: filter)
        slice.waits = workload.random.chance(20)
        return slice
    }

    private func record(_ action: String, _ subject: String) -> [UInt8] {
        var record: [UInt8] = []
        RecordEncoder.appendAdministration(
            action: action, subject: subject, details: Array("{}".utf8),
            application: "planox2", writtenBy: administrator.description, to: &record)
        return record
    }

    /// An operation has its answer.
    func finish(_ operation: Int, _ answer: History.Answer) {
        guard history.operations[operation].answer == nil else { return }
        history.complete(operation, answer)
        let request = history.operations[operation].request
        note("operation \(operation) ends: \(Self.describe(answer))")
        remember(request, answer)
        if operation == memberOperator.operation { takeMembersAnswer(request, answer) }
        guard let client = owners[operation] else { return }
        workload.clients[client].operation = nil
        if isOpen(answer), workload.clients[client].attempts < 20,
            !isSafetyPhase || workload.random.chance(90)
        {
            workload.clients[client].again = request
        }
        queue.insert(.client(client), at: later(workload.pause() + 1))
    }

    private func isOpen(_ answer: History.Answer) -> Bool {
        switch answer {
        case .notAppended, .command(.none), .command(.unknown): true
        case .receipt(let receipt): receipt.verdict == .unjudged
        case .rows, .noRows, .command, .cluster: false
        }
    }

    private func remember(_ request: History.Request, _ answer: History.Answer) {
        switch answer {
        case .command(.done(let done)):
            if case .created(let token) = done { workload.tokens.append(token) }
            if case .command(let command) = request { workload.posters.learn(command.change) }
        case .receipt(let receipt) where receipt.verdict == .appended:
            statistics.appendedCount += 1
        default: break
        }
        cover(request, answer)
    }

    static func describe(_ answer: History.Answer) -> String {
        switch answer {
        case .receipt(let receipt):
            "\(receipt.verdict) sequence \(receipt.sequence) revision \(receipt.revision)"
        case .rows(let head, let rows): "\(head.outcome) \(rows.count) rows up to \(head.end)"
        default: "\(answer)"
        }
    }
}
