import Bytes

/// Maps each column of a table to a parameter, a member of the notes, or nothing.
package struct TableLayout {
    /// A parameter and its column, or its two columns for date and time of day.
    package struct Field {
        package let parameter: EventParameter
        package var columns: [Int]
    }

    /// A column with a name of its own.
    struct Named {
        let column: Int
        let name: String
        /// Whether this member of the notes is the job's status, as with `outcome=COLUMN`.
        var isOutcome: Bool = false
    }

    package let width: Int
    /// The parameters that have columns, in the order of those columns.
    package private(set) var fields: [Field] = []
    /// The column with the length of a run, named as in `--columns`.
    private(set) var duration: Named?
    /// The members of the object that is added to notes. Their names differ.
    private(set) var members: [Named] = []
    /// The columns that a derived id covers, sorted by name. The names differ.
    private(set) var identity: [Named] = []
    /// The columns that are not imported, although nobody said so.
    private(set) var unknown: [Named] = []

    /// Maps columns by their names in the header.
    package init(header: [String], _ options: EventFile.Options) throws(UnreadableFile) {
        let header: [String] = FurtherColumns.header(header, for: options.assignments)
        width = header.count
        let keys: [ColumnKey] = header.map { ColumnKey($0) }
        var uses: [(target: ColumnTarget, column: Int)] = []
        var omitted: Set<Int> = []
        for assignment in options.assignments {
            var names: [ColumnKey] = [ColumnKey(assignment.column)]
            if !keys.contains(names[0]), let both: [ColumnKey] = assignment.dateAndTime {
                names = both
            }
            for name in names {
                let matches: [Int] = keys.indices.filter {
                    keys[$0] == name
                        || header[$0].isEmpty && ColumnKey(FurtherColumns.name(at: $0)) == name
                }
                let columns: [Int] = Self.closest(matches, to: assignment, header)
                guard !columns.isEmpty else { throw Self.lacks(assignment.column, header) }
                guard let target: ColumnTarget = assignment.target else {
                    omitted.formUnion(columns)
                    continue
                }
                uses.append((target, try Self.single(columns, for: target.parameter, header)))
            }
        }
        let taken: Set<Int> = omitted.union(uses.map(\.column))
        let needed: [String] = options.neededParameters
        for name in options.parameters.map(\.name)
        where !uses.contains(where: { $0.target.parameter == name && $0.target.member == nil }) {
            let key = ColumnKey(name)
            let isNeeded: Bool = needed.contains(name)
            // A column that was given another use keeps its own only where that is required.
            let columns: [Int] = keys.indices.filter {
                keys[$0] == key && (isNeeded || !taken.contains($0))
            }
            if columns.isEmpty, isNeeded { throw Self.lacks(name, header) }
            guard !columns.isEmpty else { continue }
            uses.append(
                (ColumnTarget(parameter: name), try Self.single(columns, for: name, header)))
        }
        let unused: [Int] = arrange(uses, omitted: omitted, names: header, options)
        unknown = unused.map {
            Named(column: $0, name: header[$0].isEmpty ? FurtherColumns.name(at: $0) : header[$0])
        }
    }

    /// Maps columns by position. A `header`, which may be empty, only supplies their names.
    init(
        inOrder targets: [ColumnTarget?], header: [String], _ options: EventFile.Options
    ) throws(UnreadableFile) {
        width = targets.count
        for name in options.neededParameters
        where !targets.contains(where: { $0?.parameter == name }) {
            throw UnreadableFile("needs a column for \(name), and none is named so")
        }
        let uses: [(target: ColumnTarget, column: Int)] = targets.indices.compactMap { column in
            targets[column].map { (target: $0, column: column) }
        }
        let names: [String] = targets.indices.map { $0 < header.count ? header[$0] : "" }
        _ = arrange(uses, omitted: [], names: names, options)
    }

    /// Returns the columns that are neither imported nor omitted.
    private mutating func arrange(
        _ uses: [(target: ColumnTarget, column: Int)], omitted: Set<Int>, names: [String],
        _ options: EventFile.Options
    ) -> [Int] {
        let used: Set<Int> = omitted.union(uses.map(\.column))
        let unused: [Int] = names.indices.filter { !used.contains($0) }
        func member(_ column: Int) -> Named {
            Named(column: column, name: NotesObject.name(ofColumn: names[column], at: column))
        }
        let plainNotes: Int = uses.count {
            $0.target.parameter == EventParameter.notes && $0.target.member == nil
        }
        for (target, column) in uses {
            // A single column is the notes themselves, unless the outcome needs its name.
            let isMember: Bool =
                plainNotes > 1
                || options.keepsOtherColumns && NotesObject.decidesOutcome(names[column])
            if let name: String = target.member {
                members.append(Named(column: column, name: name, isOutcome: target.isOutcome))
            } else if RunDuration.isTarget(target.parameter) {
                duration = Named(column: column, name: target.parameter)
            } else if target.parameter == EventParameter.notes, isMember {
                members.append(member(column))
            } else if let index: Int = fields.firstIndex(where: {
                $0.parameter.name == target.parameter
            }) {
                fields[index].columns.append(column)
            } else if let parameter: EventParameter = options.parameters.first(where: {
                $0.name == target.parameter
            }) {
                fields.append(Field(parameter: parameter, columns: [column]))
            }
        }
        fields.sort { $0.columns[0] < $1.columns[0] }
        if options.keepsOtherColumns {
            members += unused.filter { ColumnKey(names[$0]).text != EventParameter.token }.map(
                member)
        }
        // A column that is called `status` keeps that name.
        members = Self.distinct(members.filter { !$0.isOutcome } + members.filter(\.isOutcome))
        if options.derivesID {
            let columns: [Named] = names.indices.filter { !omitted.contains($0) }.map {
                Named(column: $0, name: ColumnKey(names[$0]).text)
            }
            identity = Self.distinct(columns).sorted {
                $0.name.utf8.lexicographicallyPrecedes($1.name.utf8)
            }
        }
        return options.keepsOtherColumns ? [] : unused
    }

    /// Numbers the names that occur again: `Text`, `Text (2)`.
    private static func distinct(_ columns: [Named]) -> [Named] {
        var counts: [String: Int] = [:]
        return columns.map { column in
            var name: String = column.name
            while counts[name] != nil {
                counts[column.name, default: 0] += 1
                name = "\(column.name) (\(counts[column.name, default: 0]))"
            }
            counts[name] = 1
            return Named(column: column.column, name: name, isOutcome: column.isOutcome)
        }
    }

    /// Narrows columns with the same key to those with the exact name, if there are any.
    /// `=Password` is not narrowed: it leaves out that column of every related table.
    private static func closest(
        _ columns: [Int], to assignment: ColumnAssignment, _ header: [String]
    ) -> [Int] {
        guard assignment.target != nil || assignment.column.contains("::") else { return columns }
        let exact: [Int] = columns.filter { header[$0] == assignment.column }
        return exact.isEmpty ? columns : exact
    }

    private static func single(
        _ columns: [Int], for parameter: String, _ header: [String]
    ) throws(UnreadableFile) -> Int {
        guard columns.count > 1 else { return columns[0] }
        throw UnreadableFile(
            "has \(columns.count) columns for \(parameter) (\(list(columns.map { header[$0] })))")
    }

    private static func lacks(_ column: String, _ header: [String]) -> UnreadableFile {
        UnreadableFile("has no column \(column.abbreviated) (found \(list(header)))")
    }

    /// Names of columns for a message.
    private static func list(_ names: [String]) -> String {
        let more: Int = names.count - ParameterNames.limit
        return names.prefix(ParameterNames.limit).map(\.abbreviated).joined(separator: ", ")
            + (more > 0 ? " and \(more) more" : "")
    }
}
