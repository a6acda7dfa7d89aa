import Bytes
import Delivery
import Records

// Faults of receivers and of the gateways that deliver, besides those of every run.

extension Simulation {
    private enum GatewayFault: CaseIterable {
        case crash, stop, pause, isolation, wrongClock
    }

    /// Shorter and longer than a lease.
    private static let durations: [UInt64] = [1, 4, 12, 28, 34, 45].map { $0 * 1_000_000_000 }

    func injectDeliveryFault(_ delivery: DeliveryRun) {
        guard now < delivery.faultsEnd else { return }
        queue.insert(.delivery(.fault), at: later(1 + delivery.random.below(16_000_000_000)))
        let end: Instant = min(later(delivery.random.pick(Self.durations)), delivery.faultsEnd)
        guard delivery.random.chance(35) else {
            let index: Int = delivery.random.below(delivery.receivers.count)
            let kind: SimulatedReceiver.Fault = delivery.random.pick(
                SimulatedReceiver.Fault.allCases)
            note("fault: the receiver of \(SinkOperator.names[index]) is \(kind) until \(end)")
            delivery.receivers[index].fault = (kind, end)
            return
        }
        let gateway: SimulatedGateway = delivery.random.pick(holders.isEmpty ? gateways : holders)
        guard let process = gateway.sinks, !process.pause.contains(now) else { return }
        let fault: GatewayFault = delivery.random.pick(GatewayFault.allCases)
        note("fault: \(fault) of gateway \(gateway.place), until \(end)")
        switch fault {
        case .crash: restart(gateway)
        case .stop:
            process.scheduler.close()
            process.isStopping = true
        case .pause: process.pause = now..<end
        case .isolation:
            delivery.isolations.append((gateway.place, end))
            isolateGateways(delivery)
            queue.insert(.delivery(.heal), at: end)
        case .wrongClock: process.wallOffset = delivery.random.pick([-1, 1]) * 86_400_000_000
        }
    }

    /// Partitions between nodes end soon, or a run would deliver little.
    func limitPartition() {
        guard let delivery else { return }
        isolateGateways(delivery)
        queue.insert(.delivery(.heal), at: later(delivery.random.below(15_000_000_000)))
    }

    func isolateGateways(_ delivery: DeliveryRun) {
        delivery.isolations.removeAll { $0.until <= now }
        for (gateway, _) in delivery.isolations { network.isolate(options.nodeCount + gateway) }
    }

    /// The gateways that take themselves for the holder of a sink.
    private var holders: [SimulatedGateway] {
        gateways.filter { gateway in
            gateway.sinks?.rows.contains { $0.reader == gateway.sinks?.id } ?? false
        }
    }
}
