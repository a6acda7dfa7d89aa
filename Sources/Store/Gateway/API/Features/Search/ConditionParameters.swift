import Bytes
import Queries
import Records
import Times

extension EventCondition {
    /// The condition as a parameter of a replay.
    var parameter: NativeParameter {
        let kind: NativeParameter.Kind =
            switch meaning {
            case .value: .text
            case .state, .alertsSuppressed: .flag
            case .since, .until: .time
            case .longer, .shorter: .number(Self.longestSeconds)
            case .outcome: .words(EventOutcome.allCases.map(\.name))
            }
        return .query(name, kind, summary)
    }

    /// The value of `longer_than` and `shorter_than`. More is refused.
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
        case .alertsSuppressed: filter.require(.term(.alertsSuppressed))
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

    static func time(_ text: [UInt8], _ times: TimeReading) throws(Fault) -> Timestamp {
        do throws(TimeDefect) {
            let written = try WrittenTime(text.span, 0..<text.count)
            let moment = try times.moment(written)
            if !written.namesZone { times.onLocalTime?(moment) }
            return moment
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
    /// The bytes that a cursor's checksum covers: the search term, the filters and the reader's
    /// reach.
    var checksummed: [UInt8] {
        var bytes: [UInt8] = [state.rawValue, search?.attributes.rawValue ?? 0]
        bytes.append(littleEndian: (since ?? .absent).microseconds)
        bytes.append(littleEndian: (untilTime ?? .absent).microseconds)
        bytes += search?.folded ?? []
        // A cursor's count and position are valid only for the same reach.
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
        let isPlain =
            values.isEmpty && recordedSince == nil && recordedUntil == nil && longerThan == nil
            && shorterThan == nil && query == nil && !wantsRemovals
            && search?.wordEnds.isEmpty != false
        guard !isPlain else { return bytes }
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
