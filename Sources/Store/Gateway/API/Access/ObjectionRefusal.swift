import Ledger
import Records

extension Refusal {
    /// The refusal for a change that the directory rejects.
    init(_ objection: DirectoryObjection, to change: DirectoryCommand.Change, _ state: GatewayState)
    {
        switch objection {
        case .credential: self.init(.invalidToken)
        case .expired: self.init(.sessionExpired)
        case .permission: self.init(.permissionDenied)
        case .beyondAuthor where change.isOfHolds:
            self.init(
                .permissionDenied, "Your scope is only your own application's events and holds.")
        case .beyondAuthor:
            self.init(
                .permissionDenied, "It would give, or touch, permissions that its author lacks.")
        case .keptOut: self = .keptOut
        case .registered: self.init(.emailAlreadyRegistered)
        case .outdatedBasis: self.init(.notReady, "The setting keeps changing. Send it again.")
        case .providerChanged where !change.isSignIn:
            self.init(.notReady, "The settings of sign-in were changed meanwhile. Try again.")
        case .noRole, .emailRegistered, .providerChanged, .noPassword: self.init(signIn: objection)
        case .lastAdministrator where change.isSignIn: self.init(signIn: objection)
        case .lastAdministrator:
            self = Self.fault(
                "id", .notAllowed, "nobody would be left who administers the cluster")
        case .unknownUser: self = Self.fault("id", .unknownID, "no such user")
        case .unknownSession: self = Self.fault("id", .unknownID, "no such session")
        case .unknownApplication:
            self = Self.fault("application", .unrecognized, "no such application")
        case .unknownRole: self = Self.fault("role", .unknownID, "no such role")
        case .emailTaken:
            self = Self.fault("email", .conflict, "another user already has this address")
        case .exists: self = Self.fault("slug", .conflict, "this one is already in use")
        case .inUse:
            var detail: String = "tokens, users or this session depend on it"
            if case .directory(.deleteApplication) = change {
                detail += ", or it has a retention period"
            }
            self = Self.fault("id", .notAllowed, detail)
        case .full:
            let limit: CountedLimit? = CountedLimit.reached(
                by: change, in: state.directory ?? Directory())
            // Programs may match the parameter and the first words.
            let explanation: String = limit.map { ": \($0.explanation)" } ?? ""
            self = Self.fault("id", .notAllowed, "there are as many as there may be" + explanation)
        case .unknownNotification: self = Self.fault("id", .unknownID, "no such notification")
        case .unknownSubscription:
            self = Self.fault("name", .unknownID, "no such subscription or sink")
        case .skipsRemovals:
            self = Self.fault(
                "from", .notAllowed,
                "a subscription with removals cannot move forward, because it would skip erasures")
        case .unknownMonitor: self = Self.fault("name", .unknownID, "no such monitor")
        case .unknownQuietTime: self = Self.fault("id", .unknownID, "no such maintenance window")
        case .unknownTarget: self = Self.fault("name", .unknownID, "no such target")
        case .otherKey: self = Self.fault("secret", .conflict, "encrypted with another key")
        case .malformed: self = Self.fault("rules", .unrecognized, "rules that can be read")
        case .unknownInvitation:
            if case .directory(.invitation(.create)) = change {
                self = Self.fault("node", .unknownID, "no such learner")
            } else {
                self = .unknownInvitation
            }
        case .invitationUsed: self = .invitationUsed
        case .needed:
            self = Self.fault("id", .notAllowed, "without it nothing could be deployed again")
        }
    }

    static var unknownInvitation: Refusal {
        Refusal(
            .invalidToken,
            "The invitation has expired, was replaced by a newer one, or its host has joined "
                + "already. `daybook host invite` makes a new one.")
    }

    static var invitationUsed: Refusal {
        Refusal(
            .permissionDenied,
            "Another host has used this invitation, and received the cluster's keys. If that was "
                + "not one of yours, follow \"A stolen host\" in the runbooks.")
    }

    static var passwordsOff: Refusal {
        Refusal(.userHasNoPassword, "Passwords are off. Sign in with your company's account.")
    }

    /// The refusal for a sign-in or login that the directory rejects.
    init(signIn objection: DirectoryObjection) {
        switch objection {
        case .noRole: self.init(.userRequiresRole)
        case .keptOut: self = .keptOut
        case .noPassword: self.init(.userHasNoPassword, "Sign in with your company's account.")
        case .emailRegistered:
            self.init(
                .emailAlreadyRegistered,
                "A user has this address already. Give that user's password to link the two.")
        case .lastAdministrator:
            self = Self.fault(
                "password", .notAllowed,
                "one cluster administrator has to keep a password, in case the provider is down")
        case .malformed:
            self.init(
                .invalidToken, "The provider's subject, address or name is empty or too long.")
        case .unknownApplication:
            self = Self.fault("application", .unrecognized, "no such application")
        case .full: self = Self.fault("id", .notAllowed, "there are as many users as there may be")
        default:
            self.init(.notReady, "The provider or the user was changed meanwhile. Sign in again.")
        }
    }

    private static func fault(
        _ parameter: String, _ kind: ParameterFault.Kind, _ detail: String
    ) -> Refusal {
        Refusal.judging([ParameterFault(parameter, kind, detail)])
    }
}

extension DirectoryCommand.Change {
    fileprivate var isSignIn: Bool { if case .directory(.signIn) = self { true } else { false } }

    fileprivate var isOfHolds: Bool {
        switch self {
        case .addHold, .removeHold, .addCaseHold, .removeCaseHold: true
        default: false
        }
    }
}
