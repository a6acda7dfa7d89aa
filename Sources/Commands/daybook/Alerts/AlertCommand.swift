import Bytes
import ClientCommands
import CommandLine
import Delivery
import EventFiles
import Gateway
import JSON
import Linux
import Records

/// `daybook alert check | set | show`.
enum AlertCommand {
    static let commands: [Command] = [
        Command(
            words: ["alert", "check"], operands: "FILE", operandCount: 1,
            summary: "validate a file of alert rules, without contacting the cluster",
            details: """
                A rule is a line such as
                  alert = notes contains "error" -> devs@example.com
                Errors give the line and column.
                """,
            flags: [
                .value(
                    "events", "FILE",
                    "show which rules match each event in FILE (any file that `append` reads)"),
                .json,
            ] + ImportFlags.all,
            examples: [
                "daybook alert check rules.conf",
                "daybook alert check rules.conf --events sample.ndjson",
            ], run: check),
        Command(
            words: ["alert", "set"], operands: "FILE", operandCount: 1,
            summary: "replace the cluster's alert rules with those in a file",
            details: """
                The rules are stored in the log, so all gateways use the same ones. An empty file
                turns mail off. Requires an administrator token.
                """,
            flags: Flag.connection + [.json],
            examples: [
                "daybook alert set rules.conf --token-file admin-token",
                "daybook alert set /dev/null",
            ], isDestructive: { _ in true }, run: set),
        Command(
            words: ["alert", "show"], aliases: ["list"],
            summary: "show the alert rules; for alerts about scripts, see `monitor list`",
            flags: Flag.connection + [.json],
            examples: ["daybook alert show > rules.conf", "daybook alert show --json"],
            run: show),
    ]

    static func check(_ arguments: Arguments) throws -> ExitCode {
        let path = arguments.positional[0]
        let rules = try read(path)
        if let address = MailAddress.invalid(in: rules).first {
            throw CommandFailure(
                .local, "\(path): \(Printable.text(address)): \(MailAddress.requirement)")
        }
        if let events = arguments.value("events") {
            var reader = try LocalImport(events, arguments)
            do {
                let code = try tryOut(rules, &reader, isJSON: arguments.isSet("json"))
                if let objection = reader.objection { throw objection }
                return code
            } catch let error as UnreadableFile {
                throw CommandFailure.unreadable(error, reader.name)
            }
        }
        if arguments.isSet("json") {
            StandardStream.output.write(json(rules).jsonLine)
            return .done
        }
        var text = rules.sender.isEmpty ? "" : "from \(rules.sender)\n"
        text += "welcome \(rules.welcomes ? "on" : "off")\n"
        for alert in rules.alerts { text += "alert \(alert.text)\n" }
        let count = rules.alerts.count
        text += "\(path): \(count) \(count == 1 ? "alert" : "alerts"), nothing wrong\n"
        StandardStream.output.write(Printable.lines(text))
        return .done
    }

    static func set(_ arguments: Arguments) throws -> ExitCode {
        let path = arguments.positional[0]
        let rules = try read(path)
        let source = rules.source.isEmpty ? "# no rules\n" : rules.source
        let answer = try DirectoryCall.call("alerts", "update", ["rules": source], arguments)
        if arguments.isSet("json") {
            StandardStream.output.write(answer.raw(try DirectoryCall.data(answer)) + "\n")
        } else {
            StandardStream.output.write(
                "the cluster goes by \(Printable.text(path)): "
                    + "\(Counted.text(rules.alerts.count, "alert")), "
                    + "welcome \(rules.welcomes ? "on" : "off")\n")
        }
        return .done
    }

    static func show(_ arguments: Arguments) throws -> ExitCode {
        let answer = try DirectoryCall.call(
            "alerts", "read", ["application_view": "none"], arguments)
        let data = try DirectoryCall.data(answer)
        if arguments.isSet("json") {
            StandardStream.output.write(answer.raw(data) + "\n")
            return .done
        }
        let rules: String = answer.text("rules", data)
        let needsLineEnd: Bool =
            StandardStream.output.isTerminal && !rules.isEmpty && rules.utf8.last != 0x0A
        StandardStream.output.write(needsLineEnd ? rules + "\n" : rules)
        if rules.isEmpty, StandardStream.output.isTerminal {
            StandardStream.error.write(
                "There are no alert rules. For alerts about scripts, see `daybook monitor list`.\n")
        }
        return .done
    }

    private static func read(_ path: String) throws -> MailRules {
        // UTF-16 takes twice as much.
        let text = try TextFile.read(path, limit: 2 * MailRules.sourceBytes + 2)
        do throws(MailRulesDefect) {
            return try MailRules(asSaved: text)
        } catch {
            throw CommandFailure(
                .local, "\(path):\(error.line):\(error.column): \(error.reason)")
        }
    }

    /// Says which rules match each of the events in a file of any size.
    private static func tryOut(
        _ rules: MailRules, _ reader: inout LocalImport, isJSON: Bool
    ) throws -> ExitCode {
        var trial = AlertTrial(rules, dateOrder: try reader.dateOrder())
        var output: [UInt8] = []
        // Also for the events before a point where the file becomes unreadable.
        defer { StandardStream.output.write(output) }
        var isWhole = true
        while let event = try reader.next() {
            let number: UInt64 = event.line
            var matched: [AlertRule] = []
            var reason: String?
            do throws(Refusal) {
                switch event.content {
                case .event(let json): matched = try trial.matches(json)
                case .fault(let text): reason = text
                }
            } catch {
                let faults = error.faults.map { "\($0.parameter): \($0.kind.rawValue)" }
                reason = faults.isEmpty ? error.message : faults.joined(separator: ", ")
            }
            if reason != nil { isWhole = false }
            if isJSON {
                append(number, matched, reason, to: &output)
            } else {
                let text =
                    reason.map { "no event: \($0)" }
                    ?? (matched.isEmpty
                        ? "no alert" : matched.map(\.text).joined(separator: "; "))
                output += "line \(number): \(Printable.text(text))\n".utf8
            }
            if output.count >= 64 * 1_024 || !reader.isFile {
                StandardStream.output.write(output)
                output.removeAll(keepingCapacity: true)
            }
        }
        return isWhole ? .done : .refused
    }

    private static func append(
        _ line: UInt64, _ rules: [AlertRule], _ reason: String?, to output: inout [UInt8]
    ) {
        var object = JSONObjectWriter(to: &output)
        object.member("line", line, to: &output)
        if let reason { object.member("error", reason, to: &output) }
        object.member("alerts", rules.map(\.text), to: &output)
        object.close(to: &output)
        output.append(0x0A)
    }

    private static func json(_ rules: MailRules) -> JSONObject {
        ["from": rules.sender, "welcome": rules.welcomes, "alerts": rules.alerts.map(\.text)]
    }
}
