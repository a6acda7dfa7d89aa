import Bytes
import CommandLine
import Crypto
import Gateway
import Linux
import SegmentLog
import Server
import StoreCommands
import Tar

// Invariants:
// - an archive that was read holds only the names listed here, so it chooses no path and no variable
// - a setting that names a file travels as that file's contents

/// The tar that an invited host fetches: the files of `storeFiles`, and `settings/FLAG` for each shared
/// setting, or `settings/FLAG/NAME` for a folder. docs/internals/threat-model.md lists them for users.
struct JoinArchive {
    /// Paths below the data directory, in the order of their installation.
    static let storeFiles: [String] =
        [StoredFile.keyCopyName, StoredFile.targetKeyName] + authorities + [StoredFile.genesisName]
    private static let authorities: [String] = HostCertificates.sharedFiles.map { "tls/\($0)" }

    /// A group is taken whole or not at all, so that one server never gets another's password.
    static let groups: [[Flag]] = commonGroups + [webFlags]
    /// The administrator's certificate is sent only if it is for the shared name.
    private static let webFlags: [Flag] = ["tls-certificate", "tls-key"].map(ServiceSettings.flag)
    /// The settings that should be equal on all hosts.
    private static let commonGroups: [[Flag]] =
        [
            MailFlags.all, SinkFlags.all.filter { $0.name != "target-key" }, HeartbeatFlags.all,
            OutboundFlags.all, WitnessFlags.all,
            ["compact-every", "compact-policy"].map(ServiceSettings.flag),
        ]
        + [
            "shared-name", "console-url", "console-application", "client-registration-url",
            "allowed-origin",
        ].map { [ServiceSettings.flag($0)] }

    /// A larger file fails the fetch.
    private static let fileBytes: Int = 1_024 * 1_024

    let members: [String: [UInt8]]

    // MARK: The inviter

    /// `ClusterView.sharedSettings`. Paths and heartbeats may differ, so only their presence counts.
    static func sharedSettings(_ arguments: Arguments) -> [String] {
        commonGroups.joined().filter { arguments.value($0.name) != nil }.map { flag in
            guard flag.placeholder != "FILE", flag.placeholder != "DIR", flag.name != "heartbeat"
            else { return flag.variable }
            let parts = arguments.all(flag.name).flatMap { $0.split(separator: ",") }.sorted()
            return digest(flag.variable, Array(parts.joined(separator: ",").utf8))
        }
    }

    /// One shared setting as `VARIABLE=DIGEST`.
    static func digest(_ variable: String, _ value: [UInt8]) -> String {
        "\(variable)=\(Hex.encode(SHA256().hash(value)).prefix(8))"
    }

    /// The file whose contents prove that `host invite` runs on a host of the cluster.
    static func invitationKey(in directory: String) throws -> [UInt8] {
        try SmallFile.read("\(directory)/tls/peer-ca.key", limit: fileBytes)
    }

    /// `log`: the node's directory. Files are read at each fetch.
    static func secrets(
        of directory: String, log: String, targetKey: String?, web: TLSFiles?,
        _ arguments: Arguments
    ) -> HostSecrets {
        HostSecrets(
            invitationKey: { try invitationKey(in: directory) },
            archive: { _ in
                var archive = HostArchive()
                for name in storeFiles {
                    let path: String? =
                        switch name {
                        case StoredFile.keyCopyName: LogKeyFile.pathInUse(for: log)
                        case StoredFile.targetKeyName:
                            targetKey.flatMap { SmallFile.exists($0) ? $0 : nil }
                        default: "\(directory)/\(name)"
                        }
                    guard let path else { continue }
                    archive.append(name, try SmallFile.read(path, limit: fileBytes))
                }
                for flag in commonGroups.joined() { try append(flag, of: arguments, to: &archive) }
                if let web, isShared(web.certificate, as: MemberFlags.sharedName(arguments)) {
                    for (flag, path) in zip(webFlags, [web.certificate, web.key]) {
                        archive.append(
                            "settings/\(flag.name)", try SmallFile.read(path, limit: fileBytes))
                    }
                }
                return archive.bytes
            })
    }

