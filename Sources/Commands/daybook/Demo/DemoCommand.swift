import Bytes
import CommandLine
import Crypto
import Diagnosis
import Linux
import Server

/// `daybook demo`: a cluster with sample runs, in a directory that is deleted at its end.
///
/// This process first records the past, as a single server whose clock is set back. It then becomes
/// the gateway of ordinary `daybook node` processes, which have the real time.
struct DemoCommand {
    static let commands: [Command] = [
        Command(
            words: ["demo"], summary: "try Daybook with some weeks of sample data; nothing is kept",
            details: """
                Starts a cluster, and prints a link that opens its console. One sample script fails,
                one has stopped running, one hangs and one has become slower. There are outdated
                revisions to compact, and a reader that is behind. Type a node's number to kill or
                restart it. Ctrl-C ends the demo and deletes its data, also any that you added.
                """,
            flags: [
                .value("port", "PORT", "port on 127.0.0.1, or 0 for a free one (default: 7400)"),
                .value("nodes", "N", "nodes to run; with 3, any one may fail (default: 1)")
                    .withoutVariable,
            ],
            examples: ["daybook demo --nodes 3", "daybook demo --port 8080"], run: run)
    ]

    private let cluster: DemoCluster
    private let ending: DemoEnding
    private let samples: SampleRuns = .init(origin: Int(Clock.wallMicroseconds() / 1_000_000))

    static func run(_ arguments: Arguments) throws -> ExitCode {
        // A published port does not lead to a container's loopback address.
        let host = Installation.local.isContainer ? "*" : "127.0.0.1"
        let listen = "\(host):\(try arguments.number("port", in: 0...65_535) ?? 7_400)"
        let count = Int(try arguments.number("nodes", in: 1...9) ?? 1)
        // A port that is in use should not be reported only after the samples are recorded.
        _ = try ListeningSocket(try SocketAddress(listen))
        let parent = Environment.value("TMPDIR").flatMap { $0.isEmpty ? nil : $0 } ?? "/tmp"
        let directory = "\(parent)/daybook-demo-\(Hex.encode(RandomBytes.make(count: 8)))"
        let ending = try DemoEnding()
        try SmallFile.createDirectory(directory)
        defer { remove(directory) }
        let demo = DemoCommand(
            cluster: try DemoCluster(in: directory, count: count), ending: ending)
        defer { demo.cluster.close() }
        StandardStream.output.write("Recording \(SampleRuns.days) days of sample runs…\n")
        ServerLog.mute(true)
        if let runCount = try demo.recordPast() { try demo.serve(at: listen, runCount: runCount) }
        try ending.check()
        return .done
    }

    /// Returns the number of runs; nil if the demo ends before all are recorded.
    private func recordPast() throws -> Int? {
        let runCount = Locked<Int?>(nil)
        Clock.setBack(toSecond: samples.firstSecond)
        defer { Clock.setBack(toSecond: nil) }
        try cluster.found()
        let gateway = try cluster.gateway(at: "127.0.0.1:0")
        try EmbeddedServer.run(try cluster.firstNode(), gateway) { server in
            let url = ServerCommands.url(of: gateway, port: try server.localPort())
            try ending.run(beside: server.stopper) { [self] in
                let feed = try SampleFeed(samples, url: url, token: cluster.token())
                let count = try feed.recordPast(isCancelled: { ending.isDue }) {
                    try cluster.backUp(from: url)
                }
                runCount.withLock { $0 = count }
            }
        }
        return ending.isDue ? nil : runCount.withLock { $0 }
    }

    private func serve(at listen: String, runCount: Int) throws {
        let gateway = try cluster.gateway(at: listen)
        let server = try GatewayServer(gateway)
        let url = ServerCommands.url(of: gateway, port: try server.localPort())
        try ending.run(beside: server.stopper) { [self] in
            let token = try cluster.token()
            try cluster.startAll()
            let feed = try SampleFeed(samples, url: url, token: token)
            try feed.complete(adding: Array(cluster.members.dropFirst()))
            greet(runCount: runCount, url: url, token: token)
            ServerLog.mute(false)
            _ = try Thread.start(name: "samples") { [samples] in
                try? SampleFeed(samples, url: url, token: token).follow()
            }
            cluster.followTerminal()
        }
        try server.run()
    }

    private func greet(runCount: Int, url: String, token: String) {
        let port = HostNetwork.port(of: url) ?? 0
        let folder = ShellWord.quoted(SmallFile.parent(of: BoundProcess.program))
        let commands =
            Installation.local.isContainer
            ? """
              docker exec -e DAYBOOK_TO=\(url) -e DAYBOOK_TOKEN=\(token) \(ThisHost.name) daybook scripts

            The demo accepts plain HTTP on all addresses of its container, and this token may do
            everything. Publish its port only on loopback: -p 127.0.0.1:\(port):\(port)
            """
            : """
              export PATH=\(folder):$PATH DAYBOOK_TO=\(url) DAYBOOK_TOKEN=\(token)
              \(ShellWord.quoted(Process.name)) scripts
            """
        StandardStream.output.write(
            """
            This demo has \(runCount) generated sample runs of the last \(SampleRuns.days) days.
            \(cluster.summary)

            Open \(url)/console/#/login?token=\(token)

            Or try the commands, in another terminal:
            \(commands)

            Ctrl-C ends the demo and deletes its data in \(cluster.directory).

            """)
    }

    private static func remove(_ directory: String) {
        do throws(SystemError) {
            try Links.removeTree(directory)
        } catch {
            StandardStream.error.write("warning: \(directory) was not deleted: \(error)\n")
        }
    }
}
