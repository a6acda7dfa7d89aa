import Diagnosis
import Records
import Testing

struct ClientCheckTests {
    enum Kind: CaseIterable { case own, company, sameName, lacksName, expired, closed, unlisted }

    private static let now = Timestamp(microseconds: 100)

    private func probe(_ node: UInt64, _ kind: Kind) -> ClientCheck.Probe {
        var (probe, certificate) = (ClientCheck.Probe(of: node), ClientCheck.Certificate())
        certificate.authority = kind == .own ? "daybook web authority 1" : "Company"
        certificate.authorityKeyID = kind == .sameName ? [2] : [1]
        certificate.coversName = kind != .lacksName
        certificate.end = Timestamp(microseconds: kind == .expired ? 50 : 200)
        probe.certificate = certificate
        probe.contact.isListed = kind != .unlisted
        probe.contact.hasResponded = kind != .closed
        probe.contact.error = kind == .closed ? "timed out" : nil
        return probe
    }

    private func status(_ kinds: [Kind], by node: UInt64, _ route: ClientCheck.Route) -> ClusterView
    {
        var check = ClientCheck(by: node, port: 7_400, sharedName: "audit.example.com")
        (check.route, check.probes) = (route, zip(1..., kinds).map(probe))
        var (view, report) = (ClusterView(), HostReport())
        report.contacts = check.probes.map(\.contact)
        for (index, probe) in check.probes.enumerated() {
            if probe.contact.hasResponded { check.probes[index].report = report }
            // A host always reaches itself.
            if probe.contact.node == node {
                (check.probes[index].contact.hasResponded, check.probes[index].contact.error) = (
                    true, nil
                )
            }
            var member = NodeView()
            (member.id, member.isReachable, member.membership) = (probe.contact.node, true, "voter")
            view.nodes.append(member)
        }
        (view.isServe, view.serves) = (true, true)
        view.clients = check.view(of: view.nodes, now: Self.now)
        return view
    }

    @Test(arguments: Kind.allCases, Kind.allCases)
    func `only hosts that one client can use pass, and a proxy raises no alarm`(
        first: Kind, second: Kind
    ) {
        for kinds in Kind.allCases.map({ [first, second, $0] }) {
            let listed = kinds.filter { $0 != .unlisted }
            let works =
                listed.count > 1 && [[.own], [.company], [.sameName]].contains(Set(listed))
            for node: UInt64 in 1...3 {
                let direct = status(kinds, by: node, .hostsOnly)
                #expect((direct.clients?.state == .usable) == works, "\(kinds) on \(node)")
                let findings = ClusterExamination(direct, now: Self.now).findings
                #expect(findings.isEmpty == (works || listed.isEmpty), "\(kinds) on \(node)")
                for route in [ClientCheck.Route.proxy, .unresolved] {
                    let view = status(kinds, by: node, route)
                    #expect(view.uncheckedClients != nil)
                    #expect(ClusterExamination(view, now: Self.now).findings.isEmpty)
                }
            }
        }
    }

    @Test(arguments: [true, false])
    func `a listed host that lacks the shared name is told the step that it has not taken`(
        isSet: Bool
    ) throws {
        var view = status([.own, .own, .lacksName], by: 1, .unresolved)
        view.reportedInstallation = .serve
        view.reportedInstallation?.isContainer = true
        view.clients?.hosts[2].setup?.sharedName = isSet ? "audit.example.com" : "daybook"
        let warnings = ClusterExamination(view, now: Self.now).warnings
        let warning = try #require(warnings.first { $0.contains("lacks that name") })
        #expect(warning.hasSuffix("--permit audit.example.com") == isSet)
        #expect(warning.contains("Run there:") == isSet)
        #expect(warning.contains("Set DAYBOOK_SHARED_NAME") != isSet)
    }
}
