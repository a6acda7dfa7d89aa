package import CommandLine
import Diagnosis
import HTTPWire
import JSON
import Linux
import Records

// 1. The first thread asks the cluster for the lease of the destination every few seconds. The same
//    request renews it, and reports how far the copy reaches. This thread never touches the destination.
// 2. While it has the lease, `CopyRounds` writes. The lease only saves work: two writers do no harm.
// 3. After six intervals of failures, or a failed backup, it gives the lease up for a moment, so that
//    another host can try.
// 4. A signal ends it after one more round. A refusal that time cannot cure ends it at once.

/// `daybook backup DEST --follow`: keeps a destination within seconds of the log, until it is stopped.
package struct FollowCommand {
    /// What stays the same while the command runs.
    struct Settings: Sendable {
        let path: String
        let cluster: Identifier
        let view: ClusterView
        let intervalNanoseconds: UInt64

        /// The destination in messages. A URL that is refused may hold a password.
        var name: String { Bucket.isURL(path) ? BackupRecorder.destination(path) : path }

        /// The pause between two looks at the clock and at the other thread.
        var tickMilliseconds: Int32 { Int32(min(100, intervalNanoseconds / 4_000_000)) }

        func openStore() throws -> any PieceStore {
            guard Bucket.isURL(path) else { return DirectoryPieces(path: path, cluster: view) }
            return BucketPieces(bucket: try Bucket(path))
        }

        /// Starts this very command without `--follow`. Secrets stay in the environment.
        func startBackup() throws -> BoundProcess {
            var words = Process.arguments
            words.insert("--follow=false", at: words.firstIndex(of: "--") ?? words.count)
            let variables = Environment.variables(prefix: "DAYBOOK_").map { ($0.name, $0.value) }
            return try BoundProcess(
                words, output: nil, variables: Dictionary(variables) { first, _ in first })
        }
    }

    static let flags: [Flag] = [
        Flag.toggle(
            "follow", "keep running: copy new events within seconds, and back up each night"
        )
        .withoutVariable,
        intervalFlag,
    ]
    package static let intervalFlag: Flag = .value(
        "follow-interval-ms", "N", "with --follow: how often new events are copied",
        standard: "10000")
    /// How long a stop waits for the last piece.
    package static let stopSeconds: UInt64 = 4
    /// The longest time between two reports. A lease lasts 15 seconds.
    private static let reportNanoseconds: UInt64 = 3_000_000_000
    private static let failedIntervals: UInt64 = 6

    private let arguments: Arguments
    private let settings: Settings
    private let state: Locked<CopyState>
    private let recorder: BackupRecorder
    private let writerID: Identifier = .random()
    private var client: HTTPClient

    static func run(_ path: String, _ arguments: Arguments) throws -> ExitCode {
        DirectorySync.allowUnsupported()
        var command = try FollowCommand(path, arguments)
        let signals = try SignalWatch()
        let rounds = try BackgroundTask(name: "copy") {
            [settings = command.settings, state = command.state] in
            CopyRounds(settings, state).run()
            return true
        }
        if Bucket.isURL(path) {
            try KeySaver.watch(
                path, cluster: command.settings.cluster,
                intervalNanoseconds: command.settings.intervalNanoseconds)
        }
        try command.holdLease(until: signals)
        return try command.stop(rounds)
    }

    private init(_ path: String, _ arguments: Arguments) throws {
        let interval = try arguments.number(Self.intervalFlag.name, in: 20...3_600_000) ?? 10_000
        // A service starts all the same, so that its failures reach the cluster's status.
        if !BackupRecorder.isService { try Self.validate(path, arguments) }
        client = try HTTPClient(arguments)
        let wait = try arguments.waitSeconds() ?? Patience.standardSeconds
        let view = try BackupSource(client: client, patienceSeconds: wait).status()
        guard !view.isRehearsal else { throw BackupCommand.rehearsalFailure(path) }
        guard let cluster = Identifier(view.clusterID) else {
            throw CommandFailure(.refused, "the gateway does not name its cluster to this token")
        }
        self.arguments = arguments
        settings = Settings(
            path: path, cluster: cluster, view: view, intervalNanoseconds: interval * 1_000_000)
        state = Locked(CopyState(template: client.template))
        recorder = BackupRecorder(arguments, directory: path)
    }

    private static func validate(_ path: String, _ arguments: Arguments) throws {
        if let problem = arguments.problems.first { throw UsageError(problem) }
        _ = try arguments.value("keep").map(Keeping.init)
        _ = try arguments.seconds("deadline", allowsNumber: true)
        guard arguments.positional.count == 1 else {
            throw UsageError("backup takes one destination")
        }
        try BackupLocation.refuseUnusable(path, dataDirectory: nil)
        guard arguments.value("pipe") == nil else {
            throw UsageError("--pipe takes a finished backup, and cannot be used with --follow")
        }
        guard BackupMarker(in: path) == nil else {
            throw CommandFailure(
                .local, "\(path) holds a single backup: use a separate directory with --follow")
        }
    }

    private mutating func holdLease(until signals: borrowing SignalWatch) throws {
        let period = min(settings.intervalNanoseconds, Self.reportNanoseconds)
        var reportedUntil: UInt64?
        var (due, goodAt) = (UInt64(0), Clock.monotonicNanoseconds())
        while try signals.next()?.isIgnored != false {
            let (present, now) = (state.withLock { $0 }, Clock.monotonicNanoseconds())
            let isWriter = present.role == .writer
            if !isWriter || present.failure == nil || present.isBackingUp { goodAt = now }
            if now >= due || isWriter && present.copiedUntil != reportedUntil {
                let patience = Self.failedIntervals * settings.intervalNanoseconds
                let releases = isWriter && present.shouldYield || now - goodAt >= patience
                if present.shouldYield { state.withLock { $0.shouldYield = false } }
                try renew(present, releases: releases)
                (reportedUntil, due) = (present.copiedUntil, now + (releases ? 2 : 1) * period)
            }
            Thread.sleep(milliseconds: settings.tickMilliseconds)
        }
    }

    /// Keeps the role while the cluster cannot be reached.
    private mutating func renew(_ present: CopyState, releases: Bool) throws {
        let role: CopyState.Role
        do {
            role = try report(present, releases: releases) && !releases ? .writer : .standby
        } catch {
            if error.slug == "older-release" { return take(.backupsOnly, after: present) }
            guard error.code == .notReady else { throw error }
            // The server on this host may be back with another address or certificate.
            guard let new = try? HTTPClient(arguments) else { return }
            (new.log, client) = (client.log, new)
            return state.withLock { [template = new.template] in $0.template = template }
        }
        take(role, after: present)
    }

    private func take(_ role: CopyState.Role, after present: CopyState) {
        state.withLock { [template = client.template] in
            ($0.role, $0.template) = (role, template)
            if role != .writer { $0.copiedUntil = nil }
        }
        if role == .writer, present.role != .writer, present.failure == nil {
            Warnings.print("daybook: this process now writes the copy in \(settings.name)")
        }
        if role == .backupsOnly, present.role != .backupsOnly {
            Warnings.print(
                "daybook: warning: until `daybook upgrade finish`, \(settings.name) gets only "
                    + "nightly backups")
        }
    }

    /// Claims or renews the lease, and returns whether it was granted.
    private func report(_ present: CopyState, releases: Bool) throws(CommandFailure) -> Bool {
        let body: JSONObject = [
            "destination": recorder.destination, "writer": "\(writerID)",
            "host": BackupRecorder.host,
            "until": present.copiedUntil, "reason": present.failure.map(BackupRecorder.line),
            "release": releases ? true : nil,
        ]
        let request = HTTPRequest(
            method: "POST", target: "/v1/cluster/copies", contentType: "application/json",
            body: body.jsonBytes)
        let response = try JSONAnswer(
            try client.answer(to: request, idleNanoseconds: 2 * Self.reportNanoseconds))
        return response.isTrue("granted", response.document.root)
    }

    private func stop(_ rounds: BackgroundTask<Bool>) throws -> ExitCode {
        state.withLock { $0.isStopping = true }
        let hasEnded = rounds.result(withinMilliseconds: Int32(Self.stopSeconds) * 1_000) != nil
        let last = state.withLock { $0 }
        guard last.role == .writer else { return .done }
        _ = try? report(last, releases: true)
        guard let reason = hasEnded ? last.failure : "the last piece was not written in time" else {
            return .done
        }
        throw CommandFailure(
            .notReady, "the copy in \(settings.name) may lack the last events: \(reason)")
    }
}
