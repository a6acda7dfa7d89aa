extension ClusterView {
    /// The finding for another gateway whose shared settings differ from this one's. There is none
    /// unless both run `daybook serve`, because separate gateways may have different jobs.
    package func differences(from others: [String]?, of gateway: (url: String, host: String))
        -> [Finding]
    {
        guard let own = sharedSettings, let others else { return [] }
        let names = Set(Set(own).symmetricDifference(others).map { $0.prefix { $0 != "=" } })
        guard !names.isEmpty else { return [] }
        return [
            Finding(
                .settingsDiffer,
                problem:
                    "Daybook at \(gateway.url) has other settings than the host that was asked: "
                    + "\(names.sorted().joined(separator: ", ")).",
                meaning:
                    "Any host may take over the work of another, and then does it differently. "
                    + "Make the settings equal, and restart one host at a time.",
                host: gateway.host,
                command: installation.isContainer
                    ? "" : "grep ^DAYBOOK_ \(installation.settingsFile)")
        ]
    }
}
