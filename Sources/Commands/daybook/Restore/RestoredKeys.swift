import Bytes
import CommandLine
import Diagnosis
import Linux
import Records
import Server
import StoreCommands

// Invariants:
// - no file of this host is overwritten, except the package's unedited settings
// - settings can name commands, so they take effect only if the old hosts' tokens are trusted too

/// Installs the keys and settings that a bucket has beside its backups.
struct RestoredKeys {
    static let flag: Flag = Flag.toggle(
        "without-keys", "leave out the keys and settings in a bucket, as when their secret is lost"
    ).withoutVariable
    private static let templates: String = "/usr/share/daybook/settings"
    private static let fileBytes: Int = 1 << 20

    private let saved: SavedKeys
    private let owner: FileOwner?
    /// Whether the restored server has the authority that clients trust.
    private(set) var hasAuthority: Bool = false
    private var lines: [String] = []
    /// What is left to do, for the checklist.
    private(set) var items: [String] = []

    /// What was installed, for the command's output.
    var text: String { lines.map { Printable.text($0) + "\n" }.joined() }

    /// nil unless `path` is a bucket that has keys. It writes nothing, and throws for a wrong secret.
    static func open(_ path: String, _ arguments: Arguments) throws -> SavedKeys? {
        guard Bucket.isURL(path), !arguments.isSet(flag.name) else { return nil }
        do {
            if let saved = try SavedKeys.open(at: path) { return saved }
            Warnings.print("daybook: warning: the bucket has no keys and settings of this backup")
            return nil
        } catch let error as KeysUnreadable {
            throw CommandFailure(
                .refused,
                "\(error). Nothing was changed. To restore without the keys, add --\(flag.name)")
        }
    }

    /// Puts them into the server's directory `root`. `targetKey` is nil if a flag gives that key.
    /// `keepsOwn`: the keys that are there belong to the same log, and may be newer.
    init(
        installing saved: SavedKeys, in root: String, targetKey: TargetKeyFile?, keepsOwn: Bool,
        trustsSettings: Bool, owner: FileOwner?
    ) throws {
        (self.saved, self.owner) = (saved, owner)
        var names: [String] = []
        if let key = saved.keys.files[KeyBundle.authorityKey] {
            let (folder, path) = (
                "\(root)/\(StoredFile.tlsFolder)", "\(root)/\(KeyBundle.authorityKey)"
            )
            // The certificates in the folder are those of the authority that goes.
            if try makeRoom(for: key, at: path, moving: folder, keepsOwn: keepsOwn) {
                for name in [KeyBundle.authorityKey, KeyBundle.authority] {
                    guard let bytes = saved.keys.files[name] else { continue }
                    try write(bytes, to: "\(root)/\(name)", isPublic: name == KeyBundle.authority)
                }
            }
            hasAuthority = true
            names.append("the certificate authority")
        }
        if let path = targetKey?.path, let key = saved.keys.files[KeyBundle.targetKey] {
            if try makeRoom(for: key, at: path, moving: path, keepsOwn: keepsOwn) {
                try write(key, to: path)
            }
            names.append("the key for stored secrets")
        }
        if !names.isEmpty {
            let list = names.joined(separator: " and ")
            lines.insert("keys: \(list), as saved at \(RFC3339.text(saved.savedAt))", at: 0)
        }
        try installSettings(in: root, isTrusted: trustsSettings)
    }

    /// Returns whether `bytes` are to be written to `path`, after it has moved another `old` away.
    private mutating func makeRoom(
        for bytes: [UInt8], at path: String, moving old: String, keepsOwn: Bool
    ) throws -> Bool {
        let present = SmallFile.exists(path) ? try SmallFile.read(path, limit: Self.fileBytes) : nil
        guard present != bytes else { return false }
        guard present == nil || !keepsOwn else {
            lines.append("\(path) differs from the bucket's, and stays, because it may be newer")
            return false
        }
        guard SmallFile.exists(old) else { return true }
        let aside = Self.unusedName("\(old).before-restore")
        try Links.rename(old, to: aside)
        lines.append("the previous \(old) is now \(aside)")
        return true
    }

