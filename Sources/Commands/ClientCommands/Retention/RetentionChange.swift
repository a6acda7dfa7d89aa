import CommandLine
import JSON
import Records

/// The changes that the flags of `daybook retention set` request.
struct RetentionChange {
    /// A whole setting, as `POST /v1/retention` takes it.
    struct Setting {
        let policy: String
        let seconds: UInt64
        /// Each is `APPLICATION:DAYS`.
        let periods: [String]

        var text: String {
            RetentionLines.schedule(policy, seconds: seconds) + RetentionLines.list(periods)
        }

        var json: JSONObject { ["policy": policy, "every_seconds": seconds, "periods": periods] }
    }

    private static let defaultSeconds: UInt64 = 86_400

    private let policy: String?
    private var seconds: UInt64?
    /// nil days remove the period.
    private var periods: [(application: String, days: UInt64?)] = []

    init(_ arguments: Arguments) throws(UsageError) {
        policy = arguments.value("policy")
        if let policy { _ = try CompactCommand.parse(policy: policy) }
        seconds = try arguments.seconds(
            "every", in: 60...UInt64(RetentionSetting.intervalSeconds.upperBound))
        for text in arguments.all("period") {
            let parts: [Substring] = text.split(separator: ":", omittingEmptySubsequences: false)
            guard parts.count == 2, Permission.isWord(parts[0]),
                parts[1] == "none" || UInt64(parts[1]) ?? 0 > 0
            else {
                throw UsageError(
                    "--period takes APPLICATION:DAYS or APPLICATION:none, not \"\(text)\"")
            }
            guard !periods.contains(where: { $0.application == parts[0] }) else {
                throw UsageError("--period names \(parts[0]) twice")
            }
            periods.append((String(parts[0]), UInt64(parts[1])))
        }
    }

    /// `current` is the response of `GET /v1/retention`. Nothing is taken over from a node's flags.
    func applied(to current: JSONAnswer) throws(UsageError) -> Setting {
        let root: Int = current.document.root
        let exists: Bool = current.text("source", root) == "setting"
        guard let policy = policy ?? (exists ? current.text("policy", root) : nil) else {
            throw UsageError("--policy is missing, and there is no retention setting yet")
        }
        var texts: [String] = current.texts("periods", root)
        for (application, days) in periods {
            let count: Int = texts.count
            texts.removeAll { $0.hasPrefix(application + ":") }
            if let days {
                texts.append("\(application):\(days)")
            } else if texts.count == count {
                throw UsageError("\(application) has no period of its own")
            }
        }
        let previous: UInt64? = exists ? UInt64(current.text("every_seconds", root)) : nil
        return Setting(
            policy: policy, seconds: seconds ?? previous ?? Self.defaultSeconds,
            periods: texts.sorted())
    }
}
