import Bytes
import Crypto
package import HTTPWire
import Ledger
package import Records

/// The posts of events that one loop has refused, until the `RefusedPostReporter` takes them over.
/// It keeps nothing that was sent.
package struct RefusedPosts: Sendable {
    /// The places in a request that are tried as its token.
    private static let tokenTries: Int = 4
    private static let unknownToken: String = "invalid-token (unknown or missing)"
    private static let hiddenToken: String =
        "invalid-token (a header `Authorization: Bearer` with another value hides this token)"

    var report: RefusalReport = .init()
    /// Each `RefusedPostCount.job` that is a finding now.
    var awaitedJobs: [UInt64] = []

    package init() {}

    /// Counts one post. `isPartial`: it is a bulk post, and some of its events were recorded.
    package mutating func count(
        _ reason: String, of id: TokenID, isPartial: Bool = false, at time: Timestamp,
        _ state: GatewayState
    ) {
        var count = RefusedPostCount(Self.sender(id, state), reason: reason, at: time)
        if isPartial { count.partialPosts = 1 }
        report.add(count)
    }

    /// Counts a request that was refused without a credential, if it was meant to record events. Its
    /// token may be unread or in the wrong place, so any real one in its bytes names the sender.
    /// Without one, its address does.
    package mutating func count(
        _ reason: String, ofUnidentified http: borrowing HTTPConnection,
        from address: ClientAddress, at time: Timestamp, _ state: GatewayState
    ) {
        let (head, bytes) = (http.head, http.bytes.span)
        guard state.knowsDirectory, Self.isPost(head, bytes, state.router) else { return }
        var request = bytes.copy(head.methodRange.lowerBound..<bytes.count)
        let body = http.body.clamped(to: 0..<bytes.count)
        if let mark = ByteOrderMark(bytes, in: body), mark != .utf8 {
            request += TextDecoder.decodeByMark(bytes.copy(body)) ?? []
        }
        let tokens: [[UInt8]] = TokenRedaction.tokens(in: request, limit: Self.tokenTries)
        let isAboutToken: Bool = reason.hasPrefix("\(Status.invalidToken.slug)")
        // A bulk post and a ping are refused before their content is read.
        let isSingle: Bool = Self.isSinglePost(head, bytes)
        let job: UInt64? =
            isSingle ? Self.job(head, body: http.body, bytes, from: address, state) : nil
        var count = RefusedPostCount(.address("\(address)"), reason: Self.unknownToken, at: time)
        for token in tokens {
            guard let id = Self.holder(of: token, state) else { continue }
            let isHidden: Bool =
                reason == Refusal(.invalidToken).lossReason
                && Credential.bearer(head, bytes).map { Credential.isOwn($0) && $0 != token }
                    == true
            count = RefusedPostCount(
                Self.sender(id, state), reason: isHidden ? Self.hiddenToken : reason, at: time)
            count.job = isAboutToken ? job ?? 0 : 0
            return report.add(count)
        }
        // After an ended session, a good client logs in again.
        guard isSingle ? job != nil : isAboutToken,
            !tokens.contains(where: { TokenText(parsing: $0.span)?.kind == .session })
        else { return }
        count.job = job ?? 0
        report.add(count)
    }

    /// Notes a single post whose token and parameters are good.
    mutating func noteAccepted(
        _ set: ParameterSet, from address: ClientAddress, at time: Timestamp, _ state: GatewayState
    ) {
        guard !awaitedJobs.isEmpty, let job = Self.job(set, from: address, state),
            awaitedJobs.contains(job)
        else { return }
        report.add(RefusalReport.AcceptedJob(job, at: time))
    }

    private static func sender(_ id: TokenID, _ state: GatewayState) -> PostSender {
        state.directory?.session(id).map { .sessions(application: $0.application) } ?? .token(id)
    }

    /// The `RefusedPostCount.job` of a single post; nil unless it has a complete event.
    private static func job(
        _ head: HTTPHead, body: Range<Int>, _ bytes: Span<UInt8>, from address: ClientAddress,
        _ state: GatewayState
    ) -> UInt64? {
        var set = ParameterSet()
        guard (try? set.read(bytes, body: body, query: head.query)) != nil,
            EventRoutes.create.parameters.allSatisfy({
                !$0.isRequired || $0.name == .token || set[$0.name] != .absent
            })
        else { return nil }
        return job(set, from: address, state)
    }

    private static func job(_ set: ParameterSet, from address: ClientAddress, _ state: GatewayState)
        -> UInt64?
    {
        guard case .text(let script) = set[.scriptName] else { return nil }
        let digest: [UInt8] = state.hash.hash(Array("\(address) ".utf8) + set.text[script])
        return digest.prefix(8).reduce(0) { $0 << 8 | UInt64($1) }
    }

    /// The id of a token or session whose secret is right, also if the token is revoked or has expired.
    private static func holder(of token: [UInt8], _ state: GatewayState) -> TokenID? {
        let reason = RefusedAttempt(token: token, from: RequestSource.local.address, state).reason
        return reason == .unknown || reason == .wrongSecret
            ? nil : TokenText(parsing: token.span)?.id
    }

    private static func isPost(_ head: HTTPHead, _ bytes: Span<UInt8>, _ router: Router) -> Bool {
        guard case .route(let route) = router.match(head.method, path: head.path, in: bytes) else {
            return isSinglePost(head, bytes)
        }
        return route.recordsEvents
    }

    /// Also true for requests that miss the route, as `…/create.json` or a GET does.
    private static func isSinglePost(_ head: HTTPHead, _ bytes: Span<UInt8>) -> Bool {
        bytes.copy(head.path).firstRange(of: EventRoutes.create.label.utf8) != nil
    }
}

extension Refusal {
    /// The status and its cause, without any name or value that the client chose. nil if a good client
    /// loses no event by it: it retries when it is told to, logs in again, and handles its own conditions.
    package var lossReason: String? {
        switch status {
        case .notReady, .rateLimitExceeded, .applicationCrash, .identifyRequestError,
            .sessionExpired, .otherLog:
            nil
        default: faults.contains { $0.kind == .conflict } ? nil : "\(status.slug) (\(cause))"
        }
    }

    private var cause: String {
        if isAboutCoding { return "Content-Encoding must be gzip, or absent" }
        guard !faults.isEmpty else {
            return message.hasSuffix(".") ? String(message.dropLast()) : message
        }
        var causes: [String] = []
        for fault in faults {
            // The details of other kinds may quote the value.
            let wanted = fault.kind == .wrongType ? ", expected \(fault.detail)" : ""
            let cause =
                fault.isUnknownName
                ? "an unknown parameter" : "\(fault.parameter): \(fault.kind.rawValue)\(wanted)"
            if !causes.contains(cause) { causes.append(cause) }
        }
        return causes.joined(separator: "; ")
    }
}
