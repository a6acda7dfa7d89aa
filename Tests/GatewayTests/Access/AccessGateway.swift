import Bytes
import Crypto
import Ledger
import PeerWire
import Records

@testable import Gateway

/// Events that are there before anybody asks.
enum AccessEvents {
    static let ofToken = "token"
    static let ofOtherToken = "othertoken"
    static let ofPerson = "person"
}

/// The gateway's core and the leader's judgement, with the directory of all credentials.
struct AccessGateway {
    private var gateway: TestGateway
    /// The stored record of each event, as it was first posted.
    private var records: [String: [UInt8]] = [:]

    init() {
        gateway = TestGateway(hasDirectory: false)
        gateway.core.state.directory = AccessDirectory.directory()
        let writers = [
            (AccessEvents.ofToken, "imports"), (AccessEvents.ofOtherToken, "orders"),
            (AccessEvents.ofPerson, "somebody"),
        ]
        for (event, writer) in writers {
            let creation = AccessCase(
                route: "audit_events_fmp/create", body: AccessCases.event(event))
            let outcome = self.outcome(creation, AccessDirectory.writer(writer))
            precondition(outcome == Self.success, "\(writer): \(outcome)")
        }
    }

    static let success = "\(Status.actionSuccessful.slug)"

    /// The result of the case for the credential, from the same state each time.
    func asked(_ access: AccessCase, _ credential: AccessCredential, method: String) -> String {
        var copy = self
        if access.route.contains("/v1/targets") { copy.storeTargets() }
        if ["POST /v1/compactions", "GET /v1/cluster/entries"].contains(access.route) {
            copy.gateway.core.state.logRules = .v9
        }
        if InvitationAccessCases.all.contains(where: { $0.route == access.route }) {
            InvitationAccessCases.prepare(&copy.gateway)
        }
        if access.route.contains("sso") { copy.storeProvider() }
        if access.route.hasSuffix("/remove-quiet-time") { copy.addQuietTime() }
        return copy.outcome(access, credential, method: method)
    }

    private mutating func addQuietTime() {
        gateway.make(.monitor(.addQuietTime(name: "planox2", QuietTime())), at: gateway.wall)
    }

    private mutating func storeProvider() {
        let (key, issuer) = (SecretKey.random(), "https://id.example.com")
        gateway.core.state.targetSite.key = key
        let secret = IdentityProvider.encrypt(
            "secret", issuer: issuer, key: key,
            random: RandomBytes.make(count: SecretKey.nonceByteCount))
        var provider = IdentityProvider(issuer: issuer, clientID: "daybook", secret: secret)
        provider.redirectURI = "https://daybook.example.com/console/"
        gateway.make(.setProvider(provider), at: gateway.wall)
    }

    private mutating func storeTargets() {
        let key = SecretKey.random()
        gateway.core.state.targetSite.key = key
        for name in ["hook", "unused"] {
            let row = TargetRow(
                name: name, kind: .json, text: "https://example.com/", key: key,
                random: RandomBytes.make(count: SecretKey.nonceByteCount))
            gateway.make(.target(.create(row)), at: gateway.wall)
        }
    }

    private mutating func outcome(
        _ access: AccessCase, _ credential: AccessCredential, method: String? = nil
    ) -> String {
        guard let route = Router.standard.routes.first(where: { $0.label == access.route }) else {
            preconditionFailure("no route \(access.route)")
        }
        if credential.meetsSilence { gateway.now = Instant(nanoseconds: 11_000_000_000) }
        if let before = access.before {
            _ = outcome(access.request(credential, route, body: before), access)
        }
        return outcome(
            access.request(credential, route, method: method, body: access.body), access)
    }

    private mutating func outcome(_ request: TestRequest, _ access: AccessCase) -> String {
        var (admission, _) = gateway.admit(request)
        while true {
            switch admission {
            case .respond(let answer): return Self.told(answer, counts: access.counts)
            case .hash(let work):
                admission = work.resume(
                    digest: AccessDirectory.digest(work.password, work.salt),
                    at: Moment(now: gateway.now, wall: gateway.wall), requestID: "r-1",
                    gateway.core.state, &gateway.core.features.rateLimits)
            case .command(let command):
                let told = judge(command)
                guard told == Self.success, let next = command.then else { return told }
                admission = next
            case .settings, .subscription, .trySink, .tryTarget, .askProvider, .mail, .awaitTrial:
                return Self.success
            case .append(let event): return append(event)
            case .bulk(let credential, _): return append(request.body, credential)
            case .dryRun: return Self.success
            case .findTargetKey(_, let refusal): admission = .respond(refusal)
            case .awaitUse:
                let moment = Moment(now: gateway.now, wall: gateway.wall)
                let uses = gateway.core.features.subscriptionUses.take(
                    at: moment, gateway.core.state)
                precondition(!uses.isEmpty, "the session was used just now")
                gateway.make(.leases(uses.map(\.change)), at: gateway.wall)
                admission = gateway.admit(request).admission
            case .readLog(let check as PositionCheck):
                gateway.core.state.logEnd = check.position
                admission = gateway.admit(request).admission
            case .readLog(is DirectoryCheck):
                var again = request
                again.memo.isDirectoryCurrent = true
                admission = gateway.admit(again).admission
            case .readLog(let search as SlugSearch):
                guard let next = try? search.then([]) else {
                    preconditionFailure("no event was found")
                }
                admission = next
            case .read(let read): return answer(read)
            case .readLog(let replay as ReplayPlan): return Self.reached(replay.slice.filter)
            case .readLog(let period as PeriodPlan): return Self.reached(period.replay.slice.filter)
            case .readLog(let search as SearchRun): return Self.reached(search.filter)
            case .readLog(let past as MomentSearch<SearchRun>): admission = .readLog(past.reader)
            case .clusterStatus(let showsAddresses, let tellsAccess, _, _):
                return Self.success + (showsAddresses ? ", with addresses" : "")
                    + (tellsAccess ? " and who reaches what" : "")
            case .cluster, .fetch, .readLog, .withStatus, .live, .ready, .member, .metrics,
                .targets:
                return Self.success
            }
        }
    }

