import ClusterClient
import Crypto
import Diagnosis
import Gateway
import HTTPWire
import Ledger
import Linux
import PeerWire
import Records

// From a request to its answer: its plan, the way through the cluster, the response.

extension GatewayServer {
    /// Handles what the connection has whole, until it needs bytes or an answer, or others have their
    /// turn.
    func drive(_ connection: ClientConnection, now: Instant) {
        let end = Self.now.advanced(byNanoseconds: GatewayLimits.turnNanoseconds)
        connection.http.date = date.text
        // This loop goes on to the next request itself, or queues the connection for a later turn.
        defer { connection.hasResponded = false }
        while !connection.isClosed {
            if connection.http.requestID.isEmpty {
                connection.http.requestID = core.nextRequestID()
            }
            let requestID = connection.requestID
            switch connection.http.advance(now: now.nanoseconds) {
            case .needsBytes, .closed: return
            case .head:
                if beginRequest(connection, now: now) { admitBody(connection, now: now) }
            case .bodyTooLarge: handle(connection, isOversized: true, now: now)
            case .request: handle(connection, isOversized: false, now: now)
            case .malformed(let defect):
                metrics.malformedRequests += 1
                noteMalformed(connection, requestID, status: defect.status, now: now)
            }
            if Self.now >= end { return waitForTurn(connection) }
        }
    }

    /// Lets the body be read, up to the route's limit; a bulk body only where there is room for one.
    private func admitBody(_ connection: ClientConnection, now: Instant) {
        let (head, bytes) = (connection.http.head, connection.http.bytes)
        let limit =
            standing?.isEnrolment(connection) == true
            ? EnrolmentRoute.bodyBytes
            : core.state.router.bodyLimit(head.method, path: head.path, in: bytes.span)
        if limit == GatewayLimits.bulkBodyBytes {
            var refusal = core.refusalBeforeBody(
                head, in: bytes.span, from: connection.source, at: moment(now))
            // A chunked body may grow to the limit, and gzip expands 1,032 times at most. A body
            // above the limit is not read.
            let length = head.isChunked ? limit : head.contentLength ?? 0
            let growth = (try? ContentCoding.isGzip(head, bytes.span)) == true ? 1_032 : 1
            let byteCount = length > limit ? 0 : min(length * growth, limit)
            if refusal == nil, !reserveBulk(byteCount, for: connection, now: now) {
                refusal = Refusal(
                    .notReady, "Too many bulk requests are being read. Send it again.",
                    reason: .overloaded)
            }
            if let refusal {
                return refuse(refusal, on: .native, connection, now: now)
            }
        }
        connection.http.admitBody(limit: limit, now: now.nanoseconds)
    }

    private func handle(_ connection: ClientConnection, isOversized: Bool, now: Instant) {
        connection.access?.requestBytes = connection.http.body.count
        connection.admittedAt = now
        connection.memo = RequestMemo()
        if let response = standing?.enrol(connection, isOversized: isOversized) {
            // The hosts' questions to each other would fill the access log.
            if response.status == 200 { connection.access = nil }
            return respond(response, on: connection, now: now)
        }
        guard isOversized else { return takeBody(connection, now: now) }
        admit(connection, isOversized: true, now: now)
    }

    func admit(_ connection: ClientConnection, isOversized: Bool, now: Instant) {
        if loops.areSeveral, let version = core.state.directory?.version,
            loops.isAhead(of: version),
            asksDirectory(connection)
        {
            return wait(connection, isOversized: isOversized)
        }
        if awaitsNewStatus(now: now), core.state.knowsDirectory, asksDirectory(connection) {
            judgedVersion = nil
            return wait(connection, isOversized: isOversized)
        }
        var incoming = IncomingRequest(
            head: connection.http.head, body: connection.http.body, isOversized: isOversized,
            id: connection.requestID, source: connection.source, time: moment(now),
            randomBytes: { RandomBytes.make(count: Entropy.byteCount) })
        incoming.isEncrypted = connection.socket.isEncrypted
        incoming.memo = connection.memo
        let (plan, route) = core.plan(incoming, in: connection.http.bytes.span)
        connection.access?.credential = core.credentialID
        connection.credentialID = core.credentialID
        connection.memo = core.memo
        connection.recordsEvents = route?.recordsEvents ?? false
        connection.givesWay = route?.givesWay ?? false
        connection.http.handling = core.handling
        if core.credentialID != nil { connection.isIdentified = true }
        if !core.state.knowsDirectory, route.map(needsDirectory) ?? false {
            wait(connection, isOversized: isOversized)
        } else if case .awaitUse = plan {
            wait(connection, isOversized: isOversized)
        } else if case .respond(let response) = plan, response.status == 400,
            connection.isIdentified, !connection.recordsEvents,
            features.targets.findsOtherFiles(self, now: now)
        {
            // The request may name a target whose file was made a moment ago.
            admit(connection, isOversized: isOversized, now: now)
        } else {
            carryOut(plan, connection, now: now)
        }
    }

