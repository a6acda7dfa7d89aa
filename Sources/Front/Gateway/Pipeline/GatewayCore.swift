import Bytes
import Crypto
package import HTTPWire
import JSON
package import Ledger
package import PeerWire
package import Records

/// What is to be done for a request that was admitted.
package enum Admission: Sendable {
    /// Answer at once.
    case answer(Answer)
    /// An event for the leader; its draft was appended to `GatewayCore.draft`.
    case append(EventAdmission)
    /// Events of a bulk body, read by `BulkParsing`.
    case bulk(Credential, dateOrder: TimeConventions.DateOrder?)
    /// The same, to be read alone.
    case dryRun(Credential, dateOrder: TimeConventions.DateOrder?)
    case read(ReadAdmission)
    case replay(ReplayAdmission)
    /// An export that is to prove its period.
    indirect case period(PeriodAdmission)
    indirect case command(CommandAdmission)
    case index(SearchRun)
    /// A password to be hashed off the loop; then `resume` goes on.
    indirect case hash(PasswordWork)
    /// What this credential does must be recorded before the request is carried out; then it is admitted
    /// again.
    case awaitUse(TokenID)
    /// Ask the leader where the log ends; then the request is refused, or admitted again.
    case checkPosition(PositionCheck)
    /// Read administrative records; `GatewayCore.finish` says what follows.
    indirect case searchQuotes(QuoteSearch)
    /// Answer what the directory says of the settings.
    case settings
    /// Hand a trial to this sink, and answer what came of it.
    indirect case trySink(SubscriptionRow)
    /// Answer what the directory says of the subscription.
    case subscription(String, of: String)
    /// A command about the cluster, in the name of this token.
    case cluster(ClusterCommand.Action, author: TokenID)
    /// A piece of this node's files; nil for any node's.
    case fetch(FetchItem, NodeID?)
    /// `tellsAccess`: the reader is told who reaches what.
    case clusterStatus(showsAddresses: Bool, tellsAccess: Bool, doubts: [ToldDoubt])
    case live
    case ready(verbose: Bool)
    case metrics
}

package struct EventAdmission: Sendable {
    package let uniqueID: [UInt8]
    package let expected: Revision?
    /// The answer unless it is recorded already.
    var refusalOfNew: Refusal?
    package let views: Views
    var hostMoment: HostMoment?
}

package struct ReadAdmission: Sendable {
    package let access: EventAccess
    package let uniqueID: [UInt8]
    package let revision: Revision?
    package let history: Bool
    /// Why no other revision than the newest is answered; nil where any is.
    let objectionToOlder: Refusal?
    package let surface: Route.Surface
    package let stale: Bool
    /// It must hold what is recorded through here, and may come from any node that does.
    package let after: Sequence?
    package let views: Views

    package var subject: Query.Subject {
        .event(
            uniqueID: uniqueID, revision: objectionToOlder == nil ? revision : nil,
            history: history, reach: access.reach)
    }
}

package struct ReplayAdmission: Sendable {
    package let access: EventAccess
    package let slice: SliceRequest
    /// It begins with so many matches before the end; nil: with the first.
    package let newest: UInt32?
    package let form: StreamForm
    package let follow: Bool
    package let stale: Bool
    /// As of a read.
    package let after: Sequence?
    /// The sequence in `Last-Event-ID`.
    package var lastEvent: Sequence?
    /// Of an export without a proof.
    package var export: ExportRun?
}

/// A whole answer, ready to be sent.
package struct Answer: Sendable {
    package let status: Int
    package let contentType: StaticString?
    package let body: [UInt8]
    package var headers: [(StaticString, String)] = []
    /// Whether it may be sent as gzip. Not with a secret in it: the length of what was packed tells which
    /// texts of others resemble it (BREACH).
    package let isPackable: Bool

    package init(
        status: Int, contentType: StaticString?, body: [UInt8],
        headers: [(StaticString, String)] = [], isPackable: Bool = false
    ) {
        self.isPackable = isPackable
        self.status = status
        self.contentType = contentType
        self.body = body
        self.headers = headers
    }

    package static let noStore: [(StaticString, String)] = [("Cache-Control", "no-store")]

    /// Caches may keep only what says so: they would keep events after their erasure.
    package var headersWithCaching: [(StaticString, String)] {
        if headers.isEmpty { return Self.noStore }
        return headers.contains { $0.0.description == "Cache-Control" }
            ? headers : headers + Self.noStore
    }
}

// Invariant: whatever the route, the earlier of two faults gives the answer, in the order of
// docs/reference/http-api.md.

