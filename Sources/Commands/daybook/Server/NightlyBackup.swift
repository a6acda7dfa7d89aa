import CommandLine
import Diagnosis
import Linux
import Records
import Server
import StoreCommands

/// `serve --backup-directory`: starts `daybook backup` every night, as the package's timer does.
struct NightlyBackup: Sendable {
    static let flag: Flag = .value(
        "backup-directory", "DIR",
        "back up into DIR every night, and keep 14 backups or as many as DAYBOOK_KEEP says")
    /// The variables that `serve` passes on to the backup, with their defaults.
    static let defaults: [String: String] = ["DAYBOOK_KEEP": "14", "DAYBOOK_DEADLINE": "6h"]

    /// 04:30 in local time, and up to 15 minutes later so that the hosts do not begin at once.
    private let startSecond: Int = 16_200 + Int.random(in: 0..<900)
    private let directory: String
    private let root: String
    private let variables: [String: String]
    /// A listed host makes its token once it has joined.
    private let awaitsToken: Bool

    /// nil without the flag.
    init?(_ arguments: Arguments, addressFile: String?) throws {
        guard let directory = arguments.value(Self.flag.name) else { return nil }
        (self.directory, root) = (directory, try ServerCommands.required(arguments, "data"))
        awaitsToken = arguments.value("cluster-hosts") != nil
        var variables: [String: String] = [
            "DAYBOOK_HOST_NAME": arguments.value("host-name"),
            "DAYBOOK_CLUSTER_HOSTS": arguments.value("cluster-hosts"),
            BackupCommand.nightlyVariable: "true", LocalServer.variable: addressFile,
        ].compactMapValues(\.self)
        for (name, value) in Self.defaults { variables[name] = Environment.value(name) ?? value }
        self.variables = try variables.merging(KeyUpload.variables(arguments)) { own, _ in own }
    }

    /// The first backup of a cluster, and one that was missed, begin as soon as the cluster serves.
    func start(cluster: Identifier, inspect: @escaping @Sendable () -> ClusterView?)
        throws(SystemError)
    {
        _ = try Thread.start(name: "backup") {
            let last = Self.newest(in: directory)
            var lastNight = last?.clusterID == cluster ? last?.createdSeconds.map(night) : nil
            while true {
                Thread.sleep(milliseconds: 1_000)
                let tonight = night(Int(Clock.wallMicroseconds() / 1_000_000))
                guard tonight != lastNight, let view = inspect(), view.serves, !view.isFounding,
                    !awaitsToken || SmallFile.exists(HostToken(root: root).path)
                else { continue }
                lastNight = tonight
                run()
            }
        }
    }

    /// A number that rises by one when a backup is due.
    private func night(_ second: Int) -> Int {
        (second + Clock.secondsAheadOfUTC(at: Int64(second) * 1_000_000) - startSecond) / 86_400
    }

    static func newest(in directory: String) -> BackupMarker? {
        try? BackupMarker.newest(at: directory)
    }

    /// The command prints its own result, and records it in the log.
    private func run() {
        // The metrics reveal a disk that is not mounted. In a container, `SetupCheck` does.
        let metrics = Installation.local.isContainer ? [] : ["--metrics", "\(root)/backup.prom"]
        let words =
            ["backup", "--token-file", HostToken(root: root).path] + metrics + ["--", directory]
        do throws(SystemError) {
            var backup = try BoundProcess(words, output: nil, variables: variables)
            _ = backup.succeeds()
        } catch {
            ServerLog(source: "backup").write(.error, "cannot start", [("why", "\(error)")])
        }
    }
}
