import Bytes
import Crypto
package import HTTPWire
import Ledger
package import Records
package import Times

// Invariant: on every route, a request with several errors gets the one that comes first in
// docs/reference/http-api.md.

/// Checks each request and passes it to its route's handler. Each event loop has one instance.
package struct GatewayCore {
    package var state: GatewayState
    package var features: FeatureState
    package var sessionUses: WaitingSessionUses = .init()
    package var dailyUses: DailyUses = .init()
    package var readAudit: ReadAudit = .init()
    package var console: Console = .init(files: [], settings: [:])
    /// The id of the last request's token; nil without a valid one.
    package private(set) var credentialID: TokenID?
    /// How the last request was validated, for example whether strict mode applied.
    package private(set) var handling: RequestHandling = .init()
    /// The last request's memo, for the next time that it is planned.
    package private(set) var memo: RequestMemo = .init()
    private var authenticator: Authenticator = .init()
    /// A buffer for parsed parameters, reused across requests to avoid allocations.
    private var parameters: ParameterSet = .init()
    private var requestCount: UInt64 = 0
    private let requestPrefix: String

    /// `seed` sets the request ids of this process apart from those of others.
    package init(
        router: Router, settings: GatewaySettings, zones: TimeZones = .utc, seed: UInt64
    ) {
        state = GatewayState(settings: settings, zones: zones, router: router)
        features = FeatureState(settings: settings, seed: seed)
        // Keep the prefix short, so that prefix and request counter together fit in the 15 bytes
        // that a String holds without allocating.
        requestPrefix = String(seed >> 28 | 1 << 35, radix: 36)
    }

    package mutating func nextRequestID() -> String {
        requestCount += 1
        return "\(requestPrefix)-\(requestCount)"
    }

    // MARK: Before the body

    /// Returns a 429 response if the client's IP address exceeds its rate limit, otherwise nil.
    /// This check runs before all others.
    package mutating func refusalOfAddress(
        _ head: HTTPHead, in bytes: Span<UInt8>, from source: RequestSource, requestID: String,
        at now: Instant
    ) -> Response? {
        guard !source.isExempt else { return nil }
        do throws(Refusal) {
            try features.rateLimits.judge(address: source.address, at: now)
            return nil
        } catch {
            return state.refuse(
                error, on: Route.Surface(ofPath: head.path, in: bytes), requestID: requestID)
        }
    }

    /// Returns a 409 response if the `Daybook-Log` header names a log other than this cluster's.
    /// Runs before authentication, because a cluster restored from backup may not know the token.
    /// It is `mutating` only so that the class that owns the core does not copy it for the call.
    package mutating func refusalOfOtherLog(
        _ head: HTTPHead, in bytes: Span<UInt8>, requestID: String
    ) -> Response? {
        guard let value = head.value("daybook-log", in: bytes), !value.isEmpty else { return nil }
        let name: String = state.settings.logName
        guard !bytes.equals(name.utf8Span.span, in: value),
            String(decoding: bytes.copy(value), as: UTF8.self).lowercased() != name
        else { return nil }
        let message: String =
            "The gateway serves another log, \(name): the cluster was restored, or this is a "
            + "different cluster."
        return state.refuse(
            Refusal(.otherLog, message), on: Route.Surface(ofPath: head.path, in: bytes),
            requestID: requestID)
    }

    /// Checks a bulk request before its body is read, so that unauthenticated clients cannot fill
    /// the memory. Returns nil if reading may continue. The bodies of other routes are small.
    package mutating func refusalBeforeBody(
        _ head: HTTPHead, in bytes: Span<UInt8>, from source: RequestSource, at time: Moment
    ) -> Refusal? {
        guard case .route(let route) = state.router.match(head.method, path: head.path, in: bytes),
            route.body == .events, state.knowsDirectory,
            (head.contentLength ?? 0) <= route.bodyLimit
        else { return nil }
        do throws(Refusal) {
            try Authorization.requireDeployed(route.permission, state)
            try route.validateContentType(head, bytes)
            try requireLeader(route, head, bytes, at: time.now)
            let credential: Credential = try authenticate(
                route, head, bytes, counting: nil, at: time)
            try Authorization.authorize(credential, for: route)
            return nil
        } catch {
            count(error, route, head, bytes, from: source, at: time)
            return error
        }
    }

    /// Begins to decompress the request's body; nil if it is not compressed, or `plan` will refuse
    /// the request without reading it.
    ///
    /// Without a valid token a body may grow only to `GatewayLimits.unidentifiedBodyBytes`, so that
    /// a few bytes cannot cause the work of a megabyte. That limit is waived while there is no
    /// directory to check tokens against.
    package mutating func decompression(
        _ http: borrowing HTTPConnection, isIdentified: Bool, at time: Moment
    ) -> BodyDecompression? {
        let (head, bytes) = (http.head, http.bytes.span)
        guard !http.body.isEmpty, (try? ContentCoding.isGzip(head, bytes)) == true,
            case .route(let route) = state.router.match(head.method, path: head.path, in: bytes),
            route.body != .none, (try? route.validateContentType(head, bytes)) != nil
        else { return nil }
        var isKnown: Bool = isIdentified || !state.knowsDirectory
        let isPing = route.access == .pingKey
        if !isKnown,
            let token = isPing ? PingRoutes.key(in: head, bytes) : Credential.bearer(head, bytes)
        {
            isKnown = (try? authenticator.identify(token, at: time, state)) != nil
        }
        let limit: Int = isKnown ? .max : GatewayLimits.unidentifiedBodyBytes
        return BodyDecompression(http, on: route.surface, limit: min(route.bodyLimit, limit))
    }

    /// The declared charset of a JSON body that is not UTF-8, and the route's limit for the converted
    /// body. Many clients declare another charset and send UTF-8, so the bytes come first.
    package mutating func declaredCharset(
        _ http: borrowing HTTPConnection
    ) -> (name: String, bodyLimit: Int)? {
        let (head, bytes, body) = (http.head, http.bytes.span, http.body)
        guard let name = MediaType.otherCharset(head.contentType, bytes),
            case .route(let route) = state.router.match(head.method, path: head.path, in: bytes),
            route.body == .parameters || route.body == .events
        else { return nil }
        // ASCII in UTF-16 passes for UTF-8, but no JSON has a zero byte.
        let isWide = bytes.copy(body.prefix(2)).contains(0)
        guard isWide || UTF8Validation.firstDefect(bytes, in: body) != nil else { return nil }
        return (name, route.bodyLimit)
    }

    // MARK: The whole request

    /// Routes and checks a request, and returns the work that the server must do for it. Applies
    /// the token and login rate limits; `refusalOfAddress` has already applied the per-address
    /// limit.
    package mutating func plan(
        _ incoming: IncomingRequest, in bytes: Span<UInt8>
    ) -> (plan: RequestPlan, route: Route?) {
        credentialID = nil
        handling = RequestHandling()
        memo = incoming.memo
        let head: HTTPHead = incoming.head
        if let file = console.answer(head, bytes) { return (.respond(file), nil) }
        if let response = refusalOfUnreadableDirectory(incoming, bytes) {
            return (.respond(response), nil)
        }
        let match: Router.Match = state.router.match(head.method, path: head.path, in: bytes)
        guard case .route(let route) = match else {
            return (.respond(response(toUnmatched: match, incoming, bytes)), nil)
        }
        do throws(Refusal) {
            try Authorization.requireDeployed(route.permission, state)
            try route.validateContentType(head, bytes)
            if incoming.isOversized, route.body != .output { throw route.oversize(head, bytes) }
            let plan: RequestPlan = try decode(route, incoming, bytes).validated()
            if route === EventRoutes.create {
                features.refusedPosts.noteAccepted(
                    parameters, from: incoming.source.address, at: incoming.time.wall, state)
            }
            return (plan, route)
        } catch {
            if route.access == .pingKey, error.status == .invalidToken {
                var response = PingRoutes.unknownKey(incoming.id)
                response.lossReason = error.lossReason
                return (.respond(response), route)
            }
            return (.respond(state.refuse(error, on: route.surface, requestID: incoming.id)), route)
        }
    }

    /// Calls `handle`. For a route of the compatible API, first parses the parameters, because they
    /// may contain the token.
    private mutating func decode(
        _ route: Route, _ incoming: IncomingRequest, _ bytes: Span<UInt8>
    ) throws(Refusal) -> RequestPlan {
        guard route.surface == .compatible else { return try handle(route, incoming, bytes, bytes) }
        let takesPassword: Bool = route.parameters.contains { $0.name == .password }
        defer { if takesPassword { parameters.text.wipe() } }
        guard route.body == .sensitive else {
            var mayBeEmpty = route.parameters.isEmpty
            if route.requiresOnlyToken {
                mayBeEmpty = Credential.bearer(incoming.head, bytes) != nil
            }
            do throws(Refusal) {
                try parameters.read(
                    bytes, body: incoming.body, query: incoming.head.query, mayBeEmpty: mayBeEmpty)
            } catch {
                guard route === EventRoutes.create else { throw error }
                let post = try RepairedPost(incoming, bytes, after: error, into: &parameters)
                let plan = try handle(route, incoming, bytes, post.bytes.span)
                guard post.altersEvent, case .append(var event) = plan else { return plan }
                event.hasReplacedText = true
                return .append(event)
            }
            return try handle(route, incoming, bytes, bytes)
        }
        var decoded: [UInt8] = try BodyText.decodeBase64(bytes, incoming.body)
        defer { decoded.wipe() }
        let query: [UInt8]? = incoming.head.query.map { bytes.copy($0) }
        try parameters.read(
            decoded.span, body: 0..<decoded.count, query: query.map { 0..<$0.count }, in: query)
        return try handle(route, incoming, bytes, decoded.span)
    }

    /// Runs the remaining checks, then the route's handler, which validates parameter values. The
    /// order is: leader contact, token, rate limit, session expiry, user registration, application,
    /// permission, parameter names, access to the object in the path.
    ///
    /// `raw` is the request as received; `bytes` is the buffer that the parameters were parsed
    /// from.
    private mutating func handle(
        _ route: Route, _ incoming: IncomingRequest, _ raw: Span<UInt8>, _ bytes: Span<UInt8>
    ) throws(Refusal) -> RequestPlan {
        let (head, time) = (incoming.head, incoming.time)
        let isNative: Bool = route.surface == .native
        var credential: Credential = .anonymous
        if route.options.contains(.publishable), state.settings.publishesTree {
            // A token is not needed, but it identifies the client, which may then wait for a proof.
            _ = try? authenticate(route, head, raw, counting: incoming.source, at: time)
        } else if route.options.contains(.optionalToken) {
            credential =
                (try? authenticate(route, head, raw, counting: nil, at: time)) ?? .anonymous
        } else if route.needsToken || !isNative {
            try requireLeader(route, head, raw, at: time.now)
            if route.needsToken {
                do throws(Refusal) {
                    credential = try authenticate(
                        route, head, raw, counting: incoming.source, at: time)
                } catch {
                    count(error, route, head, raw, from: incoming.source, at: time)
                    throw error
                }
                credential =
                    isNative
                    ? credential.acting(on: route, incoming, raw, state)
                    : try authenticator.acting(credential, parameters, state)
                if !UserRoutes.authorizesInHandler(route, credential, parameters) {
                    try Authorization.authorize(credential, for: route)
                }
            }
        }
        if isNative {
            try StrictRequests.validateNative(
                route, head, body: incoming.body, raw, &parameters, &handling)
            if try sessionUses.mustWait(credential, at: time, state) {
                return .awaitUse(credential.id)
            }
        } else {
            try StrictRequests.validateCompatible(
                route, head, raw, &parameters, parsedFrom: bytes, &handling)
        }
        var query = NativeQuery(emptyFor: route)
        if isNative {
            do throws(Refusal) {
                query = try NativeQuery(head.query, raw, of: route)
            } catch {
                // Health checks and metrics ignore a malformed query.
                if route.needsToken { throw error }
            }
        }
        var request = Request(
            route: route, incoming: incoming, credential: credential,
            source: credentialID == nil || incoming.source.isExempt ? incoming.source : .local,
            query: query, hash: state.hash)
        // Compute and cache the command id now: it is derived from the raw request, and the handler
        // of a sensitive route gets only the decoded body.
        if route.body == .sensitive, route.needsToken { _ = request.commandID(raw) }
        swap(&request.parameters.set, &parameters)
        defer { swap(&request.parameters.set, &parameters) }
        try PathObject.requireReach(&request, bytes, state)
        let plan: RequestPlan = try route.handler(&request, bytes, state, &features)
        memo = request.memo
        if let times = request.timesRead { handling.timesRead = times.header }
        // Record the session's use. The compatible API does so after the handler, because there a
        // refused request does not count as a use.
        if !isNative, try sessionUses.mustWait(credential, at: time, state) {
            return .awaitUse(credential.id)
        }
        return state.recordsReads ? readAudit.recording(plan, of: request, bytes) : plan
    }

    /// Verifies the request's token and returns its credential. Also applies the token's rate
    /// limit, unless `source` is nil or exempt.
    private mutating func authenticate(
        _ route: Route, _ head: HTTPHead, _ bytes: Span<UInt8>, counting source: RequestSource?,
        at time: Moment
    ) throws(Refusal) -> Credential {
        let token: [UInt8] = try Authenticator.token(head, bytes, for: route, parameters)
        var credential = try authenticator.identify(token, at: time, state)
        if let expiry = credential.expiresAt, expiry <= time.wall || credential.hasLapsed {
            throw .tokenExpired(expiry)
        }
        try Authorization.requireKind(credential, for: route)
        credentialID = credential.id
        if let source, !source.isExempt {
            try features.rateLimits.judge(token: credential.id, at: time.now)
        }
        if let session = credential.session {
            if state.directory?.standing(of: session.id, at: time.wall) == .expired {
                throw Refusal(.sessionExpired)
            }
            try Authorization.requireRecord(credential, for: route, state)
            if let value = head.value("daybook-application", in: bytes), !value.isEmpty {
                let slug = String(decoding: bytes.copy(value), as: UTF8.self)
                credential = try Authorization.acting(credential, for: slug, state)
            }
        }
        dailyUses.note(credential.id, user: credential.authority.user, at: time.wall)
        return credential
    }

    /// Counts a failed authentication for the audit log. Ignores errors other than an invalid
    /// token, an expired session or a suspended user.
    private mutating func count(
        _ refusal: Refusal, _ route: Route, _ head: HTTPHead, _ bytes: Span<UInt8>,
        from source: RequestSource, at time: Moment
    ) {
        let isSuspended = refusal == .keptOut
        guard refusal.status == .invalidToken || refusal.status == .sessionExpired || isSuspended,
            state.knowsDirectory,
            let token = try? Authenticator.token(head, bytes, for: route, parameters)
        else { return }
        var attempt = RefusedAttempt(token: token, from: source.address, state)
        if isSuspended { attempt.reason = .suspended }
        if refusal == .wrongRoute { attempt.reason = .wrongRoute }
        features.rateLimits.refusedAttempts.count(attempt, at: time.wall)
    }

    /// Throws if no leader was heard recently, because the gateway's copy of the tokens may be
    /// outdated. Routes and stale reads that are allowed without a leader are exempt.
    private func requireLeader(
        _ route: Route, _ head: HTTPHead, _ bytes: Span<UInt8>, at now: Instant
    ) throws(Refusal) {
        guard state.knowsDirectory, state.isSilent(at: now),
            !route.options.contains(.servedWithoutLeader)
        else { return }
        if route.options.contains(.staleWithoutLeader),
            (try? NativeQuery(head.query, bytes, of: route))?.word("stale") == "true"
        {
            return
        }
        throw .silence
    }

    /// Returns an error for API requests while the gateway cannot read the cluster's access data,
    /// which says which routes are enabled. Otherwise returns nil.
    private func refusalOfUnreadableDirectory(
        _ incoming: IncomingRequest, _ bytes: Span<UInt8>
    ) -> Response? {
        guard !state.knowsDirectory, state.isDirectoryUnreadable else { return nil }
        let path: [UInt8] = bytes.copy(incoming.head.path)
        guard ["/api/", "/v1/", "/tlog/"].contains(where: { path.starts(with: $0.utf8) }) else {
            return nil
        }
        return state.refuse(
            Refusal(.identifyRequestError),
            on: Route.Surface(ofPath: incoming.head.path, in: bytes),
            requestID: incoming.id)
    }

    /// The response for an unknown path or method. Under `/api/` it is a 500, which clients depend
    /// on.
    private func response(
        toUnmatched match: Router.Match, _ incoming: IncomingRequest, _ bytes: Span<UInt8>
    ) -> Response {
        guard Route.Surface(ofPath: incoming.head.path, in: bytes) == .native else {
            return state.refuse(Refusal(.routeNonExistent), on: .compatible, requestID: incoming.id)
        }
        guard case .noMethod(let allowed) = match else {
            var response = Response.notFound(incoming.id)
            response.lossReason = Refusal(.routeNonExistent).lossReason
            return response
        }
        var response: Response =
            incoming.head.method == .options
            ? Response(status: 204, contentType: nil, body: [])
            : .problem(405, "method-not-allowed", "This path takes \(allowed).", incoming.id)
        response.headers = [("Allow", allowed)]
        return response
    }
}
