/// The message in which a host tells the others of its own gateway, and of its last check of theirs.
package struct HostReport: StatusObject {
    /// One host's attempt to reach the ports of another.
    package struct Contact: StatusObject {
        package var node: UInt64 = 0
        /// Whether the shared name has an address of that host; nil if either name is unknown.
        package var isListed: Bool?
        package var hasResponded: Bool = false
        /// Set only if the host's node was running.
        package var error: String?
        /// Whether its node is linked, but took no new connection.
        package var isNodePortClosed: Bool = false

        package init() {}

        package mutating func code(_ coder: inout some StatusCoder) {
            coder.member("node", &node)
            coder.optional("listed", &isListed)
            coder.member("responded", &hasResponded)
            coder.optional("error", &error)
            coder.member("node_port_closed", &isNodePortClosed, unless: false)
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
