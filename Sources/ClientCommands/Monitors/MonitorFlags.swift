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

    /// A JSON object with the settings that are given; nil if it would be empty.
    static func body(name: String?, _ arguments: Arguments) throws(UsageError) -> [UInt8]? {
        let cleared: [String] = try clearedFlags(arguments)
        var output: [UInt8] = []
        var object = JSONObjectWriter(to: &output)
        var isEmpty: Bool = name == nil
        if let name { object.member("name", name, to: &output) }
        for setting in settings {
            let flag: String = setting.flag.name
            let value: String? = arguments.value(flag) ?? preset(for: flag, arguments)
            guard value != nil || cleared.contains(flag) else { continue }
            isEmpty = false
            object.name(setting.member, to: &output)
            if let value, !cleared.contains(flag) {
                try append(value, of: setting, arguments, to: &output)
            } else {
                JSONWriter.appendNull(to: &output)
            }
        }
        object.close(to: &output)
        return isEmpty ? nil : output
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

    private static func append(
        _ value: String, of setting: Setting, _ arguments: Arguments, to output: inout [UInt8]
    ) throws(UsageError) {
        let flag: String = setting.flag.name
        // A blank value suggests an unset shell variable. The gateway would treat it as no setting.
        guard !value.allSatisfy(\.isWhitespace) else { throw UsageError("--\(flag) is blank") }
        switch setting.kind {
        case .text: JSONWriter.append(value, to: &output)
        case .query:
            let query = try TypedTimes(arguments).query(value, in: flag, isStored: true)
            JSONWriter.append(query, to: &output)
        case .toggle: JSONWriter.append(value == "true", to: &output)
        case .duration:
            JSONWriter.append(try arguments.seconds(flag) ?? 0, to: &output)
        case .count:
            guard let count = UInt64(value) else {
                throw UsageError("--\(flag) takes a whole number, not \"\(value)\"")
            }
            JSONWriter.append(count, to: &output)
        case .texts:
            var array = JSONArrayWriter(to: &output)
            for text in arguments.all(flag) {
                array.element(to: &output)
                JSONWriter.append(text, to: &output)
            }
            array.close(to: &output)
        }
    }
}
