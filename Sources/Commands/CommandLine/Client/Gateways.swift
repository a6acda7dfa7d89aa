import Bytes
package import Linux

/// Where a command's requests go, and the token that they have.
///
/// A flag beats a saved login, which beats the other variables. A login's token goes to the login's
/// own gateways and to no others.
package struct Gateways {
    package let endpoints: [Endpoint]
    package let token: String
    private let authority: String?
    package let usesLogin: Bool
    /// Set if DAYBOOK_AS and DAYBOOK_TO name different gateways; the login is used then.
    package private(set) var ambiguity: String?

    /// A command that `records` events never reads the `ServerToken`, which would change the user of
    /// its other threads.
    package init(_ arguments: Arguments, records: Bool = false) throws {
        func flag(_ name: String) -> String? {
            arguments.origins[name] == .flag ? arguments.value(name) : nil
        }
        let named = try flag("to").map { text throws(UsageError) in try Endpoint.list(text) }
        guard let login = try Self.login(arguments, for: named) else {
            usesLogin = false
            let usesServerToken = ServerToken.applies(to: arguments)
            guard !usesServerToken || !records else {
                throw UsageError(
                    "no token: give --token-file FILE, or set DAYBOOK_TOKEN. The server's own is not "
                        + "used to record events: `daybook token create --application NAME --out FILE` makes one. "
                        + "`recover` needs an administrator's, such as \(ServerToken.path)"
                )
            }
            let own = usesServerToken ? ServerToken.text : nil
            endpoints = try Endpoint.list(orLocal: arguments.value("to"), mayAssume: own == nil)
            authority = arguments.value("ca")
            do {
                token = try own ?? TokenSource.read(arguments, login: Self.fittingLogin(for: named))
            } catch let error as UsageError where arguments.value("as") != nil {
                throw UsageError(
                    "\(error). The login in DAYBOOK_AS is for a different gateway than --to")
            }
            return
        }
        usesLogin = true
        endpoints = try named ?? login.endpoints()
        token = try flag("token-file") == nil ? login.token : TokenSource.read(arguments)
        authority = flag("ca") ?? login.authority
        if flag("as") == nil, named == nil, let other = arguments.value("to"),
            !((try? login.covers(Endpoint.list(other))) ?? false)
        {
            ambiguity = "DAYBOOK_AS names \(login.to), and DAYBOOK_TO names \(other)"
        }
    }

    /// The flags that name the gateway in further commands, with a space in front.
    package static func flags(_ arguments: Arguments) -> String {
        let overrides = ["to", "token-file", "ca"]
        let names =
            (try? Gateways(arguments, records: true))?.usesLogin ?? false
            ? ["as"] + overrides.filter { arguments.origins[$0] == .flag } : overrides
        return names.compactMap { name in
            arguments.value(name).map { " --\(name) \(ShellWord.quoted($0))" }
        }.joined()
    }

    /// The login that applies. `named`: the gateways of the flag `--to`.
    private static func login(
        _ arguments: Arguments, for named: [Endpoint]?
    ) throws -> SavedConnection? {
        guard let named else { return try SavedConnections.chosen(arguments) }
        guard arguments.origins["as"] == .flag else {
            // A variable that the flag overrides need not be valid.
            guard let login = try? SavedConnections.chosen(arguments) else { return nil }
            return try login.covers(named) ? login : nil
        }
        guard let login = try SavedConnections.chosen(arguments) else { return nil }
        guard try login.covers(named) else {
            throw UsageError(
                "--as \(login.name) is for \(login.to), but --to names another gateway: use only "
                    + "one of the two flags"
            )
        }
        return login
    }

    /// The name of a saved login that `--as` would accept beside `named`.
    private static func fittingLogin(for named: [Endpoint]?) -> String? {
        let saved: [SavedConnection] = (try? SavedConnections.all()) ?? []
        return saved.first { (try? $0.covers(named ?? [])) ?? false }?.name
    }

    /// The authorities for HTTPS; nil where no gateway needs them.
    package func security() throws -> TLSContext? {
        guard endpoints.contains(where: { $0.isSecure && $0.fingerprint == nil }) else {
            return nil
        }
        guard let authority else { return try Self.systemSecurity.get() }
        return try TLSContext.client(authority: authority)
    }

    /// Loaded once in a process, because parsing the system's authorities takes about 50 ms.
    private static let systemSecurity: Result<TLSContext, any Error> = .init {
        try TLSContext.client(authority: nil)
    }
}

extension SavedConnection {
    /// Whether all of `endpoints` are its own, with the same scheme.
    fileprivate func covers(_ endpoints: [Endpoint]) throws(UsageError) -> Bool {
        let own = try self.endpoints().map { $0.url.lowercased() }
        return endpoints.allSatisfy { own.contains($0.url.lowercased()) }
    }
}
