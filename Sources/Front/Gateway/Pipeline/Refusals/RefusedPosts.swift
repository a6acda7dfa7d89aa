import Bytes
package import HTTPWire
import Ledger
package import Records

/// The posts of events that one loop has refused, until `FailingSenders` takes them over.
///
/// Only senders with a real token count, so strangers can neither fill it nor cause a finding. It keeps
/// nothing that was sent.
package struct RefusedPosts: Sendable {
    /// The places in a request that are tried as its token.
    private static let tokenTries: Int = 4

    /// The program behind a post. A web application posts with the sessions of many users.
    enum Sender: Hashable, Comparable, Sendable {
        case token(TokenID)
        case sessions(application: String)
    }

    struct Tally: Sendable {
        var count: Int = 0
        /// Those of them that were bulk posts of which other events were recorded.
        var partialCount: Int = 0
        var reason: String = ""
    }

    private(set) var tallies: [Sender: Tally] = [:]

    package init() {}

    package var isEmpty: Bool { tallies.isEmpty }

    /// Counts one post. `isPartial`: it is a bulk post, and some of its events were recorded.
    package mutating func count(
        _ reason: String, of id: TokenID, isPartial: Bool = false, _ state: GatewayState
    ) {
        let session = state.directory?.session(id)
        let sender: Sender = session.map { .sessions(application: $0.application) } ?? .token(id)
        var tally = tallies[sender] ?? Tally()
        tally.count += 1
        if isPartial { tally.partialCount += 1 }
        tally.reason = reason
        tallies[sender] = tally
    }

    /// Counts a request that was refused without a credential, if it was meant to record events. Its
    /// token may be unread or in the wrong place, so any real one in its bytes names the sender.
    package mutating func count(
        _ reason: String, ofUnidentified head: HTTPHead, _ bytes: Span<UInt8>,
        _ state: GatewayState
    ) {
        guard Self.isPost(head, bytes, state.router) else { return }
        // Without its zeros, a token in UTF-16 is found too.
        let request = bytes.copy(head.methodRange.lowerBound..<bytes.count).filter { $0 != 0 }
        for token in TokenRedaction.tokens(in: request, limit: Self.tokenTries) {
            guard let id = Self.holder(of: token, state) else { continue }
            let isHidden =
                reason == Refusal(.invalidToken).lossReason
                && Credential.bearer(head, bytes).map { Credential.isOwn($0) && $0 != token }
                    == true
            let hidden =
                "invalid-token (a header `Authorization: Bearer` with another value hides this token)"
            return count(isHidden ? hidden : reason, of: id, state)
        }
    }

    /// The id of a token or session whose secret is right, also if the token is revoked or has expired.
    private static func holder(of token: [UInt8], _ state: GatewayState) -> TokenID? {
        let reason = RefusedAttempt(token: token, from: RequestSource.local.address, state).reason
        return reason == .unknown || reason == .wrongSecret
            ? nil : TokenText(parsing: token.span)?.id
    }

    /// Also true for requests that miss the route, as `…/create.json` or a GET does.
    private static func isPost(_ head: HTTPHead, _ bytes: Span<UInt8>, _ router: Router) -> Bool {
        guard case .route(let route) = router.match(head.method, path: head.path, in: bytes) else {
            return bytes.copy(head.path).firstRange(of: EventRoutes.create.label.utf8) != nil
        }
        return route.recordsEvents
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
