import Consensus
import Ledger
import PeerWire
import Records
import SegmentLog

// Invariants:
// - a request is answered once, and what is not in the log then only behind a confirmation that this node
//   led after the request came
// - one directory command is in the log and not applied at a time, or one step of a batch of erasures

/// The leader's queue of administrative requests: directory commands and cluster commands.
struct Administration {
    /// Administrative commands that wait at the leader. One more is answered `none`, and the gateway retries
    /// until its deadline.
    static let limit = 512

    /// Estimates of compactions among the commands that wait at the leader. They may take long.
    static let estimateLimit = 16

    struct Request {
        enum Wish {
            case command(CommandRequest)
            case cluster(ClusterCommand)
        }

        enum Stage {
            case arrived
            /// The request is blocked, and waits until this deadline for the obstacle to clear.
            case waits(until: Instant)
            /// It is in the log. `answer` says what to tell when that is applied, where that is known.
            case proposed(LogIndex, answer: ClusterReply.Outcome?)
            /// Leadership is on its way to another member, which is asked next.
            case handsOver
            /// The maintainer looks at segments for it.
            case estimates
            /// The maintainer counts what a case hold covers.
            case counts
            case checksHolds(HoldLookup)
            case erasing(ErasureProgress)
            case refused(CommandReply.Outcome)
        }

        let client: ClientID
        let wish: Wish
        /// nil once a majority has confirmed that this node led after the request came.
        var ticket: ReadTicket?
        var stage = Stage.arrived
        /// The coverage check of a single erasure.
        var coverage: CoverageCheck = .init()
        /// The protocol version of the gateway.
        var version: PeerVersion = .newest
        /// When a request for an estimate stops waiting for its page.
        var emptyPageAt: Instant = .never
    }

    enum Answer {
        case command(CommandReply.Outcome)
        case cluster(ClusterReply.Outcome)
    }

    private(set) var requests: [Request] = []
    /// The entry that raises the rules, while it is not applied.
    var rulesEntry: LogIndex?
    /// The newest entry with the report of a copy. There is one at a time.
    var copyEntry: LogIndex = .zero
    var estimate: RunningEstimate?
    var estimateBasis: EstimateBasis?
    var estimatePages: EstimatePages = .init()
    /// The measurement of the last run that was ordered here.
    var measurement: RunMeasurement?
    /// Plans that the maintainer makes and nobody waits for any more.
    var givenUpPlans = 0
    /// Whether the maintainer has a page to count, even if its request is gone.
    var isCounting: Bool = false
    var compactions = CompactionLead()

    /// When a request that waits is refused, or gets an empty page.
    var deadline: Instant {
        requests.reduce(Instant.never) { earliest, request in
            if case .waits(let until) = request.stage { return min(earliest, until) }
            return request.ticket == nil ? min(earliest, request.emptyPageAt) : earliest
        }
    }

    /// Whether no request is open, and no member waits to be named or promoted.
    func isIdle(_ log: ReplicatedLog) -> Bool {
        guard requests.isEmpty, estimate == nil else { return false }
        let rows = log.memberRows
        return !log.serves || rows.count == 1
            || rows.allSatisfy { $0.role == .voter && $0.incarnation != .unknown }
    }

    // MARK: Requests that come

    mutating func take(
        _ wish: Request.Wish, from client: ClientID, speaking version: PeerVersion = .newest,
        _ log: inout ReplicatedLog, _ turn: inout Turn
    ) {
        var request = Request(client: client, wish: wish)
        guard log.serves || wish.isForWhoHandsOver && log.consensus.transferTarget != nil,
            requests.count < Self.limit, !wish.isEstimate || estimateCount < Self.estimateLimit,
            let ticket = log.requestRead(&turn)
        else { return answer(request, with: .none, &turn) }
        (request.ticket, request.version) = (ticket, version)
        if wish.isEstimate, version.resumesEstimates {
            request.emptyPageAt = turn.now.advanced(byNanoseconds: EstimatePages.waitNanoseconds)
        }
        requests.append(request)
        // Behind it: where one node is the majority, the read is confirmed at once.
        log.carryOut(&turn)
    }

    /// Whether a request waits for the page of `estimate`.
    var isEstimateAwaited: Bool {
        requests.contains { if case .estimates = $0.stage { true } else { false } }
    }

    private var estimateCount: Int { requests.count { $0.wish.isEstimate } }

    /// This node led after the request came.
    mutating func confirm(_ ticket: ReadTicket) {
        for place in requests.indices where requests[place].ticket == ticket {
            requests[place].ticket = nil
        }
    }

    /// The connection is gone. What is in the log stays there.
    mutating func forget(_ client: ClientID) {
        for request in requests where request.client == client {
            if case .estimates = request.stage { giveUpEstimate() }
        }
        requests.removeAll { $0.client == client }
    }