    private mutating func installSettings(in root: String, isTrusted: Bool) throws {
        let files = saved.settings.files
        // A host with a genesis among its settings ran the separate services, whose settings `serve` refuses.
        let installs =
            isTrusted && SystemUser.isRoot && !Installation.local.isContainer
            && SmallFile.exists(HostFiles.directory) && Links.areSame(root, HostFiles.data)
            && files[KeyBundle.settingsPrefix + StoredFile.genesisName] == nil
        let folder = Self.unusedName("\(root)/saved-settings")
        let differing = ServiceSettings.variables(in: files[KeyBundle.variables] ?? [])
            .filter { Environment.value($0.key) != $0.value }.keys.sorted()
        var (installed, left) = ([String](), [String]())
        for (member, bytes) in files.sorted(by: { $0.key < $1.key }) {
            let isFile = member.hasPrefix(KeyBundle.settingsPrefix)
            guard isFile || member == KeyBundle.variables && !differing.isEmpty else { continue }
            let name = isFile ? String(member.dropFirst(KeyBundle.settingsPrefix.count)) : member
            if isFile, installs, try Self.install(bytes, as: name) {
                installed.append(name)
            } else {
                try write(bytes, to: "\(folder)/\(name)")
                left.append(isFile ? name : "\(name) (\(differing.joined(separator: ", ")))")
            }
        }
        let host = saved.settingsHost
        if !installed.isEmpty {
            let list = installed.joined(separator: ", ")
            lines.append("settings of \(host), in \(HostFiles.directory): \(list)")
        }
        if !left.isEmpty {
            items.append(
                "Settings of \(host), which are only saved in \(folder): "
                    + "\(left.joined(separator: ", ")). Take over what you need and trust.")
        }
        items += (files[KeyBundle.omissions] ?? []).split(separator: 0x0A).map {
            "A file that \(host) could not save: \(String(decoding: $0, as: UTF8.self))."
        }
        items.append(
            installed.isEmpty && left.isEmpty && files[KeyBundle.variables] == nil
                ? "Settings in flags and variables: the bucket has none. Set them again."
                : "Other files that the settings name, such as your own certificates.")
    }

    /// Writes a file of /etc/daybook. Returns false if the administrator has put another one there.
    private static func install(_ bytes: [UInt8], as name: String) throws -> Bool {
        let path = "\(HostFiles.directory)/\(name)"
        if SmallFile.exists(path) {
            let present = try SmallFile.read(path, limit: fileBytes)
            guard present != bytes else { return true }
            guard present == (try? SmallFile.read("\(templates)/\(name)", limit: fileBytes)) else {
                return false
            }
        }
        // The start of a service lets its user read the file.
        try SmallFile.createDirectory(SmallFile.parent(of: path))
        try SmallFile.writeDurably(path, bytes)
        return true
    }

    /// Writes a file, and gives it and any new folders to the service.
    private func write(_ bytes: [UInt8], to path: String, isPublic: Bool = false) throws {
        let missing = Array(
            sequence(first: SmallFile.parent(of: path)) { SmallFile.parent(of: $0) }
                .prefix { !SmallFile.exists($0) })
        try SmallFile.createDirectory(SmallFile.parent(of: path))
        try SmallFile.writeDurably(path, bytes, mode: isPublic ? 0o644 : 0o600)
        for made in [path] + missing { try owner?.take(file: made) }
    }

    private static func unusedName(_ path: String) -> String {
        var (name, number) = (path, 1)
        while SmallFile.exists(name) {
            number += 1
            name = "\(path)-\(number)"
        }
        return name
    }
}

extension RestoreSource {
    /// nil if the source has no keys. Call it before the new store takes its place, so that no
    /// server starts without them.
    func installKeys(
        in root: String, targetKey: TargetKeyFile, replacing replacement: StoreReplacement?,
        isRehearsal: Bool, owner: FileOwner?, _ arguments: Arguments
    ) throws -> RestoredKeys? {
        guard let keys else { return nil }
        let old = replacement?.oldLog.flatMap { try? StoreDirectory($0) }
        return try RestoredKeys(
            installing: keys, in: root,
            targetKey: arguments.value(RestoredTargets.flag.name) == nil ? targetKey : nil,
            keepsOwn: old?.hasOrigin(of: directory) == true && old?.isRehearsal == false,
            trustsSettings: keepsTokens && !isRehearsal, owner: owner)
    }
}
