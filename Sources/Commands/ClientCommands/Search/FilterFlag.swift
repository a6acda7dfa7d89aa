package import CommandLine
import Queries

extension Flag {
    /// `--filter`, the same for searches and replays.
    package static let filter = Flag.repeated(
        "filter", "FILTER",
        "a simpler form of --query, such as running or host_name:fms01; repeatable")

    static let skipDamaged: Flag = .toggle(
        "skip-damaged", "leave out damaged events with a warning, instead of failing")

    /// `--query`, the same wherever events are selected.
    static let query: Flag = Flag.value(
        "query", "QUERY", "only events that match, such as 'outcome:failed script:Backup'")
}

/// One `--filter`, as a parameter of a replay.
struct FilterArgument: Equatable, Sendable {
    let name: String
    let value: String

    /// Names are judged here: a replay passes over parameters that it does not know.
    init(_ text: String) throws(UsageError) {
        guard let (condition, value) = EventCondition.named(in: text) else {
            throw UsageError("--filter \(text): expected one of \(EventCondition.forms)")
        }
        name = "\(condition.name)"
        self.value = value ?? "true"
    }
}
