import ClientCommands
import CommandLine
import Diagnosis
import Gateway
import JSON
import Linux
import Records
import SegmentLog

// Invariants:
// - names, ports and members are checked before anything changes
// - each step starts from the present state, so a repeated command finishes an interrupted one

/// `daybook host invite`.
struct HostInvite {
    /// Exists while the service has yet to read its new settings. A reboot makes it do so too.
    private static let restartMark: String = "/run/daybook-host.restart"
    /// A host is replaced only if it is still silent after this time. A new leader has heard nobody yet.
    private static let silenceMilliseconds: Int32 = 2_000

    private let host: PackagedHost
    private let arguments: Arguments
    private let guests: [String]
    private let identity: DiskIdentity
    private let client: HostClient
    private let names: InviterNames
    private let isMember: Bool
    private let address: String
    private let port: UInt16
    private let nodePort: UInt16
    private var settings: ServiceSettings

    static func run(_ arguments: Arguments) throws -> ExitCode {
        var invite = try HostInvite(arguments)
        if !invite.guests.isEmpty { try invite.checkGuests() }
        let isRenamed = arguments.value("host-name") != nil && invite.isMember
        if isRenamed, invite.guests.isEmpty { try invite.requireAddress(invite.names.own) }
        let pin = try invite.openHost()
        if isRenamed || !invite.guests.isEmpty { try invite.moveMember() }
        if !invite.guests.isEmpty { try invite.inviteGuests(pin: pin) }
        return .done
    }

    private init(_ arguments: Arguments) throws {
        self.arguments = arguments
        let guests = try SetupHosts.names(in: arguments.positional.joined(separator: ","))
        guard !guests.isEmpty || arguments.positional.isEmpty && !arguments.isSet("replace") else {
            throw UsageError("HOST is missing")
        }
        _ = try ["host-name", "name"].compactMap(arguments.value).map(InviterNames.one)
        let host = try PackagedHost()
        if SmallFile.exists(Self.restartMark) { _ = try Self.restart(host) }
        guard let address = HostClient.published?.address, let identity = try host.identity()
        else {
            throw CommandFailure(
                .notReady,
                "Daybook does not run on \(HostFiles.data): start it with `systemctl enable --now "
                    + "\(PackagedHost.unit)`")
        }
        guard let port = HostNetwork.port(of: address), port < .max else {
            throw CommandFailure(.local, "the node needs the port after that of \(address)")
        }
        guard let token = try host.token() else {
            throw CommandFailure(
                .local, "\(PackagedHost.tokenPath) has no token. \(Self.token.resetAdvice)")
        }
        let settings = try ServiceSettings()
        client = try HostClient(token: token.text)
        // Turning on HTTPS needs no valid token.
        let status = try? client.status()
        if let exclusion = status?.view.exclusion, exclusion != .noNodePort {
            throw CommandFailure(.refused, "\(exclusion.phrase): run this command on a member")
        }
        if let view = status?.view, !guests.isEmpty,
            view.voters.count(where: \.isReachable) < view.majority, status?.nodes.count != 1
        {
            throw CommandFailure(
                .notReady,
                "\(LinkText.noService(view)). Only a majority can invite: `daybook doctor` says what to do"
            )
        }
        let nodes = status?.nodes ?? []
        names = try InviterNames(
            arguments, settings, guests: guests,
            member: nodes.count > 1 ? nodes.first { $0.id == identity.nodeID } : nil)
        (isMember, nodePort) = (nodes.count > 1, names.nodePort ?? port + 1)
        (self.host, self.guests, self.identity) = (host, guests, identity)
        (self.address, self.port, self.settings) = (address, port, settings)
    }

    private static let token: HostToken = .init(root: HostFiles.data)

    // MARK: Checks

    private func checkGuests() throws {
        let members = try Self.token.advising(client.members)
        guard
            members.count + guests.count(where: { InvitationIssuer.member($0, in: members) == nil })
                <= Limits.members
        else { throw refusal("a cluster has at most \(Limits.members) hosts") }
        for guest in guests {
            try checkName(guest)
            try check(guest, among: members)
        }
        if settings.value("node-listen") == nil { try HostNetwork.requireFree(nodePort) }
        guard arguments.isSet("replace") else { return }
        Thread.sleep(milliseconds: Self.silenceMilliseconds)
        let later = try client.members()
        for guest in guests { try check(guest, among: later) }
    }

    private func requireAddress(_ name: String) throws {
        let address = SetupHosts.endpoint(name, port: nodePort)
        do throws(AddressError) { _ = try SocketAddress.all(address) } catch {
            throw refusal("cannot reach \(address): \(error.reason). Check the name")
        }
    }

    private func checkName(_ guest: String) throws {
        try requireAddress(guest)
        guard guest != names.own, !HostNetwork.isLocal(guest) else {
            throw refusal("\(guest) is this host: name only the others")
        }
    }

    private func check(_ guest: String, among members: [HostClient.Member]) throws {
        let replaces = arguments.isSet("replace")
        guard let member = InvitationIssuer.member(guest, in: members) else {
            // An interrupted --replace has removed the host, and then no other one is missing.
            let down = members.first { $0.isVoter && !$0.isReachable && !guests.contains($0.host) }
            guard replaces, let down else { return }
            throw refusal(
                "\(guest) is not a member. To put it in the place of \(down.host), run `daybook "
                    + "member delete \(down.id)`, and then "
                    + "invite it without --replace")
        }
        if replaces, member.isReachable {
            throw refusal("\(guest) still answers, and --replace is for a host that is gone")
        }
        if !replaces, !member.isReachable, member.hasDisk || member.isVoter {
            throw refusal(
                "\(guest) is a member that does not answer. Start it, or add --replace if its data "
                    + "is lost")
        }
    }