/// Everything that is decided before the cluster is asked, in one order for every route: route,
/// service and route deployed, content type, size, decoded, any parameters, token, session age,
/// client record, application, permission, parameters.
package struct GatewayCore {
    package let settings: GatewaySettings
    /// Those that the machine knows.
    package let zones: TimeZones
    /// nil until a node has told it.
    package var directory: Directory? {
        didSet {
            knowsDirectory = directory != nil
            hasWithdrawn =
                directory.map { !$0.withdrawnServices.isEmpty || !$0.withdrawnRoutes.isEmpty }
                ?? false
            recordsReads = directory?.recordsReads ?? false
            checkedTokens.forget()
            lastActing = nil
            lastTimes = nil
        }
    }
    /// These three are asked for every request, which the directory itself would be copied for.
    package private(set) var knowsDirectory = false
    /// Whether a service or route is withdrawn.
    private var hasWithdrawn = false
    /// Whether searches, reads and replays go on record.
    private(set) var recordsReads = false
    /// A node told of a directory that cannot be read, and none has told of a good one.
    package var isDirectoryUnreadable = false
    /// The newest erasure that nodes have told of.
    package var erasedThrough: LogIndex = .zero
    /// When the directory was last known to have every acknowledged change.
    package var heardAt = Instant.zero
    /// Where the log ends, as far as nodes have told.
    package var logEnd = Sequence.zero
    /// Of the request that is judged.
    var moment = Moment(now: .zero, wall: .absent)
    /// The log's rules, as far as nodes have told.
    package var logRules = LogRules.v1
    var recordedBackups = RecordedBackups()
    var checkedTokens = CheckedTokens()
    /// Who acted last for an application that the parameters named.
    var lastActing: Credential?
    /// How the times of the application are read that was asked for last.
    var lastTimes: (application: String, times: TimeReading)?
    var waitingUses: [TokenID: WaitingUse] = [:]
    var subscriptionUses = WaitingSubscriptionUses()
    /// The stored record of the event that was admitted last.
    package var draft: [UInt8] = []
    /// Of settings, that are to be reported.
    var doubts: [SettingDoubt] = []
    var hostRuns: HostRuns
    let hash = SHA256()
    /// The web console.
    package var console = Console(files: [], settings: [:])
    var limits: RateLimits
    /// Whom the request that is judged is counted against; nil when it was counted before.
    var source: RequestSource?
    var set = ParameterSet()
    var reading = EventParsing()
    /// Where the body of the request that is judged is.
    private(set) var body = 0..<0
    /// The public half of the token that the request judged last came with; nil for none that is
    /// good.
    package internal(set) var credentialID: TokenID?
    /// Of the request judged last.
    package internal(set) var handling: RequestHandling = RequestHandling()
    private var requestCount: UInt64 = 0
    private let requestPrefix: String
    private lazy var openAPI = OpenAPIDocument.json(version: settings.version)

    /// `seed` sets request ids of this process apart from those of others.
    package init(settings: GatewaySettings, zones: TimeZones = .utc, seed: UInt64) {
        self.settings = settings
        self.zones = zones
        limits = RateLimits(settings, seed: seed)
        hostRuns = HostRuns(seed: seed)
        // With the number it has 15 characters for long, which a String holds without memory of its own.
        requestPrefix = String(seed >> 28 | 1 << 35, radix: 36)
    }

    /// A name for the next request.
    package mutating func nextRequestID() -> String {
        requestCount += 1
        return "\(requestPrefix)-\(requestCount)"
    }

    /// Judges a request whose body is whole, or over its limit (`isOversized`).
    ///
    /// `source` was judged by `refusalOfAddress`; its tokens and logins are counted here.
    /// `entropy` gives `Entropy.byteCount` random bytes to a route that makes a secret.
    package mutating func admit(
        _ head: HTTPHead, body: Range<Int>, isOversized: Bool, in bytes: Span<UInt8>,
        requestID: String, from source: RequestSource = .local, at moment: Moment,
        entropy: () -> [UInt8]
    ) -> (admission: Admission, route: Route?) {
        self.moment = moment
        self.source = source
        self.body = body
        credentialID = nil
        handling = RequestHandling()
        defer { self.source = nil }
        if let file = console.answer(head, bytes) { return (.answer(file), nil) }
        if directory == nil, isDirectoryUnreadable, let refusal = unidentified(head, bytes) {
            return (.answer(refuse(refusal.0, on: refusal.1, requestID: requestID)), nil)
        }
        let route: Route
        switch RouteTable.match(head.method, path: head.path, in: bytes) {
        case .route(let found): route = found
        case .noPath(let isCompatible):
            return (.answer(notFound(isCompatible, requestID)), nil)
        case .noMethod(let isCompatible, let allowed):
            return (
                .answer(notAllowed(head.method, isCompatible, allowed, requestID)), nil
            )
        }
        do throws(Refusal) {
            try judgeDeployment(route)
            try judgeContentType(head, route, bytes)
            if isOversized {
                throw oversize(route, head, bytes)
            }
            return (try admit(route, head, body, bytes, requestID, entropy).validated(), route)
        } catch {
            return (.answer(refuse(error, on: route.surface, requestID: requestID)), route)
        }
    }

    private func oversize(_ route: Route, _ head: HTTPHead, _ bytes: Span<UInt8>) -> Refusal {
        let limit = "This route takes \(route.bodyLimit) bytes at most"
        guard (try? ContentCoding.isGzip(head, bytes)) == true else {
            return Refusal(.payloadTooLarge, limit + ".")
        }
        return Refusal(
            .payloadTooLarge,
            limit
                + ", packed and unpacked. Without a good token in the header Authorization a body "
                + "may unpack to \(GatewayLimits.unidentifiedBodyBytes) bytes.")
    }

    /// Judges what can be judged of a bulk request before its body is read, so that nobody without a
    /// token fills the memory with bodies. nil: read on; other routes' bodies are small.
    package mutating func refusalBeforeBody(
        _ head: HTTPHead, in bytes: Span<UInt8>, at moment: Moment
    ) -> Refusal? {
        self.moment = moment
        guard case .route(let route) = RouteTable.match(head.method, path: head.path, in: bytes),
            route.form == .events, directory != nil,
            (head.contentLength ?? 0) <= route.bodyLimit
        else { return nil }
        do throws(Refusal) {
            try judgeDeployment(route)
            try judgeContentType(head, route, bytes)
            try judgeSilence(route, head, bytes)
            try authorize(try nativeCredential(head, bytes, for: route), for: route)
            return nil
        } catch {
            return error
        }
    }

    /// What needs the directory cannot even be told to be a route while that cannot be read.
    private func unidentified(
        _ head: HTTPHead, _ bytes: Span<UInt8>
    ) -> (Refusal, Route.Surface)? {
        let path = bytes.copy(head.path)
        let isCompatible = path.starts(with: "/api/".utf8)
        guard isCompatible || path.starts(with: "/v1/".utf8) || path.starts(with: "/tlog/".utf8)
        else { return nil }
        return (Refusal(.identifyRequestError), isCompatible ? .compatible : .native)
    }

    func judgeDeployment(_ route: Route) throws(Refusal) {
        if let permission = route.permission { try judgeDeployment(permission) }
    }

    func judgeDeployment(_ permission: Route.Permission) throws(Refusal) {
        guard hasWithdrawn, let directory else { return }
        let (resource, action) = permission
        if directory.withdrawnServices.contains(resource) { throw Refusal(.serviceNotFound) }
        if directory.withdrawnRoutes.contains("\(resource)/\(action)") {
            throw Refusal(.routeNotFound)
        }
    }

    private mutating func admit(
        _ route: Route, _ head: HTTPHead, _ body: Range<Int>, _ bytes: Span<UInt8>,
        _ requestID: String, _ entropy: () -> [UInt8]
    ) throws(Refusal) -> Admission {
        if route.surface == .native {
            if route.isOfTree, settings.publishesTree {
                // Not needed, but a good one identifies the client, which may then wait for a proof.
                _ = try? nativeCredential(head, bytes, for: route)
                try validateNativeParameterNames(route, head, bytes)
                return try admitTree(route, head, bytes, requestID: requestID)
            }
            guard route.needsToken else { return try open(route, head, bytes) }
            try judgeSilence(route, head, bytes)
            let credential = try nativeCredential(head, bytes, for: route)
            try authorize(credential, for: route)
            try validateNativeParameterNames(route, head, bytes)
            if try awaitsUse(credential) { return .awaitUse(credential.id) }
            let admission = try admitNative(
                route, head, body, bytes, credential, requestID, entropy)
            return recorded(admission, route, credential, entropy) {
                (try? NativeQuery(head.query, bytes, of: route))?.json(without: "unique_id")
            }
        }
        let takesPassword = route.parameters.contains { $0.name == .password }
        defer { if takesPassword { set.text.wipe() } }
        guard route.form == .sensitive else {
            try set.read(bytes, body: body, query: head.query)
            return try admitCompatible(route, head, bytes, bytes, requestID, entropy)
        }
        var decoded = try BodyText.decodeBase64(bytes, body)
        defer { decoded.wipe() }
        let query = head.query.map { bytes.copy($0) }
        try set.read(
            decoded.span, body: 0..<decoded.count, query: query.map { 0..<$0.count }, in: query)
        return try admitCompatible(route, head, bytes, decoded.span, requestID, entropy)
    }

    /// `headBytes`: where the head is; `bytes`: where the parameters are.
    private mutating func admitCompatible(
        _ route: Route, _ head: HTTPHead, _ headBytes: Span<UInt8>, _ bytes: Span<UInt8>,
        _ requestID: String, _ entropy: () -> [UInt8]
    ) throws(Refusal) -> Admission {
        try judgeSilence(route, head, headBytes)
        if route.action == .createSession {
            try validateParameterNames(route, head, headBytes, parsedFrom: bytes)
            return try admitLogin(route, bytes, Entropy(entropy()))
        }
        let credential = try credential(head, headBytes, for: route)
        try authorize(credential, for: route)
        try validateParameterNames(route, head, headBytes, parsedFrom: bytes)
        let admission = try act(
            route, head, headBytes, bytes, credential, requestID, entropy)
        // Last of all: a request that is refused is no use of its session.
        if try awaitsUse(credential) { return .awaitUse(credential.id) }
        return recorded(admission, route, credential, entropy) { parameters(of: route, bytes) }
    }

    private mutating func act(
        _ route: Route, _ head: HTTPHead, _ headBytes: Span<UInt8>, _ bytes: Span<UInt8>,
        _ credential: Credential, _ requestID: String, _ entropy: () -> [UInt8]
    ) throws(Refusal) -> Admission {
        switch route.action {
        case .createEvent: return try admitEvent(credential, bytes)
        case .readEvent: return try admitRead(credential, bytes, history: false)
        case .eventHistory: return try admitRead(credential, bytes, history: true)
        case .indexEvents: return try admitSearch(route, credential, bytes)
        case .countEvents: return try admitCounts(route, credential, bytes)
        case .readSession:
            return try admitSessionRead(route, credential, requestID: requestID)
        case .readUser: return try admitUserRead(route, credential, requestID: requestID)
        case .indexTokens, .indexSessions, .indexUsers, .indexApplications, .indexRoles,
            .indexServices, .indexRoutes, .indexNotifications:
            return try admitDirectoryIndex(route, credential, bytes, requestID: requestID)
        case .readRules: return try admitRulesRead(credential, requestID: requestID)
        default: break
        }
        let entropy = Entropy(entropy())
        let request = requestIdentity(head, headBytes, credential, entropy)
        switch route.action {
        case .eraseEvent: return try admitErasure(credential, on: .compatible, request)
        case .createToken:
            return try admitTokenCreation(credential, bytes, request: request, entropy)
        case .revokeToken: return try admitTokenRevocation(credential, request: request)
        case .deleteSession: return try admitSessionDeletion(route, credential, request)
        case .registerClient: return try admitRegistration(route, credential, request)
        case .changePassword:
            return try admitPasswordChange(route, credential, entropy, request)
        case .createUser:
            return try admitUserCreation(route, credential, bytes, entropy, request)
        case .updateUser:
            return try admitUserChange(route, credential, bytes, entropy, request)
        case .deleteUser: return try admitUserDeletion(route, credential, request)
        case .createApplication, .readApplication, .updateApplication, .deleteApplication:
            return try admitApplication(
                route, credential, bytes, request, requestID: requestID)
        case .createRole, .updateRole, .deleteRole:
            return try admitRole(route, credential, bytes, request)
        case .deployService, .withdrawService, .deployRoute, .withdrawRoute:
            return try admitDeployment(route, credential, request)
        case .updateRules: return try admitRules(route, credential, request)
        case .readNotification:
            return try admitNotification(route, credential, request, requestID: requestID)
        default: preconditionFailure("\(route.label) is not of the compatible surface")
        }
    }

    private mutating func open(
        _ route: Route, _ head: HTTPHead, _ bytes: Span<UInt8>
    ) throws(Refusal) -> Admission {
        try validateNativeParameterNames(route, head, bytes)
        switch route.action {
        case .live: return .live
        case .ready: return .ready(verbose: head.query != nil)
        case .metrics: return .metrics
        case .openAPI: return .answer(Self.json(openAPI))
        default: preconditionFailure("\(route.label) needs a token")
        }
    }

    /// Judges how the body is written and packed.
    func judgeContentType(
        _ head: HTTPHead, _ route: Route, _ bytes: Span<UInt8>
    ) throws(Refusal) {
        switch route.form {
        case .none: return
        case .parameters:
            guard MediaType.isJSON(head.contentType, bytes) else {
                throw Refusal(.invalidContentType)
            }
        case .sensitive:
            guard MediaType.isText(head.contentType, bytes) else {
                throw Refusal(
                    .invalidContentType,
                    "This route takes text/plain: the parameters' JSON in base64.")
            }
        case .events:
            guard
                MediaType.isJSON(head.contentType, bytes)
                    || MediaType.isNDJSON(head.contentType, bytes)
            else {
                throw Refusal(
                    .invalidContentType,
                    "This route takes application/x-ndjson, or application/json with an array.")
            }
        }
        _ = try ContentCoding.isGzip(head, bytes)
    }
}