    private func asksDirectory(_ connection: ClientConnection) -> Bool {
        let (head, bytes) = (connection.http.head, connection.http.bytes)
        let match = core.state.router.match(head.method, path: head.path, in: bytes.span)
        if case .route(let route) = match { return needsDirectory(route) }
        return false
    }

    private func needsDirectory(_ route: Route) -> Bool {
        route.needsToken || route.surface == .compatible
    }

    private func wait(_ connection: ClientConnection, isOversized: Bool) {
        begin(.directory(isOversized: isOversized), connection)
        awaitingDirectory.append(connection)
    }

    func moment(_ now: Instant) -> Moment { Moment(now: now, wall: Self.wall) }

    /// Goes on with the requests that came before the directory was known, or before it showed their
    /// session's use, and gives up those that have waited too long for it.
    func resumeAwaitingDirectory(now: Instant) {
        guard !awaitingDirectory.isEmpty, !awaitsNewStatus(now: now) else { return }
        let version = core.state.directory?.version
        let hasNews = version != judgedVersion
        judgedVersion = version
        let waiting = awaitingDirectory
        awaitingDirectory.removeAll()
        for connection in waiting where !connection.isClosed {
            guard case .directory(let isOversized) = connection.exchange else { continue }
            let waited = now.nanoseconds(since: connection.admittedAt)
            let isKnown = core.state.directory != nil
            if isKnown ? hasNews : core.state.isDirectoryUnreadable {
                admit(connection, isOversized: isOversized, now: now)
            } else if !isKnown, standing?.admitsWithoutLeader(connection, self, now: now) == true {
                respond(clusterAnswer(true, false, []), on: connection, now: now)
            } else if waited >= configuration.settings.requestDeadlineNanoseconds {
                refuseAwaitingDirectory(connection, now: now)
            } else {
                awaitingDirectory.append(connection)
            }
        }
    }

    private func refuseAwaitingDirectory(_ connection: ClientConnection, now: Instant) {
        let (head, bytes) = (connection.http.head, connection.http.bytes)
        var surface = Route.Surface.native
        if case .route(let route) = core.state.router.match(
            head.method, path: head.path, in: bytes.span)
        {
            surface = route.surface
        }
        let (reached, count) = (
            cluster.nodes.count { $0.isOpen && $0.status != nil }, cluster.nodes.count
        )
        let silent = cluster.nodes.filter { $0.status == nil }.map { UInt64($0.id.value) }
        let advice: String =
            links.hasReachedNoNode
            ? "No node answers this gateway. If its nodes were replaced or moved, start it with "
                + "--nodes ID=HOST:PORT of a current member."
            : "This gateway reaches \(reached) of \(count) nodes, "
                + (2 * reached > count
                    ? "which have no leader yet."
                    : "and a majority has to run. Check \(LinkText.nodes(silent)), and start what is down.")
                + (standing == nil ? "" : " `daybook doctor` says more, as root on this host.")
        let refusal = Refusal(
            .notReady,
            links.restartAdvice.map(LinkText.sentence) ?? raiseAdvice ?? unrecordedUseAdvice
                ?? "No node that accepts events has been heard yet. " + advice)
        refuse(
            core.state.areDisksFull ? Refusal(.notReady) : refusal, on: surface, connection,
            now: now)
    }

    /// The explanation for a request that has waited in vain although a leader serves.
    private var unrecordedUseAdvice: String? {
        guard core.state.knowsDirectory, leaderStatus?.serves == true else { return nil }
        return "The leader has not recorded the request in time. Send it again."
    }

    /// The explanation while a leader of the previous release keeps rules that are too old.
    private var raiseAdvice: String? {
        let leader = cluster.nodes.first { node in
            guard let status = node.status, status.role == .leader else { return false }
            return node.runsPreviousRelease && status.rules.version < .minimum
        }
        return leader.map {
            "Node \($0.id) leads with an older release, and has not yet raised the log's rules. "
                + "If this lasts, start all members, or upgrade a voter."
        }
    }

