import Bytes

/// How the rows of a file are read: what separates cells, where they begin and what they mean.
package struct TableColumns {
    private struct Header {
        let separator: UInt8
        let row: TableSample.Row
        /// How many of its names are looked for.
        let score: Int
    }

    package let separator: UInt8
    /// Bytes in front of the first event.
    package let start: Int
    /// Empty if the file has no header.
    package let names: [String]
    package let layout: TableLayout

    /// How many of the rows above the header have a date among several cells, as titles do not.
    func dataRowsAbove(in sample: TableSample) -> Int {
        sample.rows(separator).filter { $0.end <= start }.count { row in
            row.cells.count { !$0.isEmpty } > 2
                && row.cells.prefix(256).contains {
                    !CellTime.isNumber($0) && CellTime.time($0) != nil
                }
        }
    }

    /// The columns by the first bytes of a text; nil when no row names them.
    package static func find(
        _ sample: TableSample, _ options: EventFile.Options
    ) throws(UnreadableFile) -> TableColumns? {
        let header: Header? = header(sample, options)
        let names: [String] = header?.row.cells ?? []
        if case .inOrder(let targets)? = options.columns {
            // A row that names the columns too is skipped.
            return TableColumns(
                separator: header?.separator ?? separator(sample, width: targets.count),
                start: header?.row.end ?? sample.start, names: names,
                layout: try TableLayout(inOrder: targets, header: names, options))
        }
        guard let header else { return nil }
        return TableColumns(
            separator: header.separator, start: header.row.end, names: names,
            layout: try TableLayout(header: names, options))
    }

    private static func header(_ sample: TableSample, _ options: EventFile.Options) -> Header? {
        let wanted: Set<ColumnKey> = wantedKeys(options)
        let minimum: Int = needsOneColumn(options) ? 1 : 2
        var best: Header?
        for separator in sample.separators {
            for row in sample.rows(separator) {
                let score: Int = wanted.intersection(row.cells.map { ColumnKey($0) }).count
                guard score >= minimum else { continue }
                if let best, score <= best.score {
                    // One name does not show the separator: `Start;` is also a name.
                    guard best.score == 1, row.cells.count > best.row.cells.count else { continue }
                }
                best = Header(separator: separator, row: row, score: score)
            }
        }
        return best
    }

    /// The names by which a header is known.
    package static func wantedKeys(_ options: EventFile.Options) -> Set<ColumnKey> {
        var keys: Set<ColumnKey> = Set(options.parameters.map { ColumnKey($0.name) })
        for target in options.assignments.compactMap(\.target) {
            keys.remove(ColumnKey(target.parameter))
        }
        for assignment in options.assignments {
            keys.insert(ColumnKey(assignment.column))
            keys.formUnion(assignment.dateAndTime ?? [])
        }
        return keys
    }

    /// Whether flags supply so much that one name must do for a header.
    private static func needsOneColumn(_ options: EventFile.Options) -> Bool {
        if case .inOrder? = options.columns { return false }
        let needed: [ColumnKey] = options.neededParameters.map { name in
            ColumnKey(options.assignments.first { $0.target?.parameter == name }?.column ?? name)
        }
        return Set(needed).count < 2
    }

    /// The separator that gives the first row `width` cells, or else a later one.
    private static func separator(_ sample: TableSample, width: Int) -> UInt8 {
        func distances(_ separator: UInt8) -> (Int, Int) {
            let all: [Int] = sample.rows(separator).map { abs($0.cells.count - width) }
            return (all.first ?? width, all.min() ?? width)
        }
        return sample.separators.min { distances($0) < distances($1) } ?? sample.separators[0]
    }

}