    /// Leadership is gone: what is in the log may still come to be committed, and whoever leads next is
    /// asked for the rest.
    mutating func stopLeading(_ turn: inout Turn) {
        for request in requests { answer(request, with: request.isBegun ? .unknown : .none, &turn) }
        requests.removeAll()
        giveUpEstimate()
        (rulesEntry, copyEntry) = (nil, .zero)
        compactions = CompactionLead()
    }

    // MARK: Going on

    /// Clients whose requests are done with what is applied.
    func clientsDone(_ log: ReplicatedLog) -> [ClientID] {
        requests.compactMap { request in
            let entry: LogIndex? =
                switch request.stage {
                case .proposed(let index, _): index
                case .erasing(let progress): progress.lastEntry
                default: nil
                }
            return entry.flatMap { $0 <= log.ledger.applied ? request.client : nil }
        }
    }

    /// Answers what is done or refused, and begins what waits. `olderClients`: gateways and tools that do
    /// not know the newest rules.
    mutating func advance(
        olderClients: UInt32, _ log: inout ReplicatedLog, _ turn: inout Turn
    ) {
        var place = 0
        while place < requests.count {
            var request = requests[place]
            if let result = step(&request, olderClients: olderClients, &log, &turn)
                ?? emptyPage(for: request, now: turn.now).map(Answer.cluster)
            {
                answer(request, with: result, &turn)
                requests.remove(at: place)
            } else {
                requests[place] = request
                place += 1
            }
        }
        startEstimate(log, &turn)
        nameDisks(&log, &turn)
        promoteInvited(&log, &turn)
    }

    /// The answer to a request, when there is one.
    private mutating func step(
        _ request: inout Request, olderClients: UInt32, _ log: inout ReplicatedLog,
        _ turn: inout Turn
    ) -> Answer? {
        switch request.stage {
        case .arrived, .waits: break
        case .proposed(let index, let known):
            guard index <= log.ledger.applied else { return nil }
            return known.map { .cluster($0) } ?? result(of: request.wish, at: index, log, turn.now)
        case .handsOver, .estimates, .counts: return nil
        case .checksHolds(var lookup):
            guard log.serves else { return .cluster(.none) }
            let events = lookup.advance(&log, &turn)
            request.stage = .checksHolds(lookup)
            return events.map { .cluster(.heldEvents($0)) }
        case .erasing(let progress): return advance(progress, of: &request, &log, &turn)
        case .refused(let result): return request.ticket == nil ? .command(result) : nil
        }
        switch request.wish {
        case .command(let command):
            guard log.serves, log.openCommand == nil else { return nil }
            return begin(command, &request, &log, &turn)
        case .cluster(let command):
            guard request.ticket == nil else { return nil }
            return begin(
                command, &request.stage, olderClients: olderClients, &log, &turn
            ).map { .cluster($0) }
        }
    }

    /// The response to a request whose entry has been applied.
    private func result(
        of wish: Request.Wish, at index: LogIndex, _ log: ReplicatedLog, _ now: Instant
    ) -> Answer {
        switch wish {
        case .command(let request):
            if case .look = request.command.change { return .command(.done(.changed)) }
            if case .erase(let id, _) = request.command.change, let erased = log.ledger.erased(id) {
                return .command(.done(.erased(UInt64(erased.sequences.count))))
            }
            guard let known = log.ledger.answers.answer(to: request.command.request) else {
                preconditionFailure("command at \(index) is applied without an answer")
            }
            return .command(.done(known.answer))
        case .cluster(let command):
            if case .raiseRules = command.action {
                return .cluster(.rules(log.ledger.rules, wasSo: false))
            }
            var change: MemberChange?
            if case .change(let made) = command.action { change = made }
            return .cluster(.members(log.memberReport(after: change, now: now)))
        }
    }

    private mutating func begin(
        _ command: ClusterCommand, _ stage: inout Request.Stage, olderClients: UInt32,
        _ log: inout ReplicatedLog, _ turn: inout Turn
    ) -> ClusterReply.Outcome? {
        guard log.mayAdminister(command, wall: turn.wall) else {
            return .refused(
                .notAllowed, detail: "Only an administrator's token may do this.")
        }
        if case .transfer(let node) = command.action {
            if log.serves, node != log.consensus.id,
                log.placement.refusal(ofTransferTo: node, now: turn.now) == nil,
                log.consensus.transferRefusal(to: node, now: turn.now) == nil
            {
                let nodes = [log.consensus.id, node].map { [Setting("leader", number: $0.value)] }
                log.record(
                    "cluster/transfer", subject: "\(node)",
                    SettingChanges(from: nodes[0], to: nodes[1]), of: command, &turn)
            }
            return handOver(to: node, &stage, &log, &turn)
        }
        guard log.serves else { return ClusterReply.Outcome.none }
        let reader = log.holdReach(of: command.author, to: "index")
        switch command.action {
        case .transfer: return nil
        case .seal:
            log.seal(&turn)
            let last = log.catalogue.lastIndex
            stage = .proposed(
                last, answer: .sealed(through: last, next: log.catalogue.nextSequence))
            turn.wantsTurn = true
            return nil
        case .copy(let report): return begin(report, &stage, &log, &turn)
        case .members: return .members(log.memberReport(now: turn.now))
        case .change(let change): return begin(change, of: command, &stage, &log, &turn)
        case .estimate(let order, let from, let readers):
            let key = EstimatePages.Key(
                order: order, author: command.author, cursor: EstimateCursor(from))
            return beginEstimate(key, readers: readers, for: reader, &stage, log, &turn)
        case .holds(let uniqueID): return log.holds(after: uniqueID, for: reader, &turn)
        case .caseHolds:
            return .caseHolds(
                log.ledger.retention.cases.rows.filter {
                    reader.covers(.hold(application: $0.hold.scope.owner))
                })
        case .coverage(let name, let from):
            return beginCount(ofCase: name, from: from, for: reader, &stage, log, &turn)
        case .heldEvents(let ids):
            stage = .checksHolds(HoldLookup(ids, for: reader))
            turn.wantsTurn = true
            return nil
        case .retention: return .retention(compactions.scheduled.status(log))
        case .raiseRules(let record):
            return raiseRules(
                record, by: command.author, &stage, olderClients: olderClients, &log, &turn)
        }
    }

