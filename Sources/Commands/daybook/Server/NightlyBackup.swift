import CommandLine
import Diagnosis
import Linux
import Records
import Server
import StoreCommands

/// `serve --backup-directory`: starts `daybook backup` every night, as the package's timer does. For a
/// bucket it runs `daybook backup --follow`, which has the nights' backups made by one host.
struct NightlyBackup: Sendable {
    static let flag: Flag = .value(
        "backup-directory", "DIR",
        "back up into DIR or s3://BUCKET/PREFIX every night, and keep 14 backups or as many as "
            + "DAYBOOK_KEEP says. A bucket also gets new events every 10 seconds")
    /// The variables that `serve` passes on to the backup, with their defaults.
    static let defaults: [String: String] = ["DAYBOOK_KEEP": "14", "DAYBOOK_DEADLINE": "6h"]

    /// Up to 15 minutes, so that the hosts do not begin at once.
    private let delaySeconds: Int = .random(in: 0..<900)
    private let follower: BucketFollower = .init()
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
            Installation.containerVariable: Environment.value(Installation.containerVariable),
            FollowCommand.intervalFlag.variable: Environment.value(
                FollowCommand.intervalFlag.variable),
        ].compactMapValues(\.self)
        for (name, value) in Self.defaults { variables[name] = Environment.value(name) ?? value }
        self.variables = try variables.merging(KeyUpload.variables(arguments)) { own, _ in own }
    }

    /// The first backup of a cluster, and one that was missed, begin as soon as the cluster serves.
    func start(cluster: Identifier, inspect: @escaping @Sendable () -> ClusterView?)
        throws(SystemError)
    {
        _ = try Thread.start(name: "backup") {
            guard !Bucket.isURL(directory) else { return follow(inspect) }
            let last = Self.newest(in: directory)
            var lastNight = (last?.clusterID == cluster ? last?.createdSeconds : nil).map {
                BackupNight.number(at: $0, delaySeconds: delaySeconds)
            }
            while true {
                Thread.sleep(milliseconds: 1_000)
                let tonight = BackupNight.tonight(delaySeconds: delaySeconds)
                guard tonight != lastNight, isReady(inspect()) else { continue }
                lastNight = tonight
                run()
            }
        }
    }

    /// Lets a bucket get the last events. Call it while the server still runs.
    func stop() { follower.stop() }

    private func isReady(_ view: ClusterView?) -> Bool {
        guard let view, view.serves, !view.isFounding else { return false }
        return !awaitsToken || SmallFile.exists(HostToken(root: root).path)
    }

    private func follow(_ inspect: () -> ClusterView?) {
        follower.run {
            var view: ClusterView?
            while !isReady(view) {
                Thread.sleep(milliseconds: 250)
                view = inspect()
            }
            return view?.isRehearsal == true ? nil : spawn(["--follow"])
        }
    }

    static func newest(in directory: String) -> BackupMarker? {
        try? BackupMarker.newest(at: directory)
    }

    /// The command prints its own result, and records it in the log.
    private func run() {
        // The metrics reveal a disk that is not mounted. In a container, `SetupCheck` does.
        let metrics = Installation.local.isContainer ? [] : ["--metrics", "\(root)/backup.prom"]
        var backup = spawn(metrics)
        _ = backup?.succeeds()
    }

    /// The process inherits the bucket's credentials with the environment, which no process list shows.
    private func spawn(_ flags: [String]) -> BoundProcess? {
        let words =
            ["backup", "--token-file", HostToken(root: root).path] + flags + ["--", directory]
        do throws(SystemError) {
            return try BoundProcess(words, output: nil, variables: variables)
        } catch {
            ServerLog(source: "backup").write(.error, "cannot start", [("why", "\(error)")])
            return nil
        }
    }
}
