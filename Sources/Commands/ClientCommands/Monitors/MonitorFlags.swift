import CommandLine
import JSON
import Queries

/// The flags that define a monitor, and the body that they make.
enum MonitorFlags {
    private struct Setting: Sendable {
        enum Kind: Sendable { case text, query, duration, count, toggle, texts }

        let flag: Flag
        let member: String
        let kind: Kind

        init(_ member: String, _ kind: Kind, _ flag: Flag) {
            self.flag = flag
            self.member = member
            self.kind = kind
        }
    }

    private static let settings: [Setting] = [
        Setting(
            "query", .query,
            .value("query", "QUERY", "the runs to watch, such as 'script:Nightly' (default: all)")),
        Setting(
            "application", .text, .value("application", "SLUG", "only this application's runs")),
        Setting(
            "per", .text,
            .value(
                "per", "all|script|host",
                "alert once for all runs, or separately for each script or host (default: script)")),
        Setting(
            "cron", .text,
            .value("cron", "EXPRESSION", "when runs are due, such as '30 2 * * 1-5'")),
        Setting(
            "time_zone", .text,
            .value("time-zone", "ZONE", "zone of --cron (default: this machine's)")),
        Setting(
            "interval_seconds", .duration,
            .value("every", "DURATION", "a run is due this long after the previous one")),
        Setting(
            "observed_schedule", .toggle,
            .toggle("observed-schedule", "runs are due as each script's history suggests")),
        Setting(
            "grace_seconds", .duration, .value("grace", "DURATION", "how late a run may start")),
        Setting(
            "misses", .count,
            .value("misses", "N", "missed runs in a row before an alert (default: 1)")),
        Setting(
            "failures", .count,
            .value(
                "failures", "N", "failures in a row before an alert; 0 for never (default: 1)"
            )),
        Setting(
            "failed_query", .query,
            .value("failed-query", "QUERY", "which runs have failed, instead of outcome:failed")),
        Setting(
            "max_duration_seconds", .duration,
            .value("max-duration", "DURATION", "how long a run may take")),
        Setting(
            "hung", .toggle, .toggle("hung", "report runs that are open far longer than usual")),
        Setting("slower", .toggle, .toggle("slower", "report scripts that have become slower")),
        Setting(
            "targets", .texts,
            .repeated(
                "notify", "TARGET",
                "a mail address, or KIND:NAME such as ntfy:phone; repeatable"
            )),
        Setting(
            "from", .text,
            .value("from", "ADDRESS", "the address that mail is sent from")),
        Setting(
            "reminder_seconds", .duration,
            .value("remind", "DURATION", "repeat the message this often while an incident is open")),
        Setting(
            "include_notes", .toggle, .toggle("include-notes", "put the run's notes into messages")),
    ]

    static let all: [Flag] =
        [.toggle("all-scripts", "watch every script for failed, missed and hanging runs")]
        + settings.map(\.flag)

    static let clear: Flag = .repeated(
        "clear", "FLAG", "remove the setting of this flag, such as cron or notify; repeatable")

    /// Refuses the bare name of a stored target, and says how to write it.
    static func requireKinds(_ arguments: Arguments) throws {
        let names: [String] = arguments.all("notify").filter { !$0.contains { "@:".contains($0) } }
        guard !names.isEmpty, let client = try? HTTPClient(arguments),
            let list = try? JSONAnswer(try client.answer(to: HTTPRequest(target: "/v1/targets")))
        else { return }
        for target in list.elements("details", list.document.root) {
            let name: String = list.text("name", target)
            guard names.contains(name), let kind = list.optionalText("kind", target) else {
                continue
            }
            throw CommandFailure(
                .refused, "--notify needs the target's kind too: write --notify \(kind):\(name)")
        }
    }

    /// A JSON object with the settings that are given.
    static func body(name: String?, _ arguments: Arguments) throws(UsageError) -> JSONObject {
        let cleared: [String] = try clearedFlags(arguments)
        var body: JSONObject = ["name": name]
        for setting in settings {
            let flag: String = setting.flag.name
            if cleared.contains(flag) {
                body.add(setting.member, RawJSON.null)
            } else if let value = arguments.value(flag) ?? preset(for: flag, arguments) {
                body.add(setting.member, try json(value, of: setting, arguments))
            }
        }
        return body
    }

    private static func clearedFlags(_ arguments: Arguments) throws(UsageError) -> [String] {
        let names: [String] = settings.map(\.flag.name)
        for flag in arguments.all("clear") {
            guard names.contains(flag) else {
                throw UsageError(
                    "--clear takes one of \(names.joined(separator: ", ")), not \"\(flag)\"")
            }
            guard arguments.origins[flag] != .flag else {
                throw UsageError("--clear \(flag) contradicts --\(flag)")
            }
        }
        return arguments.all("clear")
    }

    /// The value that `--all-scripts` implies for `flag`. Explicit flags take precedence.
    private static func preset(for flag: String, _ arguments: Arguments) -> String? {
        guard arguments.isSet("all-scripts") else { return nil }
        switch flag {
        case "per": return "script"
        case "hung": return "true"
        case "failures": return "1"
        case "observed-schedule":
            return arguments.value("cron") == nil && arguments.value("every") == nil ? "true" : nil
        default: return nil
        }
    }

    private static func json(_ value: String, of setting: Setting, _ arguments: Arguments)
        throws(UsageError) -> any JSONValue
    {
        let flag: String = setting.flag.name
        // A blank value suggests an unset shell variable. The gateway would treat it as no setting.
        guard !value.allSatisfy(\.isWhitespace) else { throw UsageError("--\(flag) is blank") }
        switch setting.kind {
        case .text: return value
        case .query: return try TypedTimes(arguments).query(value, in: flag, isStored: true)
        case .toggle: return value == "true"
        case .duration: return try arguments.seconds(flag) ?? 0
        case .count:
            guard let count = UInt64(value) else {
                throw UsageError("--\(flag) takes a whole number, not \"\(value)\"")
            }
            return count
        case .texts: return arguments.all(flag)
        }
    }
}
