import Bytes
import Ledger
import Records

/// A statement about access, and the command to which its text leads.
struct AccessSentence: Hashable {
    let text: String
    let command: String?

    init(_ text: String, command: String? = nil) { (self.text, self.command) = (text, command) }
}

/// Says in words what a change does to one user. The sentences leave out their subject.
struct AccessSentences {
    private typealias Wording = (verb: String, suffix: String)

    /// Names in one sentence about changed access, and tokens of one user. The others are counted.
    private static let nameLimit: Int = 20

    let row: UserDifference
    /// Stands for the user in commands.
    let operand: String
    let provider: IdentityProvider?

    private var update: String { "daybook user update \(operand)" }

    static func list(_ names: [String]) -> String {
        names.prefix(nameLimit).joined(separator: ", ")
            + (names.count > nameLimit ? " and \(names.count - nameLimit) more" : "")
    }

    func all(withTokens: Bool) -> [AccessSentence] {
        var sentences = login + unlinking
        if row.old?.password != nil, row.user.needsProvider {
            sentences.append(
                .init("loses the password, which a linked user has only with full access"))
        }
        if row.endedSessions > 0 { sentences.append(.init("is logged out of open sessions")) }
        sentences += rights.map { AccessSentence($0) }
        if row.login.isOpen { sentences += keptAssigned + row.keeps.compactMap(kept) }
        if !row.endedTokens.isEmpty {
            let names = Self.list(row.endedTokens.map(AccessStatus.name))
            sentences.append(.init("made administrator's tokens, which end for good: \(names)"))
        }
        return sentences + (withTokens ? tokens : [])
    }

    /// The command that lets a user in without the provider, with the roles that it gave.
    var restoreCommand: String? {
        row.login == .otherProvider ? "\(update)\(flagsForMappedRoles) --password-file FILE" : nil
    }

    /// --role replaces all assigned roles, so these flags repeat them. Empty if none is missing.
    private var flagsForMappedRoles: String {
        let missing = (row.old?.mappedRoles ?? []).filter { !row.user.roles.contains($0) }
        return missing.isEmpty ? "" : Self.flags(row.user.roles + missing)
    }

    private static func flags(_ roles: [RoleAssignment]) -> String {
        roles.isEmpty
            ? " --role none" : roles.map { " --role \($0.application)/\($0.role)" }.joined()
    }

    private var login: [AccessSentence] {
        guard row.login != row.oldLogin || !row.login.isOpen else { return [] }
        let cannot = row.isLockedOut ? "can no longer log in" : "cannot log in"
        let giveAccess = "\(update) --access LEVEL --application SLUG"
        let sentence: AccessSentence =
            switch row.login {
            case .password where row.user.records.isEmpty:
                .init(
                    "has no account type, and may still register as a client, which gives the role client wherever account types do. To give access instead",
                    command: giveAccess)
            case .password: .init("can log in with a password")
            case .provider:
                .init("can log in by single sign-on, while in a group that gives a role")
            case .providerIfMapped where !row.mayBeLockedOut:
                .init("can log in by single sign-on, if that shows a group that gives a role")
            case .providerIfMapped:
                .init("is locked out, unless the next sign-in shows a group that gives a role")
            case .providerIfCarried:
                .init(
                    "gets in again only if the new provider confirms who they are, and a group gives a role"
                )
            case .suspended: .init("\(cannot). To give access", command: giveAccess)
            case .noRole:
                .init(
                    "has no role, and \(cannot) with a password. To give access",
                    command: giveAccess)
            case .noPassword:
                .init(
                    "has no password, and \(cannot). To set one",
                    command: "\(update) --password-file FILE")
            case .passwordsOff:
                .init(
                    "\(cannot) with a password, and needs a group that gives a role at the provider. To turn passwords on",
                    command: "daybook sso set --passwords")
            case .otherProvider where provider != nil:
                .init(
                    "\(cannot), because their link to the earlier issuer is not carried over"
                        + (row.oldLogin == .providerIfCarried ? " after this change" : "")
                        + ". To link the account that their refused sign-in shows",
                    command: "\(update) --sso-subject SUB")
            case .otherProvider:
                .init(
                    "\(cannot), because their provider is no longer used. To give them a password"
                        + (provider?.allowsPasswords == false
                            ? ", which needs passwords turned on" : ""),
                    command: restoreCommand)
            case .noMapping: .init("\(cannot), because no group gives a role")
            case .deleted where provider != nil:
                .init(
                    "is created again at their next single sign-on, if a group gives a role. Take them out of "
                        + "those groups at the provider, or block the address",
                    command: "daybook user create EMAIL --access none")
            case .deleted: .init(cannot)
            }
        return [sentence]
    }

    private var unlinking: [AccessSentence] {
        guard row.old?.link != nil, row.user.link == nil else { return [] }
        let (text, flags) = ("is unlinked from the provider", flagsForMappedRoles)
        return [
            flags.isEmpty
                ? .init(text)
                : .init("\(text). To assign the roles that it gave", command: update + flags)
        ]
    }

