import Bytes
import Crypto
import JSON
import Records
import Times

/// A value for events that have none, as `--set` takes it.
package struct EventConstant: Equatable, Sendable {
    /// The parameters that can have one.
    package static let names: [String] = [
        "script_name", "host_name", "file_name", "start_time", "stop_time", "notes", "updated_in",
        "duration",
    ]

    package let name: String
    package let value: String

    /// Reads `host_name=fms1`.
    package init(_ text: String) throws(UnreadableFile) {
        let parts: [String] = text.split(ascii: "=", maxSplits: 1, omittingEmptySubsequences: false)
        guard parts.count == 2, !parts[1].isEmpty else {
            throw UnreadableFile("expected FIELD=VALUE, such as host_name=fms1")
        }
        let key = ColumnKey(parts[0])
        guard let name: String = Self.names.first(where: { ColumnKey($0) == key }) else {
            let advice: String =
                switch key.text {
                case "uniqueid": "use --derive-id"
                case "application": "use --application"
                default: "choose from \(Self.names.joined(separator: ", "))"
                }
            throw UnreadableFile("\(parts[0].abbreviated) cannot have a constant: \(advice)")
        }
        guard name != "duration" || RunDuration.microseconds(parts[1], as: name) != nil else {
            throw UnreadableFile("“\(parts[1].abbreviated)” is not a duration, such as 0s")
        }
        self.name = name
        value = parts[1]
    }
}

/// Adds to an event what its file lacks: constants, further notes and an id. Members of JSON get
/// the names of `--columns`, and times their native form.
struct EventCompletion {
    private struct Constant {
        let name: String
        let json: [UInt8]
        /// Whether it tells events apart, as a host does.
        let isRequired: Bool
    }

    /// Different rows whose repeats are counted.
    private static let countedRowLimit: Int = 2_000_000

    private let options: EventFile.Options
    private let countsBack: Bool
    /// The value of `--set duration=`, or empty.
    private let statedDuration: String
    /// Whether the name of the column of durations says that they are seconds.
    private let namesSeconds: Bool
    private let known: Set<String>
    private var constants: [Constant] = []
    /// The names of `=COLUMN`.
    private let omitted: Set<ColumnKey>
    /// The keys of all columns in `--columns`, in order.
    private let assignedKeys: [ColumnKey]
    /// The members in `--columns` that no event has had; nil unless JSON is read.
    private var unseen: [String]?
    /// The last event's duration in microseconds; negative if it counts back from the stop.
    private(set) var duration: Int?
    private(set) var durationFault: String?
    /// The source row of the last event; nil unless flags have shaped the event.
    private(set) var row: RowIdentity?
    /// The first duration that nothing gives a unit.
    private var durationWithoutUnit: String?
    private var points: RunDuration.Points = .init()
    private let hash: SHA256 = .init()
    private var document: JSONDocument = .init()
    /// Occurrences of each distinct row so far, keyed by the hash of its first derived id.
    private var rowCounts: [Int: Int] = [:]

    init(_ options: EventFile.Options) {
        self.options = options
        (countsBack, statedDuration) = (options.hasOnlyStop, options.constant("duration") ?? "")
        namesSeconds = options.assignments.contains {
            $0.target?.parameter == "duration"
                && ColumnWords($0.column).durationTarget == "duration_s"
        }
        known = Set(options.parameters.map(\.name))
        assignedKeys = options.assignments.map { ColumnKey($0.column) }
        omitted = Set(options.omissions.map { ColumnKey($0) })
        for parameter in options.parameters.sorted(by: { $0.name < $1.name }) {
            guard let text: String = options.constant(parameter.name) else { continue }
            var json: [UInt8] = []
            if parameter.form == .values {
                RowConversion.appendValues(Array(text.utf8), &document, to: &json)
            } else {
                JSONWriter.append(text, to: &json)
            }
            constants.append(
                Constant(name: parameter.name, json: json, isRequired: parameter.isRequired))
        }
    }

    /// Whether flags ask for anything.
    var isRequested: Bool {
        !options.constants.isEmpty || !omitted.isEmpty || options.derivesID
            || options.keepsOtherColumns
    }

    var warnings: [String] {
        (unseen ?? []).map { "the events have no field \($0.abbreviated)" }
    }

    /// See `EventFile.objection`.
    var objection: String? {
        if options.keepsOtherColumns,
            let path = unseen?.first(where: { $0.contains(".") && omitted.contains(ColumnKey($0)) })
        {
            return
                "has no field \(path.abbreviated) to leave out: a nested one is left out only with "
                + "the field that holds it"
        }
        if let text = durationWithoutUnit {
            return "has durations without a unit, such as \(text). Replace duration in --columns "
                + "by duration_s, duration_ms, duration_min or duration_h"
        }
        return points.doubtful.map {
            "has durations such as \($0), whose point may be decimal or separate thousands. Remove "
                + "such points from the file, or add a 0 to one that is decimal"
        }
    }

