import JSON
import Queries

/// A gateway's error about one parameter, as a sentence for the person who typed the command.
package struct FaultText: Equatable {
    /// The flags that can set a parameter, besides those that are named like it.
    private static let flags: [String: [String]] = [
        "q": ["query"], "search.term": ["search"], "search.attributes": ["attribute"],
        "sort.by": ["sort"], "sort.order": ["order"],
        "page.size": ["limit"], "until_time": ["before"], "expires_at": ["expires"],
        "duration_seconds": ["for"],
    ]

    package let parameter: String
    /// The fault's `message`, such as `too long`.
    package let kind: String
    let detail: String?

    init(_ fault: Int, _ response: JSONAnswer) {
        parameter = response.optionalText("attr", fault) ?? "?"
        kind = response.optionalText("message", fault) ?? "?"
        detail = response.optionalText("detail", fault)
    }

    /// The form that `--json` has.
    package var coded: String { "\(parameter): \(kind)" + (detail.map { " (\($0))" } ?? "") }

    /// `given`: the flags of the command line. A parameter that none of them has set keeps its name.
    package func sentence(given: Set<String>) -> String {
        var (name, detail): (String, String) = (parameter, detail ?? "")
        // A search names the faulty filter in front of the detail.
        if name == "filters", let colon = detail.firstRange(of: ": "),
            !detail[..<colon.lowerBound].contains(" ")
        {
            (name, detail) = (
                String(detail[..<colon.lowerBound]), String(detail[colon.upperBound...])
            )
        }
        if detail.hasPrefix("no such ") { return "there is \(detail)" }
        if name == "page.after", given.contains("after") {
            return "--after is not valid: expected the cursor that the same search printed"
        }
        // The gateway blames these parameters when it refuses the request as a whole.
        let isWhole: Bool = kind == "not allowed" && ["id", "filters"].contains(name)
        let subject: String = isWhole ? "this" : Self.flag(of: name, among: given) ?? name
        let reason: String = detail.isEmpty || detail == "it is required" ? "" : ": \(detail)"
        switch kind {
        case "wrong type" where name == "notes" && !detail.isEmpty:
            return
                #"notes must be a list in square brackets, such as "notes": ["text", {"error": 301}]"#
        // Commands send only parameters that their own release knows.
        case "unrecognized" where detail.hasPrefix("this route has no such parameter"):
            return "the gateway runs an older release, which lacks \(subject): upgrade it"
        case "wrong type" where !detail.isEmpty: return "\(subject) must be \(detail)"
        case "wrong type": return "\(subject) has the wrong type"
        case "unrecognized" where Self.isExpectation(detail),
            "unknown id" where Self.isExpectation(detail):
            return "\(subject) is not valid: expected \(detail)"
        case "unrecognized": return "\(subject) is not valid\(reason)"
        case "not a time": return "\(subject) has no valid time\(reason)"
        case "unknown id": return "\(subject) is unknown\(reason)"
        case "conflict": return "\(subject) causes a conflict\(reason)"
        default: return "\(subject) is \(kind)\(reason)"
        }
    }

    private static func flag(of parameter: String, among given: Set<String>) -> String? {
        let dashed: String = parameter.replacing("_", with: "-")
        let stems: [String] = ["-seconds", "-name", "s"].filter { dashed.hasSuffix($0) }.map {
            String(dashed.dropLast($0.count))
        }
        let names: [String] = flags[parameter, default: []] + [dashed] + stems
        if let name = names.first(where: given.contains) { return "--\(name)" }
        let isFilter: Bool = EventCondition.all.contains { "\($0.name)" == parameter }
        return isFilter && given.contains("filter") ? "--filter \(parameter)" : nil
    }

    /// Whether a detail describes the valid values, as "a mail address" and "own or all" do.
    private static func isExpectation(_ detail: String) -> Bool {
        let choices: [Substring] = detail.replacing(" or ", with: ", ").split(separator: ", ")
        return detail.hasPrefix("a ") || choices.count > 1 && !choices.contains { $0.contains(" ") }
    }
}
