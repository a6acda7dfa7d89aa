import Bytes
import Crypto
import Delivery
import Ledger
import Records
import Replica
import Transparency

// A run with sinks: its events, the check's view of the log, and what must hold once faults end.

extension Simulation {
    /// The longest backoff, and two leases.
    private static let deliveryTimeout: UInt64 = 360_000_000_000
    /// In this time a holder has logged its position and its last success.
    private static let settlingNanoseconds: UInt64 = 8_000_000_000
    /// Longer than a lease.
    private static let idleNanoseconds: UInt64 = LeaseTerm.sinkNanoseconds + 5_000_000_000
    /// The most entries about its clock that an idle leader records while the log's time is ahead (`reviewClock`).
    private static let idleClockReadingLimit: Int = 6

    func startDelivery() {
        let delivery = DeliveryRun(
            random: random.split(), cluster: cluster, faultsEnd: later(options.safetyTime))
        self.delivery = delivery
        for gateway in gateways { startSinks(of: gateway) }
        queue.insert(.delivery(.command), at: later(3_000_000_000))
        queue.insert(.delivery(.fault), at: later(10_000_000_000))
    }

    func take(_ event: DeliveryRun.Event) throws(Violation) {
        guard let delivery else { return }
        switch event {
        case .command:
            guard isSafetyPhase else { return }
            queue.insert(.delivery(.command), at: later(1 + delivery.random.below(10_000_000_000)))
            request(
                delivery.sinkOperator.draw(
                    sinks: delivery.sinks, end: delivery.log.rows.count, &delivery.random), delivery
            )
        case .fault: injectDeliveryFault(delivery)
        case .heal:
            guard isSafetyPhase else { return }
            network.heal()
            isolateGateways(delivery)
        case .send(let attempt): try send(attempt: attempt, delivery)
        case .finish(let attempt, let outcome): finish(attempt: attempt, outcome, delivery)
        case .exit(let process):
            if let gateway = gateways.first(where: { $0.sinks === process }) { restart(gateway) }
        }
    }

    private func request(_ changes: [DirectoryChange], _ delivery: DeliveryRun) {
        let gateway: SimulatedGateway = delivery.random.pick(gateways)
        for change in changes {
            note("the operator asks for \(change)")
            let command = DirectoryCommand(
                request: workload.request(), author: administrator, change: .directory(change))
            begin(.command(command), client: nil, at: gateway)
        }
    }

    // MARK: The log

    /// Shows the check what this node is the first to have applied.
    func checkDelivery(by process: SimulatedNode.Process) throws {
        guard let delivery else { return }
        let applied: LogIndex = process.look { $0.ledger.applied }
        guard applied > delivery.applied else { return }
        while delivery.applied < applied {
            delivery.applied = delivery.applied.next
            try follow(checks.commits.entry(at: delivery.applied, from: checks.log), delivery)
        }
        let directory: Directory = process.look { $0.ledger.directory }
        delivery.sinks = directory.sinks
        for row in delivery.sinks {
            note(
                "entry \(applied): \(row.name) at \(row.position), round \(row.generation.round), "
                    + "skipped \(row.sink?.history.skipped.map(\.sequences) ?? [])")
            let notified: [Sequence] = directory.mail.notifications.compactMap {
                $0.state == .sinkCompacted && $0.rule == row.name ? $0.sequence : nil
            }
            try delivery.check.compare(row, compactedFrom: notified.min())
        }
    }

    private func follow(_ entry: Entry, _ delivery: DeliveryRun) throws {
        let commandCount: Int = delivery.log.commands.count
        let doneCount: Int = delivery.log.retention.doneCount
        try delivery.log.add(entry, leaf: &leaf)
        if entry.header.kind == .directory, entry.header.recordCount == 0 {
            var cursor = ByteCursor(entry.header.bodyRange)
            switch try DirectoryCommand(&cursor, entry.bytes.span).change {
            case .directory(.setClock), .directory(.setClockErrors): delivery.clockReadingCount += 1
            default: break
            }
        }
        for row in delivery.log.rows[delivery.check.events.count...] {
            let content: Int? = row.isAdministration ? nil : history.content(withDigest: row.digest)
            delivery.check.events.append(
                DeliveryCheck.Event(
                    application: content.map { _ in String(decoding: row.application, as: UTF8.self)
                    }))
        }
        for command in delivery.log.commands[commandCount...] {
            if case .directory(let change) = command.change {
                delivery.check.apply(change, at: entry.header.index)
            }
        }
        guard entry.header.kind == .erase || delivery.log.retention.doneCount > doneCount else {
            return
        }
        let retention: RetentionModel = delivery.log.retention
        for (sequence, row) in delivery.log.rows.enumerated() where !row.isAdministration {
            var event: DeliveryCheck.Event = delivery.check.events[sequence]
            if retention.erased[row.uniqueID] != nil { event.erasedAt = event.erasedAt ?? now }
            if retention.compacted.contains(sequence), event.compactedBy == nil {
                event.compactedBy = entry.header.index
                event.wasOutdated = retention.takenAsOutdated.contains(sequence)
            }
            delivery.check.events[sequence] = event
        }
    }

    // MARK: The end

    /// Every sink reaches the end of the log, and then adds nothing to it.
    func demandDelivery() throws {
        guard let delivery else { return }
        defer { for situation in delivery.check.reached { statistics.cover(situation) } }
        for index in delivery.receivers.indices { delivery.receivers[index].badInterval = nil }
        if delivery.sinks.isEmpty {
            let name: String = SinkOperator.names[0]
            request([delivery.sinkOperator.create(name, end: 0, &delivery.random)], delivery)
        }
        request(
            delivery.sinks.map { .changeSink($0.id, .resend(Sequence.zero..<$0.position)) },
            delivery)
        try demandAppend("sinks")
        try awaitSinks(delivery)
        try run(until: later(Self.settlingNanoseconds))
        // A pause or a command from the time of faults may have come late.
        if !delivery.laggingSinks.isEmpty {
            try awaitSinks(delivery)
            try run(until: later(Self.settlingNanoseconds))
        }
        let before: LogIndex = delivery.applied
        delivery.clockReadingCount = 0
        try run(until: later(Self.idleNanoseconds))
        let readings = UInt64(min(delivery.clockReadingCount, Self.idleClockReadingLimit))
        guard delivery.applied.value == before.value + readings else {
            throw Violation("idle sinks make the log grow from \(before) to \(delivery.applied)")
        }
        guard delivery.sinks.allSatisfy({ $0.readUntil != .absent }) else {
            throw Violation("an idle sink has no holder")
        }
        statistics.cover(.sinksIdle)
    }

    /// Resumes only sinks that are paused: the others have to recover by themselves.
    private func awaitSinks(_ delivery: DeliveryRun) throws {
        let deadline: Instant = later(Self.deliveryTimeout)
        while let row = delivery.laggingSinks.first {
            guard now < deadline else {
                throw Violation(
                    "\(row.name) stays at \(row.position) of \(delivery.log.rows.count): "
                        + "\(row.sink?.history.health.lastError ?? "")")
            }
            let paused: [SubscriptionRow] = delivery.sinks.filter { $0.sink?.pause != nil }
            request(paused.map { .pauseSink($0.id, false) }, delivery)
            try run(until: later(2_000_000_000))
        }
    }
}
