import Bytes
import Delivery
import Records

/// The part of a run that delivers to sinks (`RunChanges.delivery`).
final class DeliveryRun {
    enum Event {
        case command
        case fault
        case heal
        /// The worker has connected, and writes the request.
        case send(attempt: Int)
        /// nil: the attempt was withdrawn.
        case finish(attempt: Int, SinkOutcome?)
        /// A gateway that has released its leases ends.
        case exit(SinkProcess)
    }

    struct RunningAttempt {
        let gateway: Int
        let process: SinkProcess
        let attempt: SinkScheduler.Attempt
        let request: DeliveryCheck.Request
        /// The true times by which the request is written, and by which the attempt ends.
        let sendDeadline: Instant
        let deadline: Instant
    }

    /// No fault lasts longer.
    let faultsEnd: Instant
    var random: RandomSource
    /// Gateways that are cut off, whatever else heals.
    var isolations: [(gateway: Int, until: Instant)] = []
    var check: DeliveryCheck = .init()
    var sinkOperator: SinkOperator = .init()
    /// In the order of `SinkOperator.names`.
    var receivers: [SimulatedReceiver] = []
    /// Running attempts by number; looked up, never walked.
    var attempts: [Int: RunningAttempt] = [:]
    var attemptCount: Int = 0
    /// The committed entries as far as the check has seen them.
    var log: LogAudit = .init()
    var applied: LogIndex = .zero
    /// Entries among them that only record the leader's clock.
    var clockReadingCount: Int = 0
    var sinks: [SubscriptionRow] = []

    init(random: RandomSource, cluster: Identifier, faultsEnd: Instant) {
        self.random = random
        self.faultsEnd = faultsEnd
        log.retention.begin(cluster: cluster)
        for _ in SinkOperator.names {
            var receiver = SimulatedReceiver()
            receiver.badInterval = self.random.pick([nil, 5, 11, 23])
            receiver.acceptsPartly = self.random.chance(25)
            receivers.append(receiver)
        }
    }

    /// Those that are paused, or have something left to send.
    var laggingSinks: [SubscriptionRow] {
        sinks.filter { row in
            row.sink?.pause != nil || row.sink?.history.nextResend != nil
                || Int(row.position.value) < log.rows.count
        }
    }
}
