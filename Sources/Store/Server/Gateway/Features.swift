import Crypto
import Gateway
import Linux
import Records

/// The background work of one loop.
final class Features {
    let tails: SharedReads = .init()
    let monitors: MonitorWorker
    let notices: NoticeReads = .init()
    let mail: MailWorkers
    let trials: DeliveryTrials = .init()
    let targets: TargetWorker
    let chat: ChatWorkers
    let sinks: SinkWorkers
    let witnesses: WitnessPost
    let heartbeat: HeartbeatWorker
    let findings: FindingWorker = .init()
    let overdue: OverdueWorker = .init()
    let hosts: HostWatch = .init()
    let provider: ProviderCalls = .init()
    let warnings: OperatorWarnings = .init()
    let refusals: RefusalRecorder = .init()
    /// In the order of a turn.
    let all: [any BackgroundWork]
    let schedule: WorkSchedule

    init(_ configuration: GatewayConfiguration, _ loops: GatewayLoops, place: Int)
        throws(SystemError)
    {
        let inbox = loops.places[place].inbox
        let name = configuration.clusterID.publicName
        let random = RandomBytes.make(count: Identifier.encodedSize)
        let gateway = Identifier(random.span, at: 0)
        monitors = MonitorWorker(gateway: gateway)
        mail = try MailWorkers(configuration.mail, gateway: gateway, cluster: name) { result in
            inbox.put { loop, _ in loop.features.mail.note(result, loop) }
        }
        targets = TargetWorker(configuration, place: place)
        chat = ChatWorkers(gateway: gateway)
        sinks = SinkWorkers(
            targets.delivery, gateway: gateway, cluster: name, version: configuration.version
        ) { attempt, outcome in
            inbox.put { loop, now in loop.features.sinks.note(attempt, outcome, loop.log, now: now)
            }
        }
        witnesses = WitnessPost(
            place == 0 ? configuration.witnesses : [], version: configuration.version
        ) {
            witness, outcome in
            inbox.put { loop, now in
                loop.features.witnesses.take(outcome, of: witness, loop, now: now)
            }
        }
        let statuses = witnesses.statuses
        if place == 0 { loops.cosignatures.withLock { $0.witnesses = statuses } }
        heartbeat = HeartbeatWorker(place == 0 ? configuration.heartbeat : nil, gateway: gateway)
        if configuration.isRehearsal {
            OutboundSettings.ban.withLock { $0 = "this server is a rehearsal, which sends nothing" }
            all = [targets, tails, warnings, refusals, trials]
        } else {
            all = [
                targets, tails, monitors, notices, mail, chat, sinks, witnesses, heartbeat,
                warnings,
                refusals, overdue, findings, trials, hosts,
            ]
        }
        schedule = WorkSchedule(all)
    }
}
