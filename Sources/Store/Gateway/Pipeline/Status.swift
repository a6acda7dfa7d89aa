package import ClusterClient
package import Records

/// What a request came to, in the words of docs/reference/errors.md. The order is the contract's.
package enum Status: CaseIterable, Sendable {
    case actionSuccessful
    case invalidToken
    case sessionExpired
    case clientRequired
    case permissionDenied
    case missingParam
    case invalidParam
    case noParamsDecoded
    case invalidEncodedParams
    case invalidContentType
    case payloadTooLarge
    case rateLimitExceeded
    case applicationCrash
    case mandrillEmailFailed
    case routeNonExistent
    case routeNotFound
    case serviceNotFound
    case identifyRequestError
    case notReady
    case emailNotFound
    case invalidPassword
    case userHasNoPassword
    case userRequiresRole
    case emailAlreadyRegistered
    case clientValidationFailed
    case otherLog

    package var code: Int {
        switch self {
        case .actionSuccessful: 200
        case .missingParam, .invalidParam, .noParamsDecoded, .invalidEncodedParams,
            .invalidContentType, .emailNotFound, .invalidPassword, .userHasNoPassword,
            .userRequiresRole, .emailAlreadyRegistered, .clientValidationFailed:
            400
        case .invalidToken, .sessionExpired, .clientRequired: 401
        case .permissionDenied: 403
        case .routeNotFound, .serviceNotFound: 404
        case .otherLog: 409
        case .payloadTooLarge: 413
        case .rateLimitExceeded: 429
        case .applicationCrash, .mandrillEmailFailed, .routeNonExistent, .identifyRequestError: 500
        case .notReady: 503
        }
    }

    package var slug: StaticString {
        switch self {
        case .actionSuccessful: "action-successful"
        case .invalidToken: "invalid-token"
        case .sessionExpired: "session-expired"
        case .clientRequired: "client-required"
        case .permissionDenied: "permission-denied"
        case .missingParam: "missing-param"
        case .invalidParam: "invalid-param"
        case .noParamsDecoded: "no-params-decoded"
        case .invalidEncodedParams: "invalid-encoded-params"
        case .invalidContentType: "invalid-content-type"
        case .payloadTooLarge: "payload-too-large"
        case .rateLimitExceeded: "rate-limit-exceeded"
        case .applicationCrash: "application-crash"
        case .mandrillEmailFailed: "mandrill-email-failed"
        case .routeNonExistent: "route-non-existent"
        case .routeNotFound: "route-not-found"
        case .serviceNotFound: "service-not-found"
        case .identifyRequestError: "identify-request-error"
        case .notReady: "not-ready"
        case .emailNotFound: "email-not-found"
        case .invalidPassword: "invalid-password"
        case .userHasNoPassword: "user-has-no-password"
        case .userRequiresRole: "user-requires-role"
        case .emailAlreadyRegistered: "email-already-registered"
        case .clientValidationFailed: "client-validation-failed"
        case .otherLog: "other-log"
        }
    }

    /// A sentence for people, where nothing more exact is known.
    package var message: String {
        switch self {
        case .actionSuccessful: "Done."
        case .invalidToken: "The token is wrong, incomplete or revoked."
        case .sessionExpired:
            "The session is older than 7 days or was not used for 72 hours. Log in again."
        case .clientRequired:
            "The user has no account type yet. Register as a client first."
        case .permissionDenied: "The token does not hold the permission that this route needs."
        case .missingParam: "A required parameter is missing."
        case .invalidParam: "A parameter is invalid."
        case .noParamsDecoded: "The body was read and holds no parameters."
        case .invalidEncodedParams: "The body is not well-formed JSON."
        case .invalidContentType: "This route takes application/json."
        case .payloadTooLarge: "The body is larger than this route takes."
        case .rateLimitExceeded:
            "Too many requests of this kind at the moment. Send it again later."
        case .applicationCrash:
            "Something failed inside; nothing is half done. The request may be sent again."
        case .mandrillEmailFailed:
            "The request succeeded, but its mail was not sent. See the notifications."
        case .routeNonExistent: "There is no such route."
        case .routeNotFound: "The route is withdrawn at the moment."
        case .serviceNotFound: "The service of this route is withdrawn at the moment."
        case .identifyRequestError:
            "Something failed inside before the route was known. The request may be sent again."
        case .notReady:
            "The cluster does not answer at the moment: no leader, no majority, or too much to do. Send it again."
        case .emailNotFound: "No user has this e-mail address."
        case .invalidPassword: "The password is wrong."
        case .userHasNoPassword: "The user has no password: an administrator sets one."
        case .userRequiresRole: "The user has no role in this application."
        case .emailAlreadyRegistered: "The user is registered as a client already."
        case .clientValidationFailed: "What was given does not make a client."
        case .otherLog: "The gateway serves another log than the one that Daybook-Log names."
        }
    }
}

