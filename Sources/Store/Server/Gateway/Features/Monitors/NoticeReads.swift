import ClusterClient
import Delivery
import Diagnosis
import Gateway
import Ledger
import Linux
import PeerWire
import Records

/// Connects a `NoticeReader` to the cluster, and to the threads of mail and chat.
final class NoticeReads: BackgroundWork {
    private var notices: NoticeReader = .init()
    private var quiet: QuietMail = .init()
    private var lastHeld: Set<UInt64> = []

    var owner: ExchangeID.Owner? { .notice }

    /// The numbers of the messages that a mute holds. The other loops learn them too.
    func held(_ book: MonitorBook, _ loop: GatewayServer) -> Set<UInt64> {
        let held = quiet.held(book, now: GatewayServer.wall)
        if held != lastHeld { loop.loops.heldMail.withLock { $0[loop.place] = held } }
        lastHeld = held
        return held
    }

    /// Starts an attempt: at once, or when the runs that its notices name have been read.
    func start(_ attempt: NoticeReader.Attempt, _ loop: GatewayServer, now: Instant) {
        guard attempt.mails.contains(where: { $0.notice != nil }) else {
            return dispatch(attempt, .ofHost, loop)
        }
        notices.begin(
            attempt, of: loop.core.state.directory?.monitors ?? .init(),
            erasedThrough: loop.cluster.erasedThrough, now: now)
        advance(loop, now: now)
        if !notices.isIdle { loop.features.schedule.wake() }
    }

    func take(_ result: ClusterResult, _ loop: GatewayServer, now: Instant) {
        notices.take(result)
    }

    func idleUntil(_ loop: GatewayServer) -> Instant { notices.isIdle ? .never : .zero }

    func advance(_ loop: GatewayServer, now: Instant) {
        guard !notices.isIdle else { return }
        guard !loop.isStopping else {
            for attempt in notices.cancel() { withdraw(attempt, loop, now: now) }
            return
        }
        for action in notices.advance(erasedThrough: loop.cluster.erasedThrough, now: now) {
            switch action {
            case .query(let exchange, let request):
                loop.cluster.query(.linearizable, .slice(request), exchange: exchange, now: now)
            case .abandon(let exchange): loop.cluster.abandon(exchange)
            case .send(let attempt, let context): send(attempt, context, loop, now: now)
            }
        }
    }

    private func send(
        _ attempt: NoticeReader.Attempt, _ read: NoticeContext, _ loop: GatewayServer, now: Instant
    ) {
        // The lease may have run out during the read.
        let mayStart: Bool =
            switch attempt {
            case .mail: loop.features.mail.desk.mayStart(at: now)
            case .chat(let request): loop.features.chat.scheduler.mayStart(request, at: now)
            }
        guard mayStart, let directory = loop.core.state.directory else {
            return withdraw(attempt, loop, now: now)
        }
        let (book, zones) = (directory.monitors, loop.core.state.zones)
        guard !quiet.hold(attempt.mails, read, book, zones, now: GatewayServer.wall) else {
            return withdraw(attempt, loop, now: now)
        }
        if !read.isComplete {
            let numbers: String = attempt.mails.map { "\($0.id)" }.joined(separator: ",")
            loop.log.write(.warning, "cannot read the runs for a message", [("mail", numbers)])
        }
        var context: NoticeContext = read
        context.add(from: directory, zones: loop.core.state.zones, for: attempt.mails)
        context.areDisksFull = ClusterStatus.disksAreFull(loop.cluster.nodes)
        context.hasDamage = !loop.status().lostEntries.isEmpty
        dispatch(attempt, context, loop)
    }

    private func dispatch(
        _ attempt: NoticeReader.Attempt, _ context: NoticeContext, _ loop: GatewayServer
    ) {
        switch attempt {
        case .mail(let letter): loop.features.mail.perform(letter, context, loop.core.state)
        case .chat(let request): loop.features.chat.send(request, context, loop)
        }
    }

    /// Nothing was sent, and the mail stays due.
    private func withdraw(_ attempt: NoticeReader.Attempt, _ loop: GatewayServer, now: Instant) {
        switch attempt {
        case .mail(let letter): loop.features.mail.desk.withdraw(letter)
        case .chat(let request):
            loop.features.chat.scheduler.finished(request, nil, at: loop.moment(now))
        }
    }
}

extension NoticeContext {
    /// The context of messages about Daybook itself, whose times are in the host's zone.
    static var ofHost: NoticeContext {
        var context = NoticeContext()
        context.hostOffset = Clock.secondsAheadOfUTC
        return context
    }
}
