import ClusterClient
import Delivery
import Gateway
import Ledger
import PeerWire
import Records

// Connects the loop's `NoticeReader` to the cluster, and to the threads of mail and chat.

extension GatewayServer {
    /// Starts an attempt: at once, or when the runs that its notices name have been read.
    func start(_ attempt: NoticeReader.Attempt, now: Instant) {
        guard attempt.mails.contains(where: { $0.notice != nil }) else {
            return dispatch(attempt, NoticeContext())
        }
        notices.begin(attempt, erasedThrough: cluster.erasedThrough, now: now)
        advanceNotices(now: now)
    }

    /// False if the result is not for a notice.
    func deliverToNotices(_ delivery: ClusterResult, now: Instant) -> Bool {
        notices.take(delivery)
    }

    func advanceNotices(now: Instant) {
        guard !notices.isIdle else { return }
        guard !isStopping else {
            for attempt in notices.cancel() { withdraw(attempt, now: now) }
            return
        }
        for action in notices.advance(erasedThrough: cluster.erasedThrough, now: now) {
            switch action {
            case .query(let exchange, let request):
                cluster.query(.linearizable, .slice(request), exchange: exchange, now: now)
            case .abandon(let exchange): cluster.abandon(exchange)
            case .send(let attempt, let context): send(attempt, context, now: now)
            }
        }
    }

    private func send(_ attempt: NoticeReader.Attempt, _ read: NoticeContext, now: Instant) {
        // The lease may have run out during the read.
        let mayStart: Bool =
            switch attempt {
            case .mail: mail.desk.mayStart(at: now)
            case .chat(let request): chat.scheduler.mayStart(request, at: now)
            }
        guard mayStart, let directory = core.state.directory else {
            return withdraw(attempt, now: now)
        }
        if !read.isComplete {
            let numbers: String = attempt.mails.map { "\($0.id)" }.joined(separator: ",")
            log.write(.warning, "cannot read the runs for a message", [("mail", numbers)])
        }
        var context: NoticeContext = read
        context.add(from: directory, zones: core.state.zones, for: attempt.mails)
        dispatch(attempt, context)
    }

    private func dispatch(_ attempt: NoticeReader.Attempt, _ context: NoticeContext) {
        switch attempt {
        case .mail(let letter): mail.perform(letter, context, core.state)
        case .chat(let request): sendChat(request, context)
        }
    }

    /// Nothing was sent, and the mail stays due.
    private func withdraw(_ attempt: NoticeReader.Attempt, now: Instant) {
        switch attempt {
        case .mail(let letter): mail.desk.withdraw(letter)
        case .chat(let request): chat.scheduler.finished(request, nil, at: moment(now))
        }
    }
}