    private static func reached(_ filter: EventFilter) -> String {
        let (events, administration) = (filter.reach.auditEvents, filter.reach.administration)
        return switch filter.resources {
        case .auditEvents: "\(success), reach \(events.slug)"
        case .administration: "\(success), reach \(administration.slug)"
        case .all, .allAdministration:
            "\(success), reach \(events.slug) and \(administration.slug)"
        }
    }

    /// The result for a node's answer, which has two revisions of the event for those who reach it.
    private func answer(_ read: ReadPlan) -> String {
        let id = String(decoding: read.uniqueID, as: UTF8.self)
        guard let record = records[id], case .event(_, let revision, _, let reach) = read.subject
        else { preconditionFailure("\(id) was not recorded") }
        let row = "{\"unique_id\":\"\(id)\",\"revision\":\(revision ?? Revision(2))}\n"
        let rows = reach.accepts(Self.view(record), in: record.span) ? Array(row.utf8) : []
        let head = RowsHead(id: 1, outcome: .found)
        return Self.told(
            ReadResponse.response(
                head, rows: rows, read, requestID: "r-1", now: gateway.now, gateway.core.state))
    }

    /// The leader's verdict on a command. Only a login is applied, as its response checks the user.
    private mutating func judge(_ admitted: CommandPlan) -> String {
        let command = admitted.command
        guard let directory = gateway.core.state.directory else { return "no directory" }
        let application = CommandRequest(id: 1, record: admitted.record, command: command)
            .application
        do throws(DirectoryObjection) {
            try directory.judge(
                command.change, author: command.author, application: application, at: gateway.wall)
            guard mayErase(command, as: application) else { throw .permission }
            guard case .directory(.createSession(let row, _)) = command.change else {
                return Self.success
            }
            gateway.make(.createSession(row), at: gateway.wall)
            return Self.told(
                CommandOutcomeResponse.response(
                    .done(.session(row.id)), to: admitted, requestID: "r-1", gateway.core.state))
        } catch {
            let outcome: CommandReply.Outcome =
                error == .permission || error == .credential ? .refused : .objected(error)
            return Self.told(
                CommandOutcomeResponse.response(
                    outcome, to: admitted, requestID: "r-1", gateway.core.state))
        }
    }

    /// The leader's verdict on the drafted event. A writer other than its owner needs the
    /// permission to revise it.
    private mutating func append(_ event: EventPlan) -> String {
        let id = String(decoding: event.uniqueID, as: UTF8.self)
        let draft = gateway.core.features.events.draft
        let receipt =
            mayAppend(draft, over: records[id])
            ? gateway.decide(event) : Receipt(verdict: .foreign, revision: .zero)
        if records[id] == nil { records[id] = draft }
        return Self.told(gateway.answer(receipt, event))
    }

    private func mayAppend(_ draft: [UInt8], over first: [UInt8]?) -> Bool {
        guard let first else { return true }
        let (old, new) = (Self.view(first), Self.view(draft))
        var ledger = Ledger(seed: RevisionKey.Seed(3))
        let owner = ledger.number(old, in: first.span)
        if ledger.number(new, in: draft.span).isOnSide(of: owner) { return true }
        guard let author = Writer.credential(draft.span, new.writtenBy) else { return false }
        return gateway.core.state.directory?.reaches(
            author, "revise", as: String(decoding: draft[new.application], as: UTF8.self),
            eventOf: String(decoding: first[old.application], as: UTF8.self)) ?? false
    }

    private static func view(_ record: [UInt8]) -> RecordView {
        guard let view = try? RecordView(decoding: record.span, at: 0, end: record.count) else {
            preconditionFailure("a draft that is no record")
        }
        return view
    }

    private func mayErase(_ command: DirectoryCommand, as application: String) -> Bool {
        guard case .erase(let uniqueID, _) = command.change,
            let record = records[String(decoding: uniqueID, as: UTF8.self)]
        else { return true }
        let owner = String(decoding: record[Self.view(record).application], as: UTF8.self)
        return gateway.core.state.directory?.reaches(
            command.author, "erase", as: application, eventOf: owner) ?? false
    }

    /// The verdict on the first event of a bulk body.
    private mutating func append(_ body: [UInt8], _ credential: Credential) -> String {
        do throws(Refusal) {
            var bulk = try BulkParsing(
                body, in: 0..<body.count, isArray: false, credential: credential)
            switch bulk.nextEvent(in: &gateway.core) {
            case .event(let uniqueID, let expected, _):
                return append(
                    EventPlan(uniqueID: uniqueID, expected: expected, views: Views()))
            case .refused(let refusal): throw refusal
            case .unfinished, .end: preconditionFailure("a body without an event")
            }
        } catch {
            return "\(error.status.slug)"
        }
    }

    /// The status of an answer, and how many rows it lists.
    private static func told(_ answer: Response, counts: Bool = false) -> String {
        guard let read = try? TestAnswer(answer) else { return success }
        guard answer.status == 200 else {
            return read.string("status") ?? read.string("title") ?? "\(answer.status)"
        }
        guard counts, let count = read.node("data", "count") else { return success }
        return "\(success), \(read.raw(count)) rows"
    }
}
