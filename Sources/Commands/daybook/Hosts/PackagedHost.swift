import CommandLine
import Diagnosis
import Linux
import Records
import SegmentLog
import StoreCommands

// Invariants:
// - the service's files are read and written as its user, so its links lead root nowhere
// - one `daybook host` command runs at a time

/// This host's packaged service `daybook-serve`, as root manages it.
final class PackagedHost {
    static let unit: String = Installation.serve.nodeUnit
    static let tokenPath: String = ServerToken.path
    static let journalHint: String = "`journalctl -u \(unit) -n 20` shows why"

    private let user: SystemUser
    private let lock: FileLock

    init() throws {
        guard SmallFile.exists("/run/systemd/system"), let user = SystemUser(HostFiles.user),
            SmallFile.exists(HostFiles.directory)
        else {
            throw CommandFailure(
                .local,
                "this command needs Daybook's package and systemd. Without them, make a cluster "
                    + "with `daybook serve --cluster-hosts` (see the guide containers.md) or `daybook setup`"
            )
        }
        guard SystemUser.isRoot else { throw CommandFailure(.local, "run this command as root") }
        let genesis = "\(HostFiles.directory)/\(StoredFile.genesisName)"
        guard !SmallFile.exists(genesis) else {
            throw CommandFailure(
                .refused,
                "this host has \(genesis), so it is set up for the separate services daybook-node "
                    + "and daybook-gateway. Such a cluster grows with `daybook setup --add-host`")
        }
        self.user = user
        lock = try Self.takeLock()
    }

    private static func takeLock() throws -> FileLock {
        do throws(SystemError) { return try FileLock("/run/daybook-host.lock") } catch {
            guard error.isInUse else { throw error }
            throw CommandFailure(.local, "another `daybook host` command is running on this host")
        }
    }

    func asService<Value>(_ body: () throws -> Value) throws -> Value {
        try user.impersonate { Result(catching: body) }.get()
    }

    /// Whether `systemctl` succeeds with these words.
    @discardableResult
    func systemctl(_ words: String) throws -> Bool {
        try Process.run(script: "systemctl --quiet $1 < /dev/null >&2", argument: words) == 0
    }

    /// nil if the host has no node.
    func identity() throws -> DiskIdentity? {
        try asService {
            guard case .found(let store) = try StoreLayout(HostFiles.data) else { return nil }
            return store.identity
        }
    }

    /// nil if the file is missing or holds no token.
    func token() throws -> TokenText? {
        try asService { try ServerToken.read(Self.tokenPath) }
    }

    /// Prints to standard error, which leaves standard output to the result.
    func say(_ text: String) { StandardStream.error.write(Printable.lines(text + "\n")) }
}
