import Bytes
import Records

/// Something that readers can ask of events, by one name everywhere: a parameter of a replay (`NAME=VALUE`), and one of
/// the filters of a search (`NAME:VALUE`, or `NAME` alone).
package struct EventCondition: Sendable {
    enum Meaning: Sendable {
        case value(AttributeValue.Attribute, isExcluded: Bool = false)
        case state(EventFilter.State)
        /// A time in start_time's form; `recorded` compares recorded_at, else it is start_time.
        case since(recorded: Bool), until(recorded: Bool)
        /// Whole seconds from start_time to stop_time.
        case longer, shorter
        case outcome
    }

    package let name: StaticString
    let meaning: Meaning
    let summary: StaticString

    private init(_ name: StaticString, _ meaning: Meaning, _ summary: StaticString) {
        self.name = name
        self.meaning = meaning
        self.summary = summary
    }

    static let all: [EventCondition] = [
        .init("unique_id", .value(.uniqueID), "exactly this value"),
        .init("script_name", .value(.scriptName), "exactly this value"),
        .init("host_name", .value(.hostName), "exactly this value"),
        .init("file_name", .value(.fileName), "exactly this value"),
        .init("application", .value(.application), "recorded for this application, by its slug"),
        .init("updated_in", .value(.updatedIn), "exactly this value"),
        .init("not_script_name", .value(.scriptName, isExcluded: true), "another value, or none"),
        .init("not_host_name", .value(.hostName, isExcluded: true), "another value, or none"),
        .init("not_file_name", .value(.fileName, isExcluded: true), "another value, or none"),
        .init(
            "not_application", .value(.application, isExcluded: true),
            "recorded for another application"),
        .init("not_updated_in", .value(.updatedIn, isExcluded: true), "another value, or none"),
        .init("running", .state(.running), "without a stop_time"),
        .init("finished", .state(.finished), "with a stop_time"),
        .init("since", .since(recorded: false), "started at or after this time"),
        .init("until_time", .until(recorded: false), "started before this time"),
        .init("recorded_since", .since(recorded: true), "recorded at or after this time"),
        .init("recorded_until", .until(recorded: true), "recorded before this time"),
        .init("longer_than", .longer, "finished after more than so many seconds"),
        .init("shorter_than", .shorter, "finished after less than so many seconds"),
        .init("outcome", .outcome, "with this outcome"),
    ]

    /// Whether it stands alone, without a value.
    var isFlag: Bool { if case .state = meaning { true } else { false } }

    /// What may be written, for people.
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

    /// As a parameter of a replay.
    var parameter: NativeParameter {
        let kind: NativeParameter.Kind =
            switch meaning {
            case .value: .text
            case .state: .flag
            case .since, .until: .time
            case .longer, .shorter: .number(Self.longestSeconds)
            case .outcome: .words(EventOutcome.allCases.map(\.name))
            }
        return .query(name, kind, summary)
    }

    private static let longestSeconds: UInt64 = 1_000_000_000_000

    /// Why a value is refused, in the words of the contract.
    struct Fault: Error {
        let kind: ParameterFault.Kind
        let detail: String
    }

    /// Has `filter` ask for it besides what it asks for.
    func add(
        _ value: [UInt8], to filter: inout EventFilter, _ times: TimeReading
    ) throws(Fault) {
        switch meaning {
        case .value(let attribute, let isExcluded):
            Self.add(AttributeValue(attribute, value, isExcluded: isExcluded), to: &filter)
        case .state(let state):
            filter.state = [.any, state].contains(filter.state) ? state : .neither
        case .since(let recorded):
            let time = try Self.time(value, times)
            if recorded {
                filter.recordedSince = max(filter.recordedSince ?? time, time)
            } else {
                filter.since = max(filter.since ?? time, time)
            }
        case .until(let recorded):
            let time = try Self.time(value, times)
            if recorded {
                filter.recordedUntil = min(filter.recordedUntil ?? time, time)
            } else {
                filter.untilTime = min(filter.untilTime ?? time, time)
            }
        case .longer:
            let duration = try Self.microseconds(value)
            filter.longerThan = max(filter.longerThan ?? duration, duration)
        case .shorter:
            let duration = try Self.microseconds(value)
            filter.shorterThan = min(filter.shorterThan ?? duration, duration)
        case .outcome:
            guard let outcome = EventOutcome(name: String(decoding: value, as: UTF8.self)) else {
                throw Fault(kind: .unrecognized, detail: "ok, failed or running")
            }
            filter.require(.term(.outcome(outcome)))
        }
    }

    /// Values that every release knows go where every release looks for them.
    private static func add(_ value: AttributeValue, to filter: inout EventFilter) {
        if !value.isExcluded {
            switch value.attribute {
            case .uniqueID where filter.uniqueID == nil: return filter.uniqueID = value.value
            case .scriptName where filter.scriptName == nil: return filter.scriptName = value.value
            case .hostName where filter.hostName == nil: return filter.hostName = value.value
            case .fileName where filter.fileName == nil: return filter.fileName = value.value
            default: break
            }
        }
        filter.values.append(value)
    }

    private static func time(_ text: [UInt8], _ times: TimeReading) throws(Fault) -> Timestamp {
        do throws(TimeDefect) {
            return try times.moment(try WrittenTime(text.span, 0..<text.count))
        } catch {
            throw Fault(kind: .notATime, detail: error.detail(of: text))
        }
    }

    private static func microseconds(_ text: [UInt8]) throws(Fault) -> UInt64 {
        if text.allSatisfy({ (0x30...0x39).contains($0) }),
            let seconds = UInt64(String(decoding: text, as: UTF8.self)), seconds <= longestSeconds
        {
            return seconds * 1_000_000
        }
        throw Fault(kind: .wrongType, detail: "a whole number of seconds")
    }
}

extension TextCondition.Attributes {
    /// Those that can be searched, by their names.
    static let named: [(name: String, attribute: TextCondition.Attributes)] = [
        ("unique_id", .uniqueID), ("script_name", .scriptName), ("host_name", .hostName),
        ("file_name", .fileName), ("notes", .notes), ("updated_in", .updatedIn),
    ]
}

extension EventFilter {
    /// For cursors: what is searched for and filtered by, and whose events the reader sees.
    var checksummed: [UInt8] {
        var bytes: [UInt8] = [state.rawValue, search?.attributes.rawValue ?? 0]
        bytes.append(littleEndian: (since ?? .absent).microseconds)
        bytes.append(littleEndian: (untilTime ?? .absent).microseconds)
        bytes += search?.folded ?? []
        // What was counted and passed by is of events that its reader saw.
        if reach != .all {
            bytes.append(0)
            bytes += reach.application
        }
        // Searches of the first releases have no more, and their cursors stay good.
        for (number, value) in [uniqueID, scriptName, hostName, fileName].enumerated() {
            guard let value else { continue }
            bytes += [0, UInt8(number)]
            bytes.append(counted: value)
        }
        guard spoken > .v3 else { return bytes }
        for number in [
            (recordedSince ?? .absent).microseconds, (recordedUntil ?? .absent).microseconds,
            Int64(clamping: longerThan ?? .max), Int64(clamping: shorterThan ?? .max),
        ] { bytes.append(littleEndian: number) }
        for value in values {
            bytes += [value.attribute.rawValue, value.isExcluded ? 1 : 0]
            bytes.append(counted: value.value)
        }
        if let query {
            bytes.append(0xFF)
            query.append(to: &bytes)
        }
        return bytes
    }
}
