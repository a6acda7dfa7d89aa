/// The message in which a host tells the others of its own gateway, and of its last check of theirs.
package struct HostReport: StatusObject {
    /// One host's attempt to reach the web port of another.
    package struct Contact: StatusObject {
        package var node: UInt64 = 0
        /// Whether the shared name has an address of that host; nil if either name is unknown.
        package var isListed: Bool?
        package var hasResponded: Bool = false
        /// Set only if the host's node was running.
        package var error: String?

        package init() {}

        package mutating func code(_ coder: inout some StatusCoder) {
            coder.member("node", &node)
            coder.optional("listed", &isListed)
            coder.member("responded", &hasResponded)
            coder.optional("error", &error)
        }
    }

    package var node: UInt64 = 0
    package var setup: HostSetup = .init()
    package var route: ClientCheck.Route = .unresolved
    package var contacts: [Contact] = []
    package var findings: [Finding] = []

    package init() {}

    package mutating func code(_ coder: inout some StatusCoder) {
        coder.member("node", &node)
        coder.member("setup", &setup)
        coder.member("route", &route)
        coder.member("contacts", &contacts)
        coder.member("findings", &findings)
    }
}
