import Bytes
import Records

/// Where the text of a column goes.
package struct ColumnTarget: Equatable, Sendable {
    package let parameter: String
    /// Its name in the object of notes, as in `notes.error`.
    package var member: String?
    /// Whether the member is the status of a job, as with `outcome=COLUMN`.
    package var isOutcome: Bool = false

    /// nil if `name` means no parameter.
    init?(_ name: String, _ parameters: [EventParameter], column: String = "") {
        let parts: [String] = name.split(ascii: ".", maxSplits: 1)
        if let found: EventParameter = ColumnKey(name).parameter(among: parameters) {
            parameter = found.name
        } else if parts.count == 2, ColumnKey(parts[0]).text == EventParameter.notes {
            parameter = EventParameter.notes
            member = parts[1]
        } else if ColumnKey(name).text == "outcome" {
            let key = ColumnKey(column).text
            (parameter, isOutcome) = (EventParameter.notes, true)
            member = OutcomeDecision.statusNames.contains(key) ? key : "status"
        } else if let unit = RunDuration.units.first(where: {
            ColumnKey($0.name) == ColumnKey(name)
        }) {
            parameter = unit.name
        } else {
            return nil
        }
    }

    init(parameter: String) { self.parameter = parameter }
}

/// One `PARAMETER=COLUMN` of `--columns`.
package struct ColumnAssignment: Equatable, Sendable {
    /// nil leaves the column out, also of notes and of a derived id.
    package let target: ColumnTarget?
    package let column: String

    /// The two columns of `DATE+TIME`, if it has that form.
    var dateAndTime: [ColumnKey]? {
        guard let target, EventParameter.times.contains(target.parameter) else { return nil }
        let keys: [ColumnKey] = column.split(ascii: "+").map { ColumnKey($0) }
        return keys.count == 2 && keys.allSatisfy { !$0.text.isEmpty } ? keys : nil
    }
}

/// Names for the columns of a file, as `--columns` takes them.
package enum ColumnNames: Equatable, Sendable {
    /// A target for each column, in order; nil for one that has none.
    case inOrder([ColumnTarget?])
    /// Columns by their names in the file's header.
    case of([ColumnAssignment])

    /// Reads `unique_id,script_name,,start_time` or `unique_id=ID,start_time=Begin`.
    package init(_ text: String, _ parameters: [EventParameter]) throws(UnreadableFile) {
        let parts: [[String]] = text.split(ascii: ",", omittingEmptySubsequences: false).map {
            $0.split(ascii: "=", maxSplits: 1, omittingEmptySubsequences: false)
        }
        if parts.contains(where: { $0.count == 2 }) {
            self = .of(try Self.assignments(parts, parameters))
        } else {
            self = .inOrder(try Self.targets(parts.map { $0[0] }, parameters))
        }
    }

    /// The names of a repeated flag: the last value that names a parameter, and every `=COLUMN`.
    package static func joined(_ texts: [String]) throws(UnreadableFile) -> String? {
        func omissions(_ text: String) -> [String] {
            text.split(ascii: ",").filter { $0.hasPrefix("=") }
        }
        let last: Int? = texts.lastIndex { omissions($0).count < $0.split(ascii: ",").count }
        let others: [String] = texts.indices.filter { $0 != last }.flatMap { omissions(texts[$0]) }
        guard !others.isEmpty else { return texts.last }
        guard let last else { return others.joined(separator: ",") }
        guard texts[last].contains("=") else {
            throw UnreadableFile("\(others[0]) cannot be combined with a list of all columns")
        }
        return ([texts[last]] + others).joined(separator: ",")
    }

    /// Whether the start has a column for its date, and the stop has no other.
    package var sharesDate: Bool {
        switch self {
        case .inOrder(let targets):
            return EventParameter.times.map { name in targets.count { $0?.parameter == name } }
                == [2, 1]
        case .of(let assignments):
            let dates: [ColumnKey?] = EventParameter.times.map { name in
                assignments.first { $0.target?.parameter == name }?.dateAndTime?.first
            }
            return dates[0] != nil && dates[1] ?? dates[0] == dates[0]
        }
    }

    private static func targets(
        _ names: [String], _ parameters: [EventParameter]
    ) throws(UnreadableFile) -> [ColumnTarget?] {
        var targets: [ColumnTarget?] = []
        var counts: [String: Int] = [:]
        for name in names {
            guard !ColumnKey(name).text.isEmpty else {
                targets.append(nil)
                continue
            }
            let found: ColumnTarget = try target(name, parameters)
            targets.append(found)
            guard found.parameter != EventParameter.notes else { continue }
            counts[found.parameter, default: 0] += 1
            // A time may have a column for its date and one for its time of day.
            let isTime: Bool = EventParameter.times.contains(found.parameter)
            guard counts[found.parameter, default: 0] <= (isTime ? 2 : 1) else {
                throw UnreadableFile(
                    "\(found.parameter) is listed \(isTime ? "more than twice" : "twice")")
            }
        }
        return targets
    }

    private static func assignments(
        _ parts: [[String]], _ parameters: [EventParameter]
    ) throws(UnreadableFile) -> [ColumnAssignment] {
        var assignments: [ColumnAssignment] = []
        for part in parts {
            let (name, column): (String, String) = (part[0], part[part.count - 1])
            let new: ColumnAssignment
            if name.isEmpty {
                guard !column.isEmpty else { continue }
                new = ColumnAssignment(target: nil, column: column)
            } else if ColumnTarget(name, parameters).map({
                $0.isOutcome || RunDuration.isTarget($0.parameter)
            }) != false,
                let reversed: EventParameter = ColumnKey(column).parameter(among: parameters)
            {
                // People write it the other way round, too.
                new = ColumnAssignment(target: ColumnTarget(parameter: reversed.name), column: name)
            } else {
                new = ColumnAssignment(
                    target: try target(name, parameters, column: column), column: column)
            }
            // Notes collect columns. For any other parameter the last one counts.
            let collects: Bool = new.target == nil || new.target?.parameter == EventParameter.notes
            assignments.removeAll {
                $0.target == new.target
                    && (!collects || $0.column.lowercased() == new.column.lowercased())
            }
            assignments.append(new)
        }
        return assignments
    }

    private static func target(
        _ name: String, _ parameters: [EventParameter], column: String = ""
    ) throws(UnreadableFile) -> ColumnTarget {
        if let found = ColumnTarget(name, parameters, column: column) { return found }
        throw UnreadableFile("unknown parameter \(name)")
    }
}

/// A column's name without what people write in different ways: `Unique ID`, `uniqueId` and
/// `Events::unique_id` are the same.
package struct ColumnKey: Hashable {
    package let text: String

    package init(_ name: String) {
        text = String(Self.field(of: name).lowercased().filter { $0.isLetter || $0.isNumber })
    }

    /// The name without the table that FileMaker puts in front of a related field.
    package static func field(of name: String) -> String {
        String(name.split(separator: "::").last ?? "")
    }

    func parameter(among parameters: [EventParameter]) -> EventParameter? {
        parameters.first { ColumnKey($0.name) == self }
    }
}