    private func refusal(_ text: String) -> CommandFailure {
        CommandFailure(.refused, "\(text). Nothing was changed")
    }

    // MARK: This host

    /// Turns on HTTPS, and the node's port if there are guests. Returns the hash of the HTTPS key.
    private mutating func openHost() throws -> [UInt8] {
        let (name, sharedName) = (names.own, names.shared)
        let certificates = HostCertificates(data: HostFiles.data)
        let warnings = try certificates.prepare(
            names: [name, sharedName].compactMap(\.self) + guests,
            adopting: arguments.value("ca-dir"))
        for warning in warnings { host.say("warning: \(warning)") }
        settings.set("host-name", to: name)
        if let sharedName { settings.set("shared-name", to: sharedName) }
        try settings.open(gateway: address, nodePort: guests.isEmpty ? names.nodePort : nodePort)
        if !settings.addedLines.isEmpty { try applySettings() }
        guard let pin = HostClient.published?.pin else {
            throw CommandFailure(
                .local,
                "the service does not serve HTTPS as \(settings.path) says: run `systemctl restart "
                    + "\(PackagedHost.unit)`, and then this command again")
        }
        try host.systemctl("enable \(PackagedHost.unit)")
        if let own = settings.value("tls-certificate") {
            let fate =
                JoinArchive.isShared(own, as: sharedName)
                ? "Hosts that join get a copy, which you renew on each of them."
                : "It is not copied, because it is not for \(sharedName ?? "a --name that all hosts share"). "
                    + "A host without DAYBOOK_TLS_CERTIFICATE gets one from \(certificates.webAuthority)."
            host.say("This host keeps its certificate \(own). \(fate)")
        } else {
            host.say(
                "Clients use https://\(SetupHosts.endpoint(sharedName ?? name, port: port)), and "
                    + "must trust \(certificates.webAuthority).")
        }
        if let sharedName, sharedName != settings.value("shared-name"),
            settings.value("node-listen") != nil
        {
            host.say(
                "On each host that has joined, run `daybook host invite --name \(sharedName)`.")
        }
        return pin
    }

    private func applySettings() throws {
        host.say("Restarting \(PackagedHost.unit) with these lines added to \(settings.path):")
        for line in settings.addedLines { host.say("  " + line) }
        try SmallFile.writeDurably(Self.restartMark, [])
        try settings.save(by: "host invite")
        if try Self.restart(host) { return }
        try settings.revert()
        try host.systemctl("restart \(PackagedHost.unit)")
        throw CommandFailure(
            .local,
            "the service did not start, so the lines were removed. \(PackagedHost.journalHint)")
    }

    private static func restart(_ host: PackagedHost) throws -> Bool {
        let hasStarted = try host.systemctl("restart \(PackagedHost.unit)")
        try Links.remove(restartMark)
        return hasStarted
    }

    // MARK: The other hosts

    /// Records this host's address before its first guests come, and when it is given a name.
    private func moveMember() throws {
        let members = try client.members()
        let own = SetupHosts.endpoint(names.forPeers, port: nodePort)
        guard members.contains(where: { $0.id == identity.nodeID && $0.address != own }),
            members.count == 1 || arguments.value("host-name") != nil
        else { return }
        try client.post("members/move", node: identity.nodeID, ["address": own])
        host.say("The other hosts reach this one at \(own).")
    }

    private func inviteGuests(pin: [UInt8]) throws {
        let members = try client.members()
        var issuer = try InvitationIssuer(
            client, cluster: identity.clusterID,
            gateway: SetupHosts.endpoint(names.forPeers, port: port), pin: pin, nodePort: nodePort,
            key: host.asService { try JoinArchive.invitationKey(in: HostFiles.data) })
        var lines: [String] = []
        for guest in guests {
            if arguments.isSet("replace"), let old = InvitationIssuer.member(guest, in: members),
                old.hasDisk || old.isVoter
            {
                let tokens: [String] = try client.remove(old.id)
                host.say("Removed node \(old.id), the old \(guest).")
                for line in tokens { host.say(line) }
            }
            if let line = try issuer.invite(guest) {
                lines.append(line.text)
            } else {
                host.say("\(guest) has already joined.")
            }
        }
        if !lines.isEmpty { try print(lines) }
    }

    private func print(_ lines: [String]) throws {
        if arguments.isSet("replace") {
            host.say(HostCertificates.lockOutAdvice)
            host.say(
                "The new host backs up to its own disk, until you repeat the old one's backup.conf. "
                    + "If `daybook status` lists backups that were lost, run `daybook retire-backup`."
            )
        }
        if try client.members().count.isMultiple(of: 2) {
            host.say("Only an odd number of hosts vote, so invite one more.")
        }
        host.say(
            """

            Open ports \(port) and \(nodePort) between the hosts. Within an hour, run `daybook host join` as root
            on each new host, and paste its line. Keep the lines secret: each yields all keys of the cluster.

            """)
        StandardStream.output.write(lines.map { $0 + "\n" }.joined())
    }
}