    mutating func read(duration text: String, as target: String) {
        let (text, target) =
            ForeignTime.isBlank(text) ? (statedDuration, "duration") : (text, target)
        let isBlank = text.isEmpty
        duration =
            isBlank ? nil : RunDuration.microseconds(text, as: target).map { countsBack ? -$0 : $0 }
        durationFault = isBlank || duration != nil ? nil : "“\(text.abbreviated)” is not a duration"
        guard duration != nil, text != statedDuration else { return }
        // In JSON a point is always decimal.
        if unseen == nil { points.add(text) }
        if target == "duration", !namesSeconds, durationWithoutUnit == nil,
            RunDuration.lacksUnit(text)
        {
            durationWithoutUnit = text
        }
    }

    /// Completes a JSON object without line breaks.
    /// `row`: what an id is derived from; the object itself if nil. `notes`: an object to add.
    mutating func complete(
        _ event: [UInt8], line: UInt64, row: [UInt8]? = nil, notes: NotesObject = NotesObject()
    ) -> [UInt8] {
        // Invalid JSON is passed on unchanged, for the gateway to refuse.
        guard (try? document.parse(event.span)) != nil else { return event }
        let identity: RowIdentity = row.map { .cells($0) } ?? .object(event)
        self.row = isRequested || options.columns != nil ? identity : nil
        var others = notes
        if row == nil { read(duration: "", as: "duration") }
        // A table's layout has left out its columns already.
        if row == nil { unseen = unseen ?? options.assignments.map(\.column) }
        var members = members(of: event, others: &others)
        members.removeAll { name, json in
            name == "stop_time"
                && (others.outcome == .running
                    || json.count > 2 && json.first == 0x22
                        && ForeignTime.isBlank(Self.text(of: json)))
        }
        if others.isUnfinished || others.outcome == .running { duration = nil }
        func has(_ name: String) -> Bool { members.contains { $0.name == name } }
        let added = constants.filter { !has($0.name) }
        members += added.map { ($0.name, $0.json) }
        if options.derivesID, !has(EventParameter.uniqueID) {
            let id = derivedID(identity, added.filter(\.isRequired).map { ($0.name, $0.json) })
            members.append((EventParameter.uniqueID, Array("\"\(id)\"".utf8)))
        }
        if let object: [UInt8] = others.json { Self.add(object, toNotesOf: &members) }
        // An export has the text that was posted. Any other would be a new revision.
        let rewritesTimes = !has("start_time_utc")
        var output: [UInt8] = []
        var writer = JSONObjectWriter(to: &output)
        for (name, json) in members {
            writer.name(name, to: &output)
            let isRewritten =
                EventParameter.times.contains(name) && (rewritesTimes || json.first != 0x22)
            output += isRewritten ? nativeTime(json) : json
        }
        writer.close(to: &output)
        return output
    }

    /// The first of several identical rows keeps the id that it has without `--keep-repeats`.
    private mutating func derivedID(
        _ row: RowIdentity, _ constants: [(name: String, json: [UInt8])]
    ) -> String {
        let id = row.id(with: constants, hash)
        guard options.keepsRepeats, case let key = id.hashValue,
            rowCounts.count < Self.countedRowLimit || rowCounts[key] != nil
        else { return id }
        let earlier = rowCounts[key] ?? 0
        rowCounts[key] = earlier + 1
        return earlier == 0
            ? id : row.id(with: constants + [("repeat", Array("\(earlier)".utf8))], hash)
    }

    /// The members of the parsed event, without omitted ones, and empty ones that flags replace.
    private mutating func members(
        of event: [UInt8], others: inout NotesObject
    ) -> [(name: String, json: [UInt8])] {
        var (members, renamed) = unseen == nil ? ([], []) : rename(in: event, others: &others)
        let assigned = members.map(\.name)
        var next: Int? = document.firstChild(of: document.root)
        while let node: Int = next {
            next = document.nextName(after: node, in: document.root)
            let name: String = document.string(node, from: event.span) ?? ""
            // A member that was given another use keeps its own.
            if renamed.contains(node),
                !known.contains(name) || omitted.contains(ColumnKey(name))
                    || name == EventParameter.notes
            {
                continue
            }
            let value: Int = document.value(of: node)
            let json: [UInt8] = Array(event[document[value].range])
            let isEmpty: Bool = document.kind(value) == .null || json == [0x22, 0x22]
            if assigned.contains(name), renamed.contains(node) || !options.keepsOtherColumns {
                continue
            }
            if known.contains(name) && !assigned.contains(name) || !options.keepsOtherColumns {
                let isReplaced: Bool =
                    name == EventParameter.notes && options.keepsOtherColumns
                    || name == EventParameter.uniqueID && options.derivesID
                    || constants.contains { $0.name == name }
                // A log's own member of this name is one note.
                let isNote =
                    name == EventParameter.notes && options.keepsOtherColumns
                    && document.kind(value) != .array
                if !(isEmpty && isReplaced) {
                    members.append((name, isNote ? [0x5B] + json + [0x5D] : json))
                }
            } else if let text: String = document.string(value, from: event.span) {
                others.add(NotesObject.Member(name), text: Array(text.utf8))
            } else if !isEmpty {
                others.add(NotesObject.Member(name), json: json)
            }
        }
        return members
    }

