import Bytes
import ClusterClient
import Delivery
import HTTPWire
import Ledger
import PeerWire
import Records

// Simulates the work that the gateway's loop and its worker threads do for the sink scheduler.

extension Simulation {
    /// Between two turns of a gateway that has no input.
    private static let tickNanoseconds: UInt64 = 500_000_000

    func startSinks(of gateway: SimulatedGateway) {
        guard let delivery else { return }
        gateway.sinks = SinkProcess(
            gateway: Identifier(high: UInt64(gateway.place + 1), low: UInt64(gateway.life)),
            clockRate: delivery.random.pick([990, 1_000, 1_010]))
        delivery.check.endAttempts(of: gateway.place)
    }

    func advanceSinks(of gateway: SimulatedGateway) throws(Violation) {
        guard let delivery, let process = gateway.sinks else { return }
        planTurn(gateway, at: later(Self.tickNanoseconds))
        for grant in gateway.client.leaseGrants { process.scheduler.receive(grant) }
        gateway.client.leaseGrants.removeAll()
        guard let directory = process.directory else { return }
        process.scheduler.erasedThrough = gateway.client.erasedThrough
        let wall = Timestamp(
            microseconds: Self.wallAtStart + Int64(now.nanoseconds / 1_000) + process.wallOffset)
        process.scheduler.advance(directory, at: Moment(now: process.clock(at: now), wall: wall))
        process.rows = directory.sinks
        for row in process.rows
        where gateways.count(where: { $0.sinks?.holds(row, now: now) ?? false }) > 1 {
            throw Violation("two gateways rely on the lease of \(row.name)")
        }
        for attempt in process.scheduler.attempts {
            try begin(attempt, by: process, at: gateway, delivery)
        }
        for question in process.scheduler.questions {
            var slice: SliceRequest = question.slice(filter: SinkOperator.filter(of: question.row))
            slice.byteLimit = min(slice.byteLimit, options.sinkReadBytes)
            gateway.client.query(
                .after(question.known), .slice(slice), exchange: question.exchange, now: now)
        }
        gateway.client.report(process.scheduler.reports)
        gateway.client.report(process.scheduler.leaseRequests)
        process.scheduler.attempts.removeAll()
        process.scheduler.questions.removeAll()
        process.scheduler.reports.removeAll()
        process.scheduler.leaseRequests.removeAll()
        guard process.isStopping, !process.scheduler.isTrying else { return }
        process.isStopping = false
        gateway.client.report(process.scheduler.leave())
        queue.insert(.delivery(.exit(process)), at: later(10_000_000))
    }

    /// Returns true if the result was for the scheduler.
    func giveToSinks(_ result: ClusterResult, at gateway: SimulatedGateway) -> Bool {
        guard let process = gateway.sinks else { return false }
        switch result {
        case .slice(let exchange, let slice) where exchange.owner == .sink:
            process.scheduler.take(slice, of: exchange, now: process.clock(at: now))
        case .noRows(let exchange) where exchange.owner == .sink:
            process.scheduler.take(nil, of: exchange, now: process.clock(at: now))
        case .command(let exchange, let outcome):
            if case .command(let command) = history.operations[Int(exchange.value)].request {
                process.acknowledgedErasures.formUnion(command.erasedIDs(by: outcome))
            }
            return false
        default: return false
        }
        return true
    }

