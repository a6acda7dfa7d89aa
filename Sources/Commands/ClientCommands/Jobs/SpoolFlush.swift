import Bytes
import CommandLine
import JSON
import Linux

/// `daybook run --flush`.
enum SpoolFlush {
    /// Counts of the runs that were sent and of those that remain.
    struct Summary: Equatable {
        var sent: Int = 0
        var waiting: Int = 0
        var running: Int = 0
        var otherConnections: Int = 0
        var refused: Int = 0
        var damaged: Int = 0
    }

    static func run(_ options: RunOptions, _ arguments: Arguments) throws -> ExitCode {
        let path: String = try options.spoolDirectory()
        let seconds: UInt64 = options.waitSeconds ?? RunOptions.standardFlushSeconds
        let connection = JobConnection(arguments, application: options.application)
        let client = try JobClient(connection, idleSeconds: min(max(seconds, 2), 30))
        if let ambiguity = try connection.gateways.get().ambiguity {
            RunCommand.warn("\(ambiguity); using DAYBOOK_AS")
        }
        if SystemUser.readError(of: path)?.isAbsent == true {
            print(Summary(), path: path + " (which does not exist)", arguments)
            return .done
        }
        let spool = try Spool(path) { RunCommand.warn($0) }
        let sender = SpoolSender(
            spool, client, scope: RunCommand.hasFlag("adopt", arguments) ? .adopting : .all)
        let failure: CommandFailure? = try send(sender, client, seconds: seconds)
        let summary: Summary = try survey(spool, sender, isComplete: failure == nil)
        print(summary, path: path, arguments)
        if let failure { throw failure }
        if summary.otherConnections > 0 {
            throw CommandFailure(
                .refused,
                "some runs were not sent: they were saved with another address, token or "
                    + "--application, or before a restore. Repeat this command with the flags that "
                    + "those runs had, or add --adopt to send them to this server with this token"
            )
        }
        if spool.setAsideCount > 0 { return .refused }
        return summary.waiting > 0 ? .notReady : .done
    }

    /// Returns why it gave up.
    private static func send(
        _ sender: SpoolSender, _ client: JobClient, seconds: UInt64
    ) throws -> CommandFailure? {
        var patience = Patience(seconds: seconds)
        while true {
            let before: Int = sender.sentCount
            do {
                try sender.sendWaiting()
                if sender.sentCount > 0 { try? sender.learnIdentity() }
                return nil
            } catch let failure as CommandFailure {
                let now: UInt64 = Clock.monotonicNanoseconds()
                if sender.sentCount > before { patience.progress() }
                guard failure.code == .notReady, let pause = patience.pause(now: now) else {
                    return failure
                }
                client.pause(nanoseconds: pause)
            }
        }
    }

    /// `isComplete`: whether the sender came through the spool. Otherwise it may not know whose runs
    /// it can send, and all count as waiting.
    private static func survey(
        _ spool: Spool, _ sender: SpoolSender, isComplete: Bool
    ) throws -> Summary {
        var summary = Summary(sent: sender.sentCount)
        for name in try spool.list()
        where name.hasSuffix(Spool.Suffix.run) || name.hasSuffix(Spool.Suffix.dropped) {
            guard let entry = try spool.open(name) else { continue }
            if entry.state != .ended {
                summary.running += 1
            } else if try !isComplete
                || sender.accepts(entry.record.destination, asksGateway: false)
            {
                summary.waiting += 1
            } else {
                summary.otherConnections += 1
            }
        }
        let names: [String] = try spool.list()
        summary.refused = names.count { $0.hasSuffix(Spool.Suffix.refused) }
        summary.damaged = names.count { $0.hasSuffix(Spool.Suffix.damaged) }
        return summary
    }

    private static func print(_ summary: Summary, path: String, _ arguments: Arguments) {
        let remaining: [(member: String, count: Int, words: String)] = [
            ("running", summary.running, "still running"),
            ("other_connections", summary.otherConnections, "for other connections"),
            ("refused", summary.refused, "set aside as refused"),
            ("damaged", summary.damaged, "set aside as damaged"),
        ]
        guard arguments.isSet("json") else {
            let parts: [String] =
                ["\(Counted.text(summary.sent, "run")) sent", "\(summary.waiting) waiting"]
                + remaining.filter { $0.count > 0 }.map { "\($0.count) \($0.words)" }
            return StandardStream.output.write(
                "\(Printable.text(path)): \(parts.joined(separator: ", "))\n")
        }
        var object: JSONObject = ["sent": summary.sent, "waiting": summary.waiting]
        for part in remaining { object.add(part.member, part.count) }
        StandardStream.output.write(object.jsonLine)
    }
}
