import Bytes
import ClientCommands
import Crypto
import Linux

/// `daybook demo`: a server with sample runs, in a directory that is deleted at its end.
enum DemoCommand {
    static let commands: [Command] = [
        Command(
            words: ["demo"], summary: "try Daybook with some weeks of sample data; nothing is kept",
            details: """
                Starts a server, and prints a link that opens its console. One sample script fails,
                one has stopped running, one hangs and one has become slower. Ctrl-C ends the demo
                and deletes its data, also any that you added.
                """,
            flags: [
                .value("port", "PORT", "port on 127.0.0.1, or 0 for a free one (default: 7400)")
            ],
            examples: ["daybook demo", "daybook demo --port 8080"], run: run)
    ]

    static func run(_ arguments: Arguments) throws -> ExitCode {
        let port: UInt64 = try arguments.number("port", in: 0...65_535) ?? 7_400
        let parent: String = Environment.value("TMPDIR").flatMap { $0.isEmpty ? nil : $0 } ?? "/tmp"
        let directory: String = "\(parent)/daybook-demo-\(Hex.encode(RandomBytes.make(count: 8)))"
        let words: [String] = [
            "--data", directory, "--listen", "127.0.0.1:\(port)", "--console-application",
            SampleFeed.application,
        ]
        let settings = try Arguments(
            words, flags: CommandTable.find(["serve"])?.flags ?? [], environment: { _ in nil })
        let failure: Locked<String?> = Locked(nil)
        try SmallFile.createDirectory(directory)
        defer { remove(directory) }
        try ServeCommand.run(settings, isDemo: true) { url, tokenPath, stop in
            let file: [UInt8] = try SmallFile.read(tokenPath, limit: 1_024)
            let token = String(decoding: file.prefix { $0 != 0x0A }, as: UTF8.self)
            let thread = try Thread.start(name: "samples") {
                do {
                    var feed = try SampleFeed(url: url, token: token)
                    greet(runs: try feed.load(), url: url, token: token)
                    feed.follow()
                } catch {
                    failure.withLock { $0 = "\(error)" }
                    stop()
                }
            }
            _ = consume thread
        }
        if let reason = failure.withLock({ $0 }) {
            throw CommandFailure(.notReady, "the samples could not be loaded: \(reason)")
        }
        return .done
    }

    private static func greet(runs: Int, url: String, token: String) {
        StandardStream.output.write(
            """
            This demo has \(runs) generated sample runs of the last \(SampleRuns.days) days.

            Open \(url)/console/#/login?token=\(token)

            Or try the commands, in another terminal:
              export DAYBOOK_TO=\(url) DAYBOOK_TOKEN=\(token)
              \(ShellWord.quoted(Process.name)) scripts

            Ctrl-C ends the demo and deletes its data.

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