    private func begin(
        _ attempt: SinkScheduler.Attempt, by process: SinkProcess, at gateway: SimulatedGateway,
        _ delivery: DeliveryRun
    ) throws(Violation) {
        delivery.attemptCount += 1
        let number: Int = delivery.attemptCount
        let rows: [History.Row] = RowReading.rows(of: attempt.rows)
        let request = DeliveryCheck.Request(
            address: attempt.form.address, round: attempt.form.round,
            sequences: rows.map { Int(clamping: $0.sequence.value) },
            withContent: rows.filter { $0.kind == .whole }.map { Int(clamping: $0.sequence.value) })
        let sending: UInt64 = process.trueNanoseconds(SinkScheduler.sendingNanoseconds)
        let deadline: Instant = later(
            sending + process.trueNanoseconds(SinkScheduler.answerNanoseconds))
        note("gateway \(gateway.place) begins attempt \(number) of \(attempt.name): \(request)")
        try delivery.check.begin(request, number: number, by: gateway.place, during: now..<deadline)
        delivery.attempts[number] = DeliveryRun.RunningAttempt(
            gateway: gateway.place, process: process, attempt: attempt, request: request,
            sendDeadline: later(sending), deadline: deadline)
        let connecting: UInt64 = delivery.random.below(
            delivery.random.chance(10) ? sending : 5_000_000)
        queue.insert(.delivery(.send(attempt: number)), at: later(connecting))
    }

    /// The attempt, unless its process has ended or stands still. In a pause the event is put off.
    private func running(
        _ number: Int, for event: DeliveryRun.Event, _ delivery: DeliveryRun
    ) -> DeliveryRun.RunningAttempt? {
        guard let running = delivery.attempts[number],
            gateways[running.gateway].sinks === running.process
        else { return nil }
        guard running.process.pause.contains(now) else { return running }
        queue.insert(.delivery(event), at: running.process.pause.upperBound)
        return nil
    }

    func send(attempt number: Int, _ delivery: DeliveryRun) throws(Violation) {
        guard let running = running(number, for: .send(attempt: number), delivery),
            let index = SinkOperator.names.firstIndex(of: running.attempt.name)
        else { return }
        guard now <= running.sendDeadline else {
            return finish(attempt: number, .later("no connection in time"), delivery)
        }
        guard running.process.scheduler.erasedThrough <= running.attempt.erasedThrough else {
            statistics.cover(.sinkAttemptWithdrawn)
            return finish(attempt: number, nil, delivery)
        }
        for sequence in running.request.withContent
        where running.process.acknowledgedErasures.contains(delivery.log.rows[sequence].uniqueID) {
            throw Violation(
                "a gateway sends sequence \(sequence) after it acknowledged the erasure")
        }
        var reaction: SimulatedReceiver.Reaction = delivery.receivers[index].react(
            to: running.request.sequences, now: now, &delivery.random)
        if reaction.delay > running.deadline.nanoseconds(since: now) {
            (reaction.status, reaction.delay) = (nil, running.deadline.nanoseconds(since: now))
        }
        note("attempt \(number) is received: \(reaction)")
        delivery.check.receive(
            running.request, accepted: reaction.accepted, refused: reaction.refused)
        let outcome: SinkOutcome = outcome(of: reaction, to: running.attempt.form)
        queue.insert(.delivery(.finish(attempt: number, outcome)), at: later(reaction.delay))
    }

    private func outcome(of reaction: SimulatedReceiver.Reaction, to sink: Sink) -> SinkOutcome {
        guard let status = reaction.status else { return .later("no response") }
        if status == 200, !reaction.refused.isEmpty {
            return .takenInPart("some were rejected", rejected: UInt64(reaction.refused.count))
        }
        return SinkEncoder(sink, cluster: cluster, version: "0")
            .outcome(HTTPResponseHead(status: status), [])
    }

    func finish(attempt number: Int, _ outcome: SinkOutcome?, _ delivery: DeliveryRun) {
        guard let running = running(number, for: .finish(attempt: number, outcome), delivery)
        else { return }
        note("attempt \(number) ends: \(outcome.map { "\($0)" } ?? "withdrawn")")
        delivery.attempts[number] = nil
        delivery.check.end(attempt: number)
        let process: SinkProcess = running.process
        if let outcome {
            process.scheduler.finished(running.attempt, outcome, now: process.clock(at: now))
        } else {
            process.scheduler.withdraw(running.attempt)
        }
        planTurn(gateways[running.gateway], at: later(20_000))
    }
}