    // MARK: Answers

    /// Answers the requests at a stage.
    mutating func answer(
        _ result: ClusterReply.Outcome, _ turn: inout Turn, where isAtStage: (Request.Stage) -> Bool
    ) {
        for request in requests where isAtStage(request.stage) {
            answer(request, with: .cluster(result), &turn)
        }
        requests.removeAll { isAtStage($0.stage) }
    }

    private func answer(_ request: Request, with answer: Answer, _ turn: inout Turn) {
        switch (request.wish, answer) {
        case (.command(let command), .command(let result)):
            turn.send(to: .client(request.client)) { bytes in
                Frame.append(.commandAnswer, to: &bytes) { payload in
                    CommandReply(id: command.id, outcome: result).append(to: &payload)
                }
            }
        case (.cluster(let command), .cluster(var result)):
            if case .members(var report) = result, !request.version.namesHostTokens {
                report.hostTokens = []
                result = .members(report)
            }
            turn.send(to: .client(request.client)) { bytes in
                Frame.append(.clusterAnswer, to: &bytes) { payload in
                    ClusterReply(id: command.id, outcome: result).append(to: &payload)
                }
            }
        default: preconditionFailure("\(answer) is no answer to \(request.wish)")
        }
    }

    private func answer(_ request: Request, with loss: Loss, _ turn: inout Turn) {
        let answer: Answer =
            switch (request.wish, loss) {
            case (.command, .none): .command(.none)
            case (.command, .unknown): .command(.unknown)
            case (.cluster, .none): .cluster(.none)
            case (.cluster, .unknown): .cluster(.unknown)
            }
        self.answer(request, with: answer, &turn)
    }

    /// The outcome reported for a request that this node abandons.
    private enum Loss {
        /// Nothing was begun.
        case none
        case unknown
    }
}

extension Administration.Request {
    /// Whether the request has started, so that the next leader may find it done.
    fileprivate var isBegun: Bool {
        switch stage {
        case .proposed, .handsOver, .erasing: true
        case .arrived, .waits, .estimates, .counts, .checksHolds, .refused: false
        }
    }
}

extension Administration.Request.Wish {
    /// Commands about the cluster are taken while leadership is handed over: who asks for that again, for one.
    fileprivate var isForWhoHandsOver: Bool { if case .cluster = self { true } else { false } }

    fileprivate var isEstimate: Bool {
        if case .cluster(let command) = self, case .estimate = command.action {
            true
        } else {
            false
        }
    }
}

extension ReplicatedLog {
    /// Whether the command's author may still give it. Only a session's permissions can have changed
    /// since its gateway checked them.
    fileprivate func mayAdminister(_ command: ClusterCommand, wall: Timestamp) -> Bool {
        allows { directory in
            guard let authority = directory.authority(of: command.author, application: ""),
                authority.mayAdminister, directory.standing(of: command.author, at: wall) == .usable
            else { return false }
            guard authority.kind == .session, let (resource, action) = command.permissionToChange
            else { return true }
            // The command does not say for which application the session acts.
            return directory.applications.contains {
                directory.authority(of: command.author, application: $0.slug)?.permits(
                    resource, action) == true
            }
        }
    }
}

extension ClusterCommand {
    /// nil for a command that only reads.
    fileprivate var permissionToChange: (resource: String, action: String)? {
        switch action {
        case .transfer: ("cluster", "transfer")
        case .seal, .copy: ("cluster", "backup")
        case .raiseRules: ("cluster", "upgrade")
        case .change(.add): ("members", "create")
        case .change(.move): ("members", "update")
        case .change(.promote): ("members", "promote")
        case .change(.remove): ("members", "delete")
        case .estimate, .holds, .members, .retention, .caseHolds, .coverage, .heldEvents: nil
        }
    }
}
