import ClientCommands
import CommandLine
import Linux

/// The names of the host that runs `daybook host invite`, and the port of its node.
struct InviterNames {
    /// The first name in its certificate.
    let own: String
    /// The name at which the other hosts reach it.
    let forPeers: String
    private(set) var shared: String?
    /// nil unless it has peers already.
    let nodePort: UInt16?

    /// `member` is the host's row in the log, if that has other members too. It outlasts the settings.
    init(
        _ arguments: Arguments, _ settings: ServiceSettings, guests: [String],
        member: HostClient.Member?
    )
        throws
    {
        let given = try arguments.value("host-name").map(Self.one)
        shared = try (arguments.value("name") ?? settings.value("shared-name")).map(Self.one)
        nodePort = (settings.value("node-listen") ?? member?.address).flatMap(HostNetwork.port)
        let short = ThisHost.name.lowercased()
        var stored = settings.value("host-name") ?? member?.host
        // Hosts that are invited by full names may not know this one's short name.
        if member == nil, stored == short, guests.contains(where: HostNetwork.hasDomain) {
            stored = nil
        }
        own = try Self.one(
            given ?? stored ?? HostNetwork.ownName(beside: guests + [shared].compactMap(\.self)))
        let areShort = !guests.contains { $0.contains(".") || $0.contains(":") }
        forPeers = given ?? member?.host ?? (areShort && own.hasPrefix(short + ".") ? short : own)
        let certificates = HostCertificates(data: HostFiles.data)
        if shared == nil, member != nil, settings.value("host-name") == nil {
            let certified =
                (try? TLSCertificate(reading: certificates.web.certificate))?.hosts ?? []
            shared = try? certified.dropFirst().first { $0 != short }.map(Self.one)
        }
        if shared == nil, !([own] + guests).contains(where: HostNetwork.hasDomain),
            arguments.value("ca-dir") == nil, !SmallFile.exists(certificates.webAuthority)
        {
            shared = try Self.askForSharedName(own)
        }
    }

    static func one(_ text: String) throws -> String {
        let names = try SetupHosts.names(in: text)
        guard names.count == 1 else { throw UsageError("\"\(text)\" is not one host name") }
        return names[0]
    }

    /// A script only gets a warning.
    private static func askForSharedName(_ own: String) throws -> String? {
        StandardStream.error.write(
            "warning: \(own) has no domain. If you add a --name later, all clients need a new ca.pem.\n"
        )
        guard StandardStream.input.isTerminal, StandardStream.output.isTerminal else { return nil }
        let answer = try InputLine.read(
            prompt: "DNS name for clients, such as audit.example.com (Enter for none): ",
            isHidden: false)
        return answer.isEmpty ? nil : try one(answer)
    }
}