    /// Applies `--columns` to the parsed object. Returns the parameters, and the names that were used.
    private mutating func rename(in event: [UInt8], others: inout NotesObject) -> (
        members: [(name: String, json: [UInt8])], used: Set<Int>
    ) {
        guard !options.assignments.isEmpty else { return ([], []) }
        var nodes: [ColumnKey: [Int]] = [:]
        var next = document.firstChild(of: document.root)
        while let node = next {
            next = document.nextName(after: node, in: document.root)
            nodes[ColumnKey(document.string(node, from: event.span) ?? ""), default: []].append(
                node)
        }
        var (members, used): ([(name: String, json: [UInt8])], Set<Int>) = ([], [])
        for (assignment, key) in zip(options.assignments, assignedKeys) {
            let found = nodes[key] ?? assignment.dateAndTime?.compactMap { nodes[$0]?.first } ?? []
            let nested: Int? =
                found.isEmpty && assignment.target != nil
                ? document.nestedValue(at: assignment.column, in: event) : nil
            guard !found.isEmpty || nested != nil else { continue }
            unseen?.removeAll { $0 == assignment.column }
            used.formUnion(found)
            let values: [Int] =
                nested.map { [$0] }
                ?? (nodes[key] == nil ? found : [found[0]]).map(document.value(of:))
            guard let target = assignment.target,
                !values.contains(where: { document.kind($0) == .null })
            else { continue }
            // A date is no value without its time of day: a run that has not stopped may have one.
            if nodes[key] == nil, nested == nil,
                values.count < 2
                    || ForeignTime.isBlank(Self.text(of: Array(event[document[values[1]].range])))
            {
                continue
            }
            let json = Array(event[document[values[0]].range])
            let text = values.map { Self.text(of: Array(event[document[$0].range])) }.joined(
                separator: " ")
            // The event's own member of that name keeps it.
            let member = target.member.map { name in
                target.isOutcome && ColumnKey(name) != key && nodes[ColumnKey(name)] != nil
                    ? name + " (2)" : name
            }
            // As in a table, 0 is no success.
            if let name = member,
                json.first == 0x22 || json == [0x30] && NotesObject.Member(name).isSuccess
            {
                others.add(
                    NotesObject.Member(name, isOutcome: target.isOutcome), text: Array(text.utf8))
            } else if let name = member {
                others.add(NotesObject.Member(name, isOutcome: target.isOutcome), json: json)
            } else if RunDuration.isTarget(target.parameter) {
                read(duration: text, as: target.parameter)
            } else if target.parameter == EventParameter.notes {
                let isArray = json.first == UInt8(ascii: "[")
                if json.count > 2 || !"\"[{".utf8.contains(json[0]) {
                    Self.add(
                        isArray ? Array(json.dropFirst().dropLast()) : json, toNotesOf: &members)
                }
            } else if !text.isEmpty {
                var string: [UInt8] = []
                JSONWriter.append(text, to: &string)
                members.append(
                    (target.parameter, target.parameter == "expected_revision" ? json : string))
            }
        }
        return (members, used)
    }

    /// A string without its escapes, and any other value as it is written.
    private static func text(of json: [UInt8]) -> String {
        guard json.first == 0x22 else { return String(decoding: json, as: UTF8.self) }
        guard json.contains(0x5C) else {
            return String(decoding: json.dropFirst().dropLast(), as: UTF8.self)
        }
        var document = JSONDocument()
        guard (try? document.parse(json.span)) != nil else { return "" }
        return document.string(document.root, from: json.span) ?? ""
    }

    private static func add(
        _ object: [UInt8], toNotesOf members: inout [(name: String, json: [UInt8])]
    ) {
        guard let index: Int = members.firstIndex(where: { $0.name == EventParameter.notes }) else {
            members.append((EventParameter.notes, [0x5B] + object + [0x5D]))
            return
        }
        let array: [UInt8] = members[index].json
        // Notes that are no array stay as they are, and are refused.
        guard array.first == UInt8(ascii: "[") else { return }
        let isEmpty: Bool = array.dropFirst().dropLast().allSatisfy { $0 <= 0x20 }
        var extended: [UInt8] = Array(array.dropLast())
        if !isEmpty { extended.append(UInt8(ascii: ",")) }
        members[index].json = extended + object + [0x5D]
    }

    /// The JSON value of a time, in its native form.
    private func nativeTime(_ json: [UInt8]) -> [UInt8] {
        let text = Self.text(of: json)
        let native = ForeignTime.native(
            text, isYearFirst: options.dateOrder == .yearFirst, zones: options.zones)
        guard native != text else { return json }
        var output: [UInt8] = []
        JSONWriter.append(native, to: &output)
        return output
    }
}
