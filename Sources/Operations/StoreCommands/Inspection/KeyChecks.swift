import Bytes
import Crypto
import Linux
import Records
import Replica
import Restoration
import SegmentLog
import Transparency

/// Checks the genesis, the keys and the administrator's token beside a node's log.
package struct KeyChecks {
    private static let byteLimit: Int = 1 << 20
    private static let missing: String = "missing"

    private let directory: StoreDirectory
    private let cluster: Identifier?

    package init(_ directory: StoreDirectory) {
        self.directory = directory
        cluster =
            directory.identity?.clusterID
            ?? (try? Manifest.load(from: directory.disk, SHA256()))?.clusterID
    }

    /// Why `serve` cannot use its genesis; nil if it can, and for a node of a cluster.
    package var genesisFault: String? {
        guard let path = directory.serveRoot.map({ "\($0)/\(StoredFile.genesisName)" }) else {
            return nil
        }
        return genesisFault(at: path).map { "\(path) is \($0)." }
    }

    /// A genesis file of this cluster in one of the usual places.
    var nearbyGenesis: String? {
        nearby(StoredFile.genesisName).first { genesisFault(at: $0) == nil }
    }

    var problems: [StoreProblem] {
        let ofServe = directory.serveRoot.map {
            [keyCopy(in: $0), token(in: $0), targetKey(in: $0)]
        }
        return ([signingKey] + (ofServe ?? [])).compactMap(\.self)
    }

    /// Stored secrets that the target key does not decrypt. Only a note, because the server may get
    /// another key by a flag.
    func unreadableSecrets(in setup: StoredSetup) -> [StoreProblem] {
        guard let root = directory.serveRoot else { return [] }
        let path = TargetKeyPath.standard(genesis: "\(root)/\(StoredFile.genesisName)")
        guard SystemUser.readError(of: path)?.isDenied != true else { return [] }
        let key = (try? SmallFile.read(path, limit: Self.byteLimit)).flatMap { SecretKey(file: $0) }
        var commands = setup.targets.filter { $0.text(key: key) == nil }
            .map { "daybook target update \(ShellWord.quoted($0.name)) --new-key" }
        if let provider = setup.provider, provider.clientSecret(key: key) == nil {
            commands.append("daybook sso set --new-secret")
        }
        if setup.mailServer?.isUnreadable(with: key) == true {
            commands.append("daybook mail set --new-password")
        }
        guard !commands.isEmpty else { return [] }
        let fault = SmallFile.exists(path) ? "not the key of" : "missing, and is needed for"
        return [
            StoreProblem(
                .note, "\(path) is \(fault) \(Counted.text(commands.count, "stored secret")).",
                meaning:
                    "Unless the server gets the key by --target-key, these secrets do "
                    + "not work. Put your copy of the key back. Without one, enter each secret "
                    + "again while Daybook runs.",
                command: commands.joined(separator: " && "))
        ]
    }

    private var signingKey: StoreProblem? {
        let path = directory.file(FileName.logKey)
        guard let fault = signingKeyFault(at: path) else { return nil }
        let copy = nearby(StoredFile.keyCopyName).first { signingKeyFault(at: $0) == nil }
        let isMissing = fault == Self.missing
        // A node may get the key as a credential, and the oldest stores have none.
        let mayLack = isMissing && (copy == nil || directory.serveRoot == nil)
        let effect =
            isMissing
            ? "Unless Daybook gets the key as a credential, new events are stored but not signed."
            : "Daybook does not start with it."
        let source =
            copy != nil
            ? ""
            : " KEY stands for another node's \(FileName.logKey), or a saved "
                + "\(StoredFile.keyCopyName). If none is left, `daybook tlog create-key` makes one."
        return StoreProblem(
            mayLack ? .note : .failure, "\(path) is \(fault).",
            meaning: "\(effect) Copy the key, and restart Daybook.\(source)",
            command: DamageAdvice.copy(copy ?? "KEY", to: path))
    }

    private func keyCopy(in root: String) -> StoreProblem? {
        let (path, key) = ("\(root)/\(StoredFile.keyCopyName)", directory.file(FileName.logKey))
        guard let fault = signingKeyFault(at: path), fault != Self.missing,
            signingKeyFault(at: key) == nil
        else { return nil }
        return StoreProblem(
            .note, "\(path) is \(fault).", meaning: "It is the spare copy of the signing key.",
            command: DamageAdvice.copy(key, to: path))
    }

    private func token(in root: String) -> StoreProblem? {
        let path = "\(root)/\(StoredFile.tokenName)"
        let fault = Self.fault(at: path) { bytes in
            let text = Array(bytes.prefix { $0 > 0x20 })
            return TokenText(parsing: text.span) != nil
        }
        return fault.map {
            StoreProblem(
                .note, "\(path) is \($0).",
                meaning:
                    "Unless you keep the administrator's token elsewhere, make a new one while "
                    + "Daybook runs.",
                command: "daybook token reset --data \(ShellWord.quoted(root))")
        }
    }

    private func targetKey(in root: String) -> StoreProblem? {
        let path = TargetKeyPath.standard(genesis: "\(root)/\(StoredFile.genesisName)")
        guard let fault = Self.fault(at: path, { SecretKey(file: $0) != nil }),
            fault != Self.missing
        else { return nil }
        return StoreProblem(
            .failure, "\(path) is \(fault).",
            meaning:
                "Stored targets and sign-in do not work. Move it away, and put your copy of the key "
                + "back if you have one.",
            command: "mv \(ShellWord.quoted(path)) \(ShellWord.quoted(path + ".damaged"))")
    }

    private func nearby(_ name: String) -> [String] {
        let folders = [
            directory.serveRoot, SmallFile.parent(of: directory.disk.path), "/etc/daybook",
        ]
        return folders.compactMap { $0.map { "\($0)/\(name)" } }
            .filter { SystemUser.readError(of: $0) == nil }
    }

    private func genesisFault(at path: String) -> String? {
        guard let file = try? GenesisFile(reading: path) else {
            return Self.fault(at: path) { _ in false }
        }
        return cluster == nil || cluster == file.genesis.clusterID ? nil : "another cluster's"
    }

    private func signingKeyFault(at path: String) -> String? {
        guard Ed25519.isAvailable else { return nil }
        var name: String?
        let fault = Self.fault(at: path) {
            name = LogSigner(file: String(decoding: $0, as: UTF8.self))?.key.name
            return name != nil
        }
        guard let name, let cluster else { return fault }
        return name == cluster.logName ? nil : "another log's key"
    }

    /// "missing" or "damaged"; nil if the file is valid, or this user may not read it.
    private static func fault(at path: String, _ isValid: ([UInt8]) -> Bool) -> String? {
        do throws(SystemError) {
            return isValid(try SmallFile.read(path, limit: byteLimit)) ? nil : "damaged"
        } catch { return error.isAbsent ? missing : error.isDenied ? nil : "damaged" }
    }
}
