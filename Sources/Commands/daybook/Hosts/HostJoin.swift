import ClientCommands
import CommandLine
import Crypto
import Gateway
import Linux
import Records
import StoreCommands

// Invariants:
// - the checks come before the fetch, so a refusal leaves the invitation and this host as they were
// - once the files are installed, a repeated command needs neither the inviter nor a valid invitation

/// `daybook host join`.
struct HostJoin {
    /// More on standard input is refused.
    private static let inputBytes: Int = 64 * 1_024

    private let host: PackagedHost
    private let line: InvitationLine
    private let inviter: Inviter
    private let store: JoiningStore

    static func run(_ arguments: Arguments) throws -> ExitCode {
        let host = try PackagedHost()
        let line = try ownLine(among: readLines(), isBehindNAT: arguments.isSet("behind-nat"))
        let join = HostJoin(
            host: host, line: line, inviter: try Inviter(line),
            store: JoiningStore(root: HostFiles.data, line: line))
        // The data directory may have been removed, or be a new disk that belongs to root.
        _ = try Process.run(script: "systemd-tmpfiles --create $1", argument: "daybook.conf")
        if try !host.asService({ join.store.isInstalled }) { try join.install() }
        guard try host.systemctl("enable --now \(PackagedHost.unit)") else {
            throw CommandFailure(
                .local,
                "the service did not start. \(PackagedHost.journalHint). Correct that, and run this "
                    + "command again")
        }
        let progress = JoinProgress(host: host, line: line, inviter: join.inviter)
        let token = try progress.awaitToken()
        if SmallFile.exists(Inviter.keyPath) { try SmallFile.removeDurably(Inviter.keyPath) }
        if try host.systemctl("is-enabled daybook-backup.timer") {
            try host.systemctl("start --no-block daybook-backup.service")
        }
        StandardStream.output.write(try progress.awaitOutcome(HostClient(token: token.text)) + "\n")
        return .done
    }

    private static func readLines() throws -> [InvitationLine] {
        let input =
            StandardStream.input.isTerminal
            ? Array(
                try InputLine.read(prompt: "Paste this host's line (hidden): ", isHidden: true).utf8
            )
            : try StandardStream.input.readAll(limit: inputBytes)
        let words = input.split { $0 <= 0x20 }.filter {
            $0.starts(with: InvitationLine.prefix.utf8)
        }
        do {
            guard !words.isEmpty else { throw InvitationLine.Defect.otherText }
            return try words.map { try InvitationLine(parsing: Array($0)) }
        } catch { throw UsageError("\(error)") }
    }

    private static func ownLine(among lines: [InvitationLine], isBehindNAT: Bool) throws
        -> InvitationLine
    {
        if isBehindNAT, lines.count == 1 { return lines[0] }
        if let line = lines.last(where: { HostNetwork.isLocal($0.host) }) { return line }
        throw CommandFailure(
            .refused,
            "the invitation is for \(lines.map(\.host).joined(separator: " or ")), which is not an "
                + "address of this host (\(ThisHost.name)). Paste this host's own line. If the name "
                + "leads here through NAT, give that line alone and add --behind-nat")
    }

    private func install() throws {
        var settings = try ServiceSettings()
        guard settings.value("target-key") == nil else {
            throw CommandFailure(
                .refused,
                "remove DAYBOOK_TARGET_KEY from \(settings.path): this host gets the cluster's key")
        }
        let webFiles = ["tls-certificate", "tls-key"].compactMap(settings.value)
        if let file = webFiles.first(where: { $0.hasPrefix("\(HostFiles.data)/tls/") }) {
            throw CommandFailure(
                .refused,
                "the cluster's certificates will replace the folder of \(file): move that file to "
                    + "\(HostFiles.directory), and change \(settings.path)")
        }
        _ = try host.asService(store.requireUnused)
        let nodePort = try inviter.check()
        let port = HostNetwork.port(of: settings.value("listen") ?? line.gateway) ?? 7_400
        let ownPort = HostClient.published.flatMap { HostNetwork.port(of: $0.address) }
        for needed in [port, nodePort] where needed != ownPort {
            try HostNetwork.requireFree(needed)
        }
        try settings.open(gateway: "127.0.0.1:\(port)", nodePort: nodePort)
        let archive = try inviter.fetch()
        for name in JoinArchive.storeFiles where archive.members[name] == nil {
            host.say("warning: the inviter has no \(name), so this host lacks it too.")
        }
        try retireStore(isRunning: ownPort != nil)
        settings.set("host-name", to: line.host)
        let skipped = try archive.share(into: &settings)
        try settings.save(by: "host join")
        if !skipped.isEmpty {
            host.say(
                "warning: \(settings.path) has its own settings, so the cluster's "
                    + "\(skipped.joined(separator: ", ")) did not replace them.")
        }
        if let copy = archive.members["settings/tls-certificate"], webFiles.isEmpty,
            !CertificateAuthority.isFor(host: line.host, copy)
        {
            host.say(
                "The cluster's certificate lacks the name \(line.host). Clients that list each host, such "
                    + "as the FileMaker scripts, need one that has it.")
        }
        try host.asService { try store.install(archive) }
        host.say("Installed the cluster's keys, and its settings in \(settings.path).")
    }

    private func retireStore(isRunning: Bool) throws {
        guard try host.systemctl("stop daybook-backup.service \(PackagedHost.unit)") else {
            throw CommandFailure(.local, "the service did not stop. \(PackagedHost.journalHint)")
        }
        let unused: Identifier?
        // An event may have arrived since the first check.
        do { unused = try host.asService(store.requireUnused) } catch {
            if isRunning { try host.systemctl("start \(PackagedHost.unit)") }
            throw error
        }
        if let unused { try moveBackups(of: unused) }
        if let aside = try host.asService(store.clear) {
            host.say("Moved this host's earlier files, which hold no client's events, to \(aside).")
        }
    }

    /// A restore could take one of them for the newest backup.
    private func moveBackups(of cluster: Identifier) throws {
        let directory = HostBackups.timerDirectory
        do {
            let aside = try host.asService {
                try UnusedBackups.moveAside(of: cluster, in: directory)
            }
            if let aside { host.say("Moved the backups of this host's unused store to \(aside).") }
        } catch { host.say("warning: the unused store's backups stay in \(directory): \(error)") }
    }
}