/// What is wrong with one parameter.
package struct ParameterFault: Equatable, Sendable {
    package enum Kind: String, CaseIterable, Sendable {
        case missing
        case empty
        case wrongType = "wrong type"
        case tooLong = "too long"
        case unrecognized
        case notAllowed = "not allowed"
        case notATime = "not a time"
        case beforeStart = "before start_time"
        case unknownID = "unknown id"
        case conflict
    }

    package let parameter: String
    package let kind: Kind
    package let detail: String
    /// Of an error in a query: the character at which it is, from 1.
    var position: Int?
    var suggestion: String?
    /// Whether `parameter` is a name that the client chose.
    var isUnknownName: Bool = false

    package init(_ parameter: String, _ kind: Kind, _ detail: String) {
        self.parameter = parameter
        self.kind = kind
        self.detail = detail
    }
}

/// Why a request is not carried out.
package struct Refusal: Error, Equatable, Sendable {
    package let status: Status
    package let message: String
    package let faults: [ParameterFault]
    /// For programs, where the status has several causes.
    package let reason: RefusalReason?
    /// For `not-ready`: whether something may have been appended.
    package let isOutcomeUnknown: Bool
    /// Where the user goes next.
    package var redirect: String?
    /// The session that goes with it, as an object.
    package var session: [UInt8]?
    /// The provider's account, if a sign-in is refused.
    var account: RefusedAccount?
    /// For `invalid-content-type`: whether the coding is not taken, rather than the type.
    var isAboutCoding = false
    /// For `rate-limit-exceeded`: when it may be sent again.
    var retryAfterSeconds: UInt64?

    package init(
        _ status: Status, _ message: String? = nil, faults: [ParameterFault] = [],
        reason: RefusalReason? = nil, isOutcomeUnknown: Bool = false
    ) {
        self.reason = reason
        self.status = status
        self.message = message ?? status.message
        self.faults = faults
        self.isOutcomeUnknown = isOutcomeUnknown
    }

    /// A read has met damage. `location` is the node's reply. Released clients look for these words.
    init(damage location: [UInt8]) {
        let text = String(decoding: location, as: UTF8.self)
        self.init(.applicationCrash, "What is stored there is damaged: \(text)", reason: .damaged)
    }

    /// Released clients look for `upgrade finish` in the message.
    init(unfinishedUpgrade message: String) {
        self.init(.notReady, message, reason: .upgradeUnfinished)
    }

    /// A refusal for so many nanoseconds.
    init(_ status: Status, _ message: String, waiting nanoseconds: UInt64) {
        self.init(status, message)
        retryAfterSeconds = max(1, (nanoseconds + 999_999_999) / 1_000_000_000)
    }

    /// The leader could not compare an event with its stored revisions.
    static var unjudged: Refusal {
        Refusal(
            .notReady,
            "An earlier revision of this event cannot be read at the moment. Send it again. "
                + "If this lasts, a segment may be damaged: run `daybook doctor`.")
    }

    /// The same refusal, with full disks as its cause if it names none.
    var namingFullDisks: Refusal {
        guard status == .notReady, message == status.message else { return self }
        return Refusal(
            .notReady,
            "The cluster does not answer, and its disks are full or nearly full. Send it again when "
                + "there is free space: `daybook doctor` says where.", reason: .disksFull,
            isOutcomeUnknown: isOutcomeUnknown)
    }

    /// An event was not appended, or nobody knows.
    package init(_ why: NotAppended) {
        switch why {
        case .none: self.init(.notReady)
        case .unknown: self.init(.notReady, isOutcomeUnknown: true)
        case .full:
            self.init(
                .notReady,
                "The disks of the cluster are nearly full, so no events are accepted. "
                    + "Send it again when there is free space.", reason: .disksFull)
        case .overloaded:
            self.init(
                .notReady, "More events are under way than the cluster accepts. Send it again.",
                reason: .overloaded)
        }
    }

    /// What the faults of a request come to: a missing parameter goes first.
    static func judging(_ faults: [ParameterFault]) -> Refusal {
        let isMissing = faults.contains { $0.kind == .missing }
        return Refusal(isMissing ? .missingParam : .invalidParam, faults: faults)
    }
}
