package import Records

// Invariants:
// - the result is `usable` only if every address of the shared name is a host's, and each of these
//   hosts has responded
// - a host is faulty only if the shared name may lead to it, so a proxy in front raises no alarm
// - only other hosts can tell whether this host's port is open, and which address is its own

/// Decides from one round of probes whether clients of the shared name can use each host.
package struct ClientCheck: Sendable {
    package struct Certificate: Sendable {
        package var coversName: Bool = true
        /// Another reason why browsers refuse it, as a phrase.
        package var flaw: String?
        package var start: Timestamp = .absent
        package var end: Timestamp = .absent
        /// The name of the authority at the end of the chain.
        package var authority: String = ""
        /// Empty if the chain does not identify the authority's key.
        package var authorityKeyID: [UInt8] = []
        /// Whether the cluster's `ca.pem` vouches for it.
        package var isInCAFile: Bool = false
        package var isTrustedBySystem: Bool = false

        package init() {}

        /// A server's system may trust Daybook's authority, which says nothing about clients.
        fileprivate var isExternal: Bool {
            !authority.hasPrefix(CertificateView.webAuthorityPrefix)
        }

        fileprivate func sharesTrust(with other: Certificate) -> Bool {
            let keys = Set([authorityKeyID, other.authorityKeyID]).subtracting([[]])
            return authority == other.authority && keys.count < 2 || isInCAFile && other.isInCAFile
                || [self, other].allSatisfy { $0.isTrustedBySystem && $0.isExternal }
        }
    }

    package struct Probe: Sendable {
        package var contact: HostReport.Contact = .init()
        /// The last certificate that the host has sent, also if it is down now.
        package var certificate: Certificate?
        package var report: HostReport?

        package init(of node: UInt64) { contact.node = node }
    }

    /// Where the shared name leads.
    package enum Route: String, StatusWord { case hostsOnly, alsoElsewhere, proxy, unresolved }

    package let node: UInt64
    package let port: UInt64
    package let sharedName: String?
    package var joinsByList: Bool = false
    package var route: Route = .unresolved
    /// One for each member, this host included.
    package var probes: [Probe] = []

    package init(by node: UInt64, port: UInt64, sharedName: String?) {
        (self.node, self.port, self.sharedName) = (node, port, sharedName)
    }

    /// `nodes` are the members as they are now, which may be later than the probes.
    package func view(of nodes: [NodeView], now: Timestamp) -> ClientsView {
        var view = ClientsView()
        (view.node, view.port, view.sharedName) = (node, port, sharedName)
        let probes = nodes.map { probe(of: $0.id, isAlone: nodes.count == 1) }
        let listed = probes.filter { $0.contact.isListed != false }
        let route = listed.isEmpty ? .proxy : agreedRoute
        view.isAssumed = route == .unresolved
        let reference = reference(among: listed.compactMap(\.certificate), now: now)
        let isDirect = sharedName != nil && route != .proxy
        for (member, probe) in zip(nodes, probes) {
            var host = ClientsView.Host()
            (host.node, host.setup) = (member.id, probe.report?.setup)
            (host.authority, host.expiresAt) = (
                probe.certificate?.authority, probe.certificate?.end
            )
            host.isExternal = probe.certificate?.isExternal ?? false
            if isDirect { host.state = state(of: probe, member, reference, now: now) }
            if host.state == .portClosed { host.error = probe.contact.error }
            if host.state == .unsuitable { host.flaw = probe.certificate?.flaw }
            host.validFrom = probe.certificate?.start
            host.isNodePortClosed = member.isReachable && probe.contact.isNodePortClosed
            view.hosts.append(host)
        }
        let open = view.hosts.filter { $0.state == .unchecked }.map(\.node)
        view.isPending = isDirect && !open.isEmpty
        if route == .hostsOnly, listed.count == 1, open.isEmpty,
            nodes.count(where: { $0.isVoter != false }) > 2
        {
            view.onlyListed = listed[0].contact.node
        }
        view.unchecked = limitation(route, open: open)
        let isFailing = view.onlyListed != nil || view.hosts.contains(where: \.state.isFaulty)
        view.state = isFailing ? .failing : view.unchecked == nil ? .usable : .unchecked
        return view
    }

    /// A host behind NAT takes its own address for a stranger's.
    private var agreedRoute: Route {
        let missesItself = probes.contains {
            $0.contact.node == node && $0.contact.isListed != true
        }
        let isExplained = missesItself && probes.contains { $0.report?.route == .hostsOnly }
        return route == .alsoElsewhere && isExplained ? .hostsOnly : route
    }

    private func probe(of id: UInt64, isAlone: Bool) -> Probe {
        var probe = probes.first { $0.contact.node == id } ?? Probe(of: id)
        guard id == node, !isAlone else { return probe }
        let seen = probes.filter { $0.contact.node != id }.compactMap { other in
            other.report?.contacts.first { $0.node == id }
        }
        probe.contact.hasResponded = seen.contains(where: \.hasResponded)
        probe.contact.error = probe.contact.hasResponded ? nil : seen.compactMap(\.error).first
        probe.contact.isNodePortClosed = seen.contains(where: \.isNodePortClosed)
        let opinions = seen.compactMap(\.isListed)
        if !opinions.isEmpty { probe.contact.isListed = opinions.contains(true) }
        return probe
    }

    /// The certificate whose authority clients are taken to trust. An administrator has chosen an
    /// external one on purpose; among equals, that of most hosts and then of the oldest wins.
    private func reference(among all: [Certificate], now: Timestamp) -> Certificate? {
        let valid = all.filter { $0.coversName && $0.flaw == nil && now < $0.end }
        func rank(_ certificate: Certificate) -> (Int, Int) {
            (certificate.isExternal ? 1 : 0, valid.count(where: certificate.sharesTrust))
        }
        return valid.min { rank($0) > rank($1) }
    }

    private func state(
        of probe: Probe, _ member: NodeView, _ reference: Certificate?, now: Timestamp
    ) -> ClientsView.Host.State {
        // Without the name's addresses, a learner is taken for a remote copy that has no clients.
        guard probe.contact.isListed ?? (member.isVoter != false) else { return .unlisted }
        guard member.isReachable || probe.contact.hasResponded else { return .down }
        if probe.contact.error != nil { return .portClosed }
        guard let certificate = probe.certificate, probe.contact.hasResponded || member.id == node
        else { return .unchecked }
        if !certificate.coversName { return .nameMissing }
        if certificate.flaw != nil { return .unsuitable }
        if now < certificate.start || certificate.end <= now { return .outOfDate }
        if reference?.sharesTrust(with: certificate) == false { return .otherAuthority }
        return !member.isReachable ? .down : probe.contact.hasResponded ? .usable : .unchecked
    }

    private func limitation(_ route: Route, open: [UInt64]) -> String? {
        guard let sharedName else {
            return
                "the cluster's DNS name is not set; "
                + (joinsByList ? "DAYBOOK_SHARED_NAME" : "`daybook host invite --name NAME`")
                + " on each host sets it"
        }
        return switch route {
        case .proxy: "\(sharedName) does not lead straight to the hosts, as with a proxy"
        case .unresolved: "this host finds no address for \(sharedName)"
        case .alsoElsewhere: "\(sharedName) also has an address that is no member's"
        case .hostsOnly:
            open.isEmpty ? nil : "no other host has checked \(LinkText.nodes(open)) yet"
        }
    }
}
