import Diagnosis
import JSON
import Ledger
import Records

/// The users whose links wait for a new account, in the settings of sign-in.
enum CarriedLinks {
    static let schema: Schema = .object([
        .optional("until", .text()), .required("carried", .of(NameList.self)),
        .required("not_carried", .of(NameList.self)),
    ])

    /// Users who are named in each group; the others are counted.
    private static let limit: Int = 1_000

    /// `links` as it is with `provider`, which may not be stored yet; nil if no link waits.
    static func json(_ provider: IdentityProvider, at now: Timestamp, _ state: GatewayState)
        -> JSONObject?
    {
        guard
            let directory = state.directory?.after(
                .directory(.setProvider(provider)), rules: state.logRules, at: now)
        else { return nil }
        let until = provider.carriesLinksUntil.flatMap { now < $0 ? $0 : nil }
        let since = until == nil ? nil : provider.carriesLinksSince
        let waiting = directory.linkedUsers.filter { user in
            guard let link = user.link, !directory.keepsOut(user) else { return false }
            return !link.identity.isOf(provider) || since.map { link.signedInAt < $0 } == true
        }
        guard !waiting.isEmpty else { return nil }
        func names(isCarried: Bool) -> NameList {
            let users = waiting.filter { directory.carriesLink(of: $0, at: now) == isCarried }
            return NameList(count: users.count, first: users.prefix(limit).map(\.email).sorted())
        }
        return [
            "until": until, "carried": names(isCarried: true),
            "not_carried": names(isCarried: false),
        ]
    }
}