    /// Applications with the same difference share a sentence.
    private var rights: [String] {
        if row.isAdministrator {
            return row.wasAdministrator ? [] : ["gains full access, as a cluster administrator"]
        }
        var phrases: [String] = []
        var places: [String: [String]] = [:]
        for part in row.applications {
            for phrase in self.phrases(part) {
                if places[phrase] == nil { phrases.append(phrase) }
                places[phrase, default: []].append(part.after.application)
            }
        }
        return (row.wasAdministrator ? ["loses full access"] : [])
            + phrases.map { "\($0) in \(Self.list(places[$0] ?? []))" }
    }

    private func phrases(_ part: ApplicationDifference) -> [String] {
        let (old, new) = (Self.names(part.oldRoles), Self.names(part.newRoles))
        if row.wasAdministrator { return new.isEmpty ? [] : ["is now \(new)"] }
        guard part.oldRoles.map(\.slug) == part.newRoles.map(\.slug) else {
            if new.isEmpty { return ["loses access as \(old)"] }
            return [old.isEmpty ? "gains access as \(new)" : "was \(old), and is now \(new)"]
        }
        let lost = RoleRow(
            application: "", slug: "", name: "",
            permissions: part.loses.filter { !Self.holds(part.after, $0) })
        let rest = Set(part.after.permissions.filter(lost.mayGrant)).sorted()
        var groups: [(wording: Wording, names: [String])] = []
        for permission in part.gains + part.loses {
            let wording: Wording =
                lost.permissions.contains(permission)
                ? ("loses", rest.isEmpty ? "" : " except \(Self.list(rest))")
                : Self.wording(ofHeld: permission, part)
            let name = permission == "*" ? "an administrator's rights" : permission
            if let offset = groups.firstIndex(where: { $0.wording == wording }) {
                groups[offset].names.append(name)
            } else {
                groups.append((wording, [name]))
            }
        }
        return groups.map { "\($0.wording.verb) \(Self.list($0.names))\($0.wording.suffix)" }
    }

    /// The words around a permission that is new, or has another reach than before.
    private static func wording(ofHeld permission: String, _ part: ApplicationDifference) -> Wording
    {
        let isWide = part.after.reaching.contains(permission)
        let wasHeld = holds(part.before, permission)
        let verb = wasHeld ? "keeps" : "gains"
        let words = permission.split(separator: "/").map(String.init)
        let effect = words.count == 2 ? ReachEffect(on: (words[0], words[1])) : .limitsEvents
        let events = permission == "*" ? " over events" : ""
        switch effect {
        case .alwaysOwn: return (verb, "")
        case .alwaysAll: return (verb, " for the whole cluster, by a role")
        case .needsAll where !isWide: return ("cannot use", ", because the scope is not all")
        case .needsAll, .limitsEvents, .limitsObjects:
            if part.loses.contains(permission) {
                return ("loses", "\(events) for other applications, and keeps that")
            }
            guard isWide else { return ("gains", "") }
            let also = wasHeld || events.isEmpty ? events : ", which hold\(events)"
            return ("gains", "\(also) for all applications, by a role")
        }
    }

    /// Whether the authority has the permission, with any reach.
    private static func holds(_ authority: Authority, _ permission: String) -> Bool {
        Authority(
            id: authority.id, kind: .session, user: nil, application: authority.application,
            permissions: [permission], reaching: [], isOfCluster: false
        ).permissions(beyond: authority).isEmpty
    }

    private static func names(_ roles: [RoleRow]) -> String {
        roles.map { role in
            AccessLevel(role)?.rawValue ?? "\"\(role.slug)\""
                + (role.reach == .all ? " (reaching all applications)" : "")
        }.joined(separator: " and ")
    }

    /// One command removes them all, because a second --role would bring back what the first removed.
    private var keptAssigned: [AccessSentence] {
        let names = row.user.roles.map(AccessSource.assigned).filter { row.keeps.contains($0) }
            .compactMap(\.roleName)
        guard !names.isEmpty else { return [] }
        let others = row.user.roles.filter { !row.keeps.contains(.assigned($0)) }
        let (noun, pronoun) = names.count == 1 ? ("role", "it") : ("roles", "them")
        return [
            .init(
                "still has the assigned \(noun) \(Self.list(names)). To remove \(pronoun)",
                command: update + Self.flags(others))
        ]
    }

    private func kept(_ source: AccessSource) -> AccessSentence? {
        let name = source.roleName ?? ""
        return switch source {
        case .clusterAdministrator:
            .init(
                "still has full access, as a cluster administrator. To remove it",
                command: "\(update) --cluster-administrator=false")
        case .assigned: nil
        case .group:
            .init(
                "still has the role \(name) through a group. Leaving the group at the provider ends it at "
                    + "the next sign-in. To end all access now",
                command: "\(update) --access none")
        case .record:
            .init(
                "still has the role \(name) wherever an account type gives it. To remove it",
                command: "\(update) --assigned-roles-only")
        }
    }

    private var tokens: [AccessSentence] {
        let named = row.tokens.prefix(Self.nameLimit).map { token in
            AccessSentence(
                "made the token \(AccessStatus.name(token)), which still works. To revoke it",
                command: "daybook token revoke \(token.id)")
        }
        let others = row.tokens.count - named.count
        return named
            + (others > 0 ? [.init("made \(Counted.text(others, "more working token"))")] : [])
    }
}
