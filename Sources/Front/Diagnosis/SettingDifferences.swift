extension ClusterView {
    /// The finding for a gateway whose shared settings differ from those of the `first`. There is none
    /// unless both run `daybook serve`, because separate gateways may have different jobs.
    package func differingSettings(
        at gateway: (url: String, host: String), from first: ClusterView
    ) -> [Finding] {
        guard let own = sharedSettings, let others = first.sharedSettings else { return [] }
        let names = Set(Set(own).symmetricDifference(others).map { $0.prefix { $0 != "=" } })
        guard !names.isEmpty else { return [] }
        return [
            Finding(
                name: "gateway-settings-differ",
                problem:
                    "The gateway \(gateway.url) has other settings than the first that answers: "
                    + "\(names.sorted().joined(separator: ", ")).",
                meaning:
                    "Any host may take over the work of another, and then does it differently. "
                    + "Make the settings equal, and restart one host at a time.",
                host: gateway.host, command: "grep ^DAYBOOK_ /etc/daybook/serve.conf")
        ]
    }
}
