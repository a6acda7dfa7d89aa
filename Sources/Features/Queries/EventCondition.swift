import Bytes
package import Records

/// Something that readers can ask of events, by one name everywhere: a parameter of a replay (`NAME=VALUE`), and one of
/// the filters of a search (`NAME:VALUE`, or `NAME` alone).
package struct EventCondition: Sendable {
    package enum Meaning: Sendable {
        case value(AttributeValue.Attribute, isExcluded: Bool = false)
        case state(EventFilter.State)
        /// A time in start_time's form; `recorded` compares recorded_at, else it is start_time.
        case since(recorded: Bool), until(recorded: Bool)
        /// Whole seconds from start_time to stop_time.
        case longer, shorter
        case outcome
        case alertsSuppressed
    }

    package let name: StaticString
    package let meaning: Meaning
    package let summary: StaticString

    private init(_ name: StaticString, _ meaning: Meaning, _ summary: StaticString) {
        self.name = name
        self.meaning = meaning
        self.summary = summary
    }

    package static let all: [EventCondition] = [
        .init("unique_id", .value(.uniqueID), "only events of exactly this id"),
        .init("script_name", .value(.scriptName), "only events of exactly this script"),
        .init("host_name", .value(.hostName), "only events of exactly this host"),
        .init("file_name", .value(.fileName), "only events of exactly this file"),
        .init("application", .value(.application), "recorded for this application, by its slug"),
        .init("updated_in", .value(.updatedIn), "only revisions with exactly this text there"),
        .init("not_script_name", .value(.scriptName, isExcluded: true), "leave out this script"),
        .init("not_host_name", .value(.hostName, isExcluded: true), "leave out this host"),
        .init("not_file_name", .value(.fileName, isExcluded: true), "leave out this file"),
        .init(
            "not_application", .value(.application, isExcluded: true),
            "recorded for another application"),
        .init("not_updated_in", .value(.updatedIn, isExcluded: true), "leave out this value"),
        .init("running", .state(.running), "without a stop_time"),
        .init("finished", .state(.finished), "with a stop_time"),
        .init("since", .since(recorded: false), "started at or after this time"),
        .init("until_time", .until(recorded: false), "started before this time"),
        .init("recorded_since", .since(recorded: true), "recorded at or after this time"),
        .init("recorded_until", .until(recorded: true), "recorded before this time"),
        .init("longer_than", .longer, "finished after more than so many seconds"),
        .init("shorter_than", .shorter, "finished after less than so many seconds"),
        .init("outcome", .outcome, "only runs that ended so, or are running"),
        .init("alerts_suppressed", .alertsSuppressed, "posted without alerts"),
    ]

    /// Whether it stands alone, without a value.
    package var isFlag: Bool {
        switch meaning {
        case .state, .alertsSuppressed: true
        default: false
        }
    }

    /// Whether its value is a text that a sender wrote into events.
    package var quotesEvents: Bool {
        if case .value(let attribute, _) = meaning { attribute != .application } else { false }
    }

    /// The accepted forms of all conditions, as a list for messages.
    package static var forms: String {
        all.map { $0.isFlag ? "\($0.name)" : "\($0.name):…" }.joined(separator: ", ")
    }

    /// The condition that `NAME` or `NAME:VALUE` names; nil for none.
    package static func named(in text: String) -> (condition: EventCondition, value: String?)? {
        let parts = text.split(ascii: ":", maxSplits: 1)
        // The first releases had this name for searches.
        let name = parts.first == "until" ? "until_time" : parts.first
        guard let condition = all.first(where: { "\($0.name)" == name }),
            (parts.count == 1) == condition.isFlag
        else { return nil }
        return (condition, parts.count == 1 ? nil : parts[1])
    }
}