    /// Whether the certificate in this file is for the shared name.
    static func isShared(_ file: String, as name: String?) -> Bool {
        guard let name, let bytes = try? SmallFile.read(file, limit: fileBytes) else {
            return false
        }
        return CertificateAuthority.isFor(host: name, bytes)
    }

    private static func append(_ flag: Flag, of arguments: Arguments, to archive: inout HostArchive)
        throws
    {
        guard let value = arguments.value(flag.name) else { return }
        let name = "settings/\(flag.name)"
        switch flag.placeholder {
        case "FILE": archive.append(name, try SmallFile.read(value, limit: fileBytes))
        case "DIR":
            archive.append(name, [])
            for file in try SmallFile.names(in: value)
            where isFileName(file) && !SmallFile.exists("\(value)/\(file)/.") {
                archive.append(
                    "\(name)/\(file)", try SmallFile.read("\(value)/\(file)", limit: fileBytes))
            }
        default: archive.append(name, Array(arguments.all(flag.name).joined(separator: ",").utf8))
        }
    }

    /// True for every name that a sink's secret can have.
    private static func isFileName(_ name: String) -> Bool {
        (1...64).contains(name.utf8.count) && name.first != "."
            && name.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "-_.".contains($0)) }
    }

    // MARK: The joining host

    init(_ bytes: [UInt8]) throws(CommandFailure) {
        func refusal(_ reason: String) -> CommandFailure {
            CommandFailure(.refused, "the inviter's archive \(reason). Nothing was installed")
        }
        guard let files = PlainTar.files(in: bytes) else { throw refusal("is damaged") }
        if let name = files.filter({ !Self.accepts($0.key, $0.value) }).keys.min() {
            throw refusal("has \(name), whose name or value is not allowed")
        }
        members = files
        for name in Self.authorities + [StoredFile.genesisName] where members[name] == nil {
            throw refusal("lacks \(name)")
        }
    }

    private static func accepts(_ name: String, _ contents: [UInt8]) -> Bool {
        if storeFiles.contains(name) { return true }
        let parts = name.split(separator: "/", maxSplits: 2, omittingEmptySubsequences: false)
        guard parts.count >= 2, parts[0] == "settings",
            let flag = groups.joined().first(where: { $0.name == parts[1] })
        else { return false }
        if parts.count == 3 { return flag.placeholder == "DIR" && isFileName(String(parts[2])) }
        return flag.placeholder == "FILE"
            || ServiceSettings.canHold(String(decoding: contents, as: UTF8.self))
    }

    /// Adds the groups of which `settings` has nothing, and writes their files into a new folder beside
    /// it. Returns the variables that keep a value, or lack one, unlike the inviter's.
    func share(into settings: inout ServiceSettings) throws -> [String] {
        let base = SmallFile.parent(of: settings.path) + "/from-cluster"
        var (folder, number) = (base, 1)
        while SmallFile.exists(folder) {
            number += 1
            folder = "\(base)-\(number)"
        }
        var skipped: [String] = []
        for group in Self.groups {
            let isOwn = group.contains { settings.value($0.name) != nil }
            for flag in group {
                guard let contents = members["settings/\(flag.name)"] else { continue }
                let text = String(decoding: contents, as: UTF8.self)
                if isOwn {
                    let own = settings.value(flag.name) ?? ""
                    // An interrupted join may have installed the cluster's file already.
                    if own != text, !own.hasPrefix(base) { skipped.append(flag.variable) }
                } else {
                    settings.set(flag.name, to: try write(flag, contents, in: folder) ?? text)
                }
            }
        }
        return skipped
    }

    /// Returns the path of the flag's file or folder; nil if the flag names none.
    private func write(_ flag: Flag, _ contents: [UInt8], in folder: String) throws -> String? {
        let (path, prefix) = ("\(folder)/\(flag.name)", "settings/\(flag.name)/")
        switch flag.placeholder {
        case "FILE":
            try SmallFile.createDirectory(folder)
            try SmallFile.writeDurably(path, contents)
        case "DIR":
            try SmallFile.createDirectory(path)
            for (name, bytes) in members where name.hasPrefix(prefix) {
                try SmallFile.writeDurably("\(path)/\(name.dropFirst(prefix.count))", bytes)
            }
        default: return nil
        }
        return path
    }
}
