import CommandLine
import Crypto
import Linux
import Records
import Restoration
import Server

/// A restore's handling of the key of stored targets, which only a bucket has beside its backups.
struct RestoredTargets {
    static let flag: Flag = .value(
        "target-key", "FILE",
        "the old gateways' genesis.target-key, for stored targets, mail and sign-in")

    private let given: SecretKey?
    private let former: SecretKey?
    private let file: TargetKeyFile

    /// Reads the key first, so that a wrong path fails before anything is written. `file`: where the
    /// new cluster looks for it. `former`: where the store that it replaces has its key.
    init(_ arguments: Arguments, file: TargetKeyFile, former: String? = nil) throws {
        self.former = former.flatMap { try? TargetKeyFile(path: $0).read() }
        given = try TargetKeyCommand.givenKey(arguments)
        self.file = file
        if let given, file.exists, try file.read() != given {
            throw CommandFailure(.local, "\(file.path) holds another key: move it away first")
        }
    }

    /// Puts the given key in its place, or else the source's own, unless it decrypts none of the
    /// stored secrets.
    func install(for restored: Restored, from source: RestoreSource, owner: FileOwner? = nil) throws
    {
        let losses = restored.losses
        guard let key = given ?? (losses.needsTargetKey ? source.targetKey ?? former : nil),
            !file.exists
        else { return }
        guard
            !losses.needsTargetKey || losses.provider?.clientSecret(key: key) != nil
                || losses.mailServer?.password(key: key) != nil
                || losses.storedTargets.contains(where: { $0.text(key: key) != nil })
        else {
            guard given != nil else { return }
            let warning = "daybook: warning: --target-key is not the key of this backup's secrets\n"
            return StandardStream.error.write(warning)
        }
        do throws(SystemError) {
            try file.write(key)
            try owner?.take(file: file.path)
        } catch {
            StandardStream.error.write(
                "daybook: warning: the target key is not installed (\(error)): start the gateway "
                    + "with --target-key\n")
        }
    }

    /// The key that the new cluster will find.
    var installed: SecretKey? { try? file.read() }
}
