import Ledger
import Records

/// How a user can log in, or why not. The raw values are those of responses.
enum LoginState: String, CaseIterable {
    case password, provider
    /// No known group of the user gives a role. Only a sign-in shows the other groups.
    case providerIfMapped = "provider_if_mapped"
    /// The link is to an earlier issuer, and the next sign-in may carry it over.
    case providerIfCarried = "provider_if_carried"
    case suspended, deleted
    case noRole = "no_role"
    case noPassword = "no_password"
    case passwordsOff = "passwords_off"
    case otherProvider = "other_provider"
    case noMapping = "no_mapping"

    static func of(_ user: UserRow?, in directory: Directory, at time: Timestamp) -> LoginState {
        guard let user else { return .deleted }
        if directory.keepsOut(user) { return .suspended }
        if directory.admitsByPassword(user) { return .password }
        if directory.admitsByProvider(user) { return .provider }
        guard let link = user.link else {
            if user.password == nil { return .noPassword }
            return directory.refusesPassword(of: user) ? .passwordsOff : .noRole
        }
        guard let provider = directory.provider else { return .otherProvider }
        if provider.mapping.isEmpty { return .noMapping }
        guard link.identity.isOf(provider) else {
            return directory.carriesLink(of: user, at: time) ? .providerIfCarried : .otherProvider
        }
        return provider.roles(for: link.values ?? []).isEmpty ? .providerIfMapped : .provider
    }

    /// Whether a login can succeed, at least with the right groups.
    var isOpen: Bool {
        [.password, .provider, .providerIfMapped, .providerIfCarried].contains(self)
    }
}
