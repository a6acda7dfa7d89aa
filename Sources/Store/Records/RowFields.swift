/// The members that a reader wants in the rows of audit events. The bits are sent to nodes.
package struct RowFields: OptionSet, Hashable, Sendable {
    /// A name in a list that no field has. It may be empty.
    package struct UnknownName: Error, Equatable {
        package let name: String
    }

    package let rawValue: UInt32

    package init(rawValue: UInt32) { self.rawValue = rawValue }

    static var uniqueID: Self { Self(rawValue: 1 << 0) }
    static var scriptName: Self { Self(rawValue: 1 << 1) }
    static var hostName: Self { Self(rawValue: 1 << 2) }
    static var fileName: Self { Self(rawValue: 1 << 3) }
    static var startTime: Self { Self(rawValue: 1 << 4) }
    static var stopTime: Self { Self(rawValue: 1 << 5) }
    static var notes: Self { Self(rawValue: 1 << 6) }
    static var updatedIn: Self { Self(rawValue: 1 << 7) }
    static var startTimeUTC: Self { Self(rawValue: 1 << 8) }
    static var stopTimeUTC: Self { Self(rawValue: 1 << 9) }
    static var duration: Self { Self(rawValue: 1 << 10) }
    static var outcome: Self { Self(rawValue: 1 << 11) }
    static var outcomeNote: Self { Self(rawValue: 1 << 12) }
    static var outcomeRule: Self { Self(rawValue: 1 << 13) }
    static var alertsSuppressed: Self { Self(rawValue: 1 << 14) }
    static var revision: Self { Self(rawValue: 1 << 15) }
    static var recordedAt: Self { Self(rawValue: 1 << 16) }
    static var leafHash: Self { Self(rawValue: 1 << 17) }
    static var application: Self { Self(rawValue: 1 << 18) }
    static var writtenBy: Self { Self(rawValue: 1 << 19) }
    /// The gateway adds the name, and finds it by the row's `application` and `written_by`.
    package static var writtenByName: Self {
        Self(rawValue: 1 << 20).union(.application).union(.writtenBy)
    }
    package static var all: Self { Self(rawValue: 1 << 21 - 1) }
    /// The members that follow from the start and the stop.
    static var times: Self { startTimeUTC.union(.stopTimeUTC).union(.duration) }
    /// The members that need an `OutcomeDecision`.
    static var decision: Self { outcome.union(.outcomeNote).union(.outcomeRule) }

    private static let posted: Self = [
        .uniqueID, .scriptName, .hostName, .fileName, .startTime, .stopTime, .notes, .updatedIn,
        .application,
    ]

    /// `sequence` and `current` have no bit, because they are never left out: a reader needs one to
    /// resume, and the other to tell which revision counts.
    private static let named: [(name: String, fields: Self)] = [
        ("posted", .posted), ("unique_id", .uniqueID), ("script_name", .scriptName),
        ("host_name", .hostName), ("file_name", .fileName), ("start_time", .startTime),
        ("stop_time", .stopTime), ("notes", .notes), ("updated_in", .updatedIn),
        ("start_time_utc", .startTimeUTC), ("stop_time_utc", .stopTimeUTC),
        ("duration_seconds", .duration), ("outcome", .outcome), ("outcome_note", .outcomeNote),
        ("outcome_rule", .outcomeRule), ("alerts_suppressed", .alertsSuppressed), ("current", []),
        ("sequence", []), ("revision", .revision), ("recorded_at", .recordedAt),
        ("leaf_hash", .leafHash), ("application", .application), ("written_by", .writtenBy),
        ("written_by_name", .writtenByName),
    ]

    /// Every name that a list may have.
    package static var names: [String] { named.map(\.name) }

    /// Reads names that are separated by commas. Spaces around a name are ignored.
    package init(list: String) throws(UnknownName) {
        self = []
        for part in list.split(separator: ",", omittingEmptySubsequences: false) {
            let name = part.split(separator: " ").joined(separator: " ")
            guard let known = Self.named.first(where: { $0.name == name }) else {
                throw UnknownName(name: name)
            }
            formUnion(known.fields)
        }
    }

    /// The members that a row can have, in their order and separated by commas.
    package var list: String {
        Self.named.filter { $0.fields != .posted && contains($0.fields) }.map(\.name)
            .joined(separator: ",")
    }
}
