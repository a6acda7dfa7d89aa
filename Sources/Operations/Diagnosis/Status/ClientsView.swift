package import Records

/// The hosts of `daybook serve` as clients of the shared name meet them. `ClientCheck` makes it.
package struct ClientsView: StatusObject {
    package struct Host: StatusObject {
        package enum State: String, StatusWord {
            case usable, unchecked, down
            /// The shared name does not lead to the host.
            case unlisted
            case portClosed = "port-closed"
            case nameMissing = "name-missing"
            case outOfDate = "out-of-date"
            case otherAuthority = "other-authority"
            /// Its certificate has a `flaw`.
            case unsuitable

            package var isFaulty: Bool { ![.usable, .unchecked, .down, .unlisted].contains(self) }
        }

        package var node: UInt64 = 0
        package var state: State = .unchecked
        /// The reason why its port gave no response.
        package var error: String?
        package var isNodePortClosed: Bool = false
        package var authority: String?
        /// Why browsers refuse its certificate, as a phrase.
        package var flaw: String?
        package var validFrom: Timestamp?
        package var expiresAt: Timestamp?
        /// Whether its certificate is from another authority than the cluster's own.
        package var isExternal: Bool = false
        package var setup: HostSetup?

        package init() {}

        package mutating func code(_ coder: inout some StatusCoder) {
            coder.member("node", &node)
            coder.member("state", &state)
            coder.optional("error", &error)
            coder.member("node_port_closed", &isNodePortClosed, unless: false)
            coder.optional("authority", &authority)
            coder.optional("flaw", &flaw)
            coder.optional("valid_from", &validFrom)
            coder.optional("expires_at", &expiresAt)
            coder.member("external", &isExternal, unless: false)
            coder.optional("setup", &setup)
        }
    }

    package enum State: String, StatusWord { case usable, failing, unchecked }

    package var state: State = .unchecked
    /// The node of the host that has checked.
    package var node: UInt64 = 0
    package var sharedName: String?
    package var port: UInt64 = 0
    /// The time since the check began.
    package var ageMilliseconds: UInt64 = 0
    /// The reason why the check is incomplete.
    package var unchecked: String?
    /// Whether the next check may complete it.
    package var isPending: Bool = false
    /// Whether the shared name has no address here, and was taken to lead to all voters.
    package var isAssumed: Bool = false
    /// The only node of several to which the shared name leads.
    package var onlyListed: UInt64?
    package var hosts: [Host] = []

    package init() {}

    package mutating func code(_ coder: inout some StatusCoder) {
        coder.member("state", &state)
        coder.member("checked_by", &node)
        coder.optional("shared_name", &sharedName)
        coder.member("port", &port)
        coder.member("age_ms", &ageMilliseconds)
        coder.optional("unchecked", &unchecked)
        coder.member("pending", &isPending, unless: false)
        coder.member("assumed", &isAssumed, unless: false)
        coder.optional("only_listed", &onlyListed)
        coder.member("hosts", &hosts)
    }

    /// False while the result may improve by itself, as after a restart or a repair.
    package var isSettled: Bool {
        !isPending && state != .failing && !hosts.contains(where: \.isNodePortClosed)
    }

    /// The view for a reader who may not see paths and addresses.
    package var redacted: ClientsView {
        var view = self
        for index in hosts.indices {
            (view.hosts[index].setup, view.hosts[index].error) = (nil, nil)
        }
        return view
    }
}

/// The settings of a host that advice on other hosts needs.
package struct HostSetup: StatusObject {
    package var sharedName: String?
    /// The host's `ClusterView.sharedSettings`.
    package var sharedSettings: [String] = []
    /// Empty if the host issues its certificate itself.
    package var certificateFile: String = ""
    package var keyFile: String = ""

    package init() {}

    package mutating func code(_ coder: inout some StatusCoder) {
        coder.optional("shared_name", &sharedName)
        coder.member("shared_settings", &sharedSettings)
        coder.member("certificate_file", &certificateFile)
        coder.member("key_file", &keyFile)
    }
}

/// The reason why a host of `daybook serve` takes no part in its cluster.
package enum HostExclusion: String, StatusWord {
    case removed
    /// Another machine runs the same node.
    case copy
    case noNodePort = "no-node-port"

    package var phrase: String {
        switch self {
        case .removed: "this host was removed from the cluster"
        case .copy: "this machine is a copy of a host that still runs"
        case .noNodePort: "this host is a member of a cluster, but has lost the settings for that"
        }
    }
}