    func carryOut(_ plan: RequestPlan, _ connection: ClientConnection, now: Instant) {
        switch plan {
        case .respond(let answer): respond(answer, on: connection, now: now)
        case .append(let event): append(event, connection, now: now)
        case .bulk(let credential, let options):
            beginBulk(credential, options, isDryRun: false, connection, now: now)
        case .dryRun(let credential, let options):
            beginBulk(credential, options, isDryRun: true, connection, now: now)
        case .read(let read):
            begin(.read(read), connection)
            cluster.query(
                .of(stale: read.stale, after: read.after),
                read.subject,
                anywhere: read.after != nil, exchange: connection.exchangeID, now: now)
        case .readLog(let reader): beginRead(reader, connection, now: now)
        case .command(let command):
            begin(.command(command), connection)
            submit(command, from: connection.source, exchange: connection.exchangeID, now: now)
        case .hash(let work): hash(work, connection, now: now)
        case .askProvider(let work): features.provider.start(work, for: connection, self, now: now)
        case .settings: respond(ClusterSettingsJSON.response(core.state), on: connection, now: now)
        case .subscription(let name, let application, let hint):
            let response = SubscriptionResponse.current(
                name, of: application, hint: hint, at: Self.wall, requestID: connection.requestID,
                core.state)
            respond(response, on: connection, now: now)
        case .trySink(let row):
            begin(.thread, connection)
            features.sinks.test(row, for: connection.exchangeID, inbox)
        case .awaitUse(let id): preconditionFailure("the request of \(id) waits")
        case .cluster(let action, let author): request(action, by: author, connection, now: now)
        case .fetch(let item, let node):
            // Anybody may ask a public log, but not hold its connections.
            if case .tree(.inclusion(let sequence)) = item, connection.isIdentified,
                awaitsProof(of: sequence, for: .proof, connection, now: now)
            {
                return
            }
            begin(.cluster, connection)
            cluster.fetch(item, from: node, exchange: connection.exchangeID, now: now)
        case .clusterStatus(let showsAddresses, let tellsAccess, let warnings, let application):
            let response = clusterAnswer(
                showsAddresses, tellsAccess, warnings, periodOf: application)
            respond(response, on: connection, now: now)
        case .withStatus(let showsAddresses, let response):
            respond(response(status(showsAddresses)), on: connection, now: now)
        case .targets(let reader):
            features.targets.refresh(self, now: now)
            let response = TargetList.response(
                for: reader, requestID: connection.requestID, core.state)
            respond(response, on: connection, now: now)
        case .mail(let plan): features.trials.carryOut(plan, for: connection, self, now: now)
        case .awaitTrial(let trial): features.trials.follow(trial, for: connection, self, now: now)
        case .tryTarget(let target):
            begin(.thread, connection)
            features.targets.test(target, for: connection.exchangeID, self)
        case .findTargetKey(let isNew, _)
        where features.targets.findKey(isNew: isNew, self, now: now):
            admit(connection, isOversized: false, now: now)
        case .findTargetKey(_, let refusal): respond(refusal, on: connection, now: now)
        case .live: respond(health(200, "live", []), on: connection, now: now)
        case .ready(let verbose): respond(readiness(verbose), on: connection, now: now)
        case .member: respond(membership(), on: connection, now: now)
        case .metrics(let unread, let showsNames):
            respond(metricsAnswer(unread, showsNames: showsNames), on: connection, now: now)
        }
    }

    private func request(
        _ action: ClusterCommand.Action, by author: TokenID, _ connection: ClientConnection,
        now: Instant
    ) {
        begin(.cluster, connection)
        cluster.request(
            action, author: author, origin: core.state.origin(of: author, from: connection.source),
            exchange: connection.exchangeID, now: now)
    }

    func submit(_ plan: CommandPlan, from source: RequestSource, exchange: ExchangeID, now: Instant)
    {
        var record = plan.record
        core.state.origin(of: plan, from: source).put(in: &record)
        let basis = core.state.directory?.basis(of: plan.command.change)
        cluster.command(plan.command, record: record, basis: basis, exchange: exchange, now: now)
    }

    func begin(_ exchange: ClientConnection.Exchange, _ connection: ClientConnection) {
        lastExchange &+= 1
        connection.exchangeNumber = lastExchange
        connection.exchange = exchange
    }

    // MARK: One event

    /// False if the request was refused.
    func hasRoomForEvent(
        on surface: Route.Surface, _ connection: ClientConnection, now: Instant
    ) -> Bool {
        guard !cluster.hasRoom else { return true }
        metrics.refusedEvents += 1
        refuse(
            Refusal(
                .notReady, "Too many events wait at the moment. Send it again.",
                reason: .overloaded),
            on: surface, connection, now: now)
        return false
    }

    private func append(_ event: EventPlan, _ connection: ClientConnection, now: Instant) {
        guard hasRoomForEvent(on: .compatible, connection, now: now) else { return }
        begin(.event(event), connection)
        cluster.append(
            core.features.events.draft, 0..<core.features.events.draft.count,
            expected: event.expected,
            exchange: connection.exchangeID, item: 0, now: now)
    }
}
