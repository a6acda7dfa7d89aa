// Invariant: `hints` has two entries more than `columns`, unless the rows end before.

/// Guesses which columns of a table have the start, the stop and the duration of a run.
struct TimeColumnGuess {
    let rows: [[String]]
    let columns: Range<Int>
    let hints: [ColumnHints]
    let hasHeader: Bool
    /// The columns that a flag or the header has named so.
    let statedStart: Int?
    let statedStop: Int?

    private var width: Int { rows[0].count }

    /// The columns by their names in `--columns`; nil without a start.
    func sources() -> [String: [Int]]? {
        let times = all
        let starts: [[Int]] = times.filter { source in
            2 * rows.count { CellTime.time(text(source, $0)) != nil } > rows.count
        }
        // A record's creation is not the start of its run.
        func rank(_ source: [Int]) -> Int {
            let hint = hints[source[0]]
            if source[0] == statedStart { return 0 }
            if hint.isStart { return hint.isBookkeeping ? 2 : 1 }
            return hint.isStop || hint.isModification ? 5 : hint.isBookkeeping ? 4 : 3
        }
        // Dates alone are more likely those of the data that a run has handled.
        func hasClock(_ source: [Int]) -> Bool {
            rank(source) == 0
                || rows.contains {
                    text(source, $0).count > 10 || CellTime.isNumber(text(source, $0))
                }
        }
        let clocked = starts.filter(hasClock)
        guard let start = (clocked.isEmpty ? starts : clocked).min(by: { rank($0) < rank($1) })
        else { return nil }
        var sources: [String: [Int]] = ["start_time": start]
        sources["stop_time"] = stop(after: start, among: times, isNamed: true)
        if sources["stop_time"] == nil,
            let (target, column) = duration(of: start, besides: Array(times.joined()))
        {
            sources[target] = [column]
            if hints[start[0]].isStop { sources["stop_time"] = start }
        } else if sources["stop_time"] == nil {
            sources["stop_time"] = stop(after: start, among: times, isNamed: false)
        }
        return sources
    }

    /// A column of stops that cannot be read, or is empty, must not pass for runs without a length.
    func hasUnusedEnds(besides sources: [String: [Int]]) -> Bool {
        let clocks = all.flatMap { $0.dropFirst() }
        return columns.contains { column in
            !sources.values.joined().contains(column) && !clocks.contains(column)
                && (hints[column].isStop || hints[column].durationTarget != nil)
                && rows.allSatisfy {
                    ForeignTime.isBlank($0[column]) || $0[column].contains(where: \.isNumber)
                }
                && (hints[column].durationTarget != nil || hints[column].key.count <= 4
                    || rows.contains { $0[column].contains(":") || $0[column].isEmpty })
        }
    }

    /// Columns with dates, each with the next column if that has their time of day. A duration is skipped.
    var all: [[Int]] {
        let dated = columns.filter { column in
            let isNamed = !hasHeader || hints[column].isTime
            return rows.contains {
                CellTime.time($0[column]) != nil && (isNamed || !CellTime.isNumber($0[column]))
            }
        }
        return dated.map { column in
            let isDuration =
                column + 1 < width && hints[column + 1].durationTarget != nil
                && !hints[column + 1].key.contains("runtime")
            let pair: [Int] = [column, column + (isDuration ? 2 : 1)]
            // A number after a date is a time of day only by its name.
            let isPair: Bool =
                pair[1] < width
                && rows.contains {
                    $0[pair[1]].first?.isNumber == true && CellTime.time(text(pair, $0)) != nil
                        && (!CellTime.isNumber($0[pair[1]])
                            || $0[pair[1]].count(where: { $0 == "." }) == 2
                            || hints[pair[1]].isTime)
                }
            return isPair ? pair : [column]
        }
    }

    /// `isNamed`: its name must say so. Otherwise the order of the times is the only sign.
    private func stop(after start: [Int], among times: [[Int]], isNamed: Bool) -> [Int]? {
        let dated: [[Int]] = times.filter { $0 != start }
        let undated: [[Int]] =
            start.count < 2 ? [] : columns.filter { !start.contains($0) }.map { [start[0], $0] }
        var candidates = (dated + undated).filter { source in
            isNamed
                && source.contains {
                    $0 != start[0] && ($0 == statedStop || hints[$0].isStop)
                }
        }
        if !isNamed {
            // Names in another language say no more than none.
            candidates = dated.filter {
                hints[$0[0]].isModification
                    || !hints[start[0]].isStart && !hints[$0[0]].isBookkeeping
            }
            if !hasHeader { candidates += undated.filter { $0[1] == start[1] + 1 } }
        }
        return candidates.first { source in
            let filled = rows.filter { !ForeignTime.isBlank($0[source[source.count - 1]]) }
            let early: [[String]] = filled.filter {
                !CellTime.isOrdered(text(start, $0), text(source, $0))
            }
            let areOvernight = early.allSatisfy {
                source[0] == start[0] && CellTime.isOvernight(text(start, $0), text(source, $0))
            }
            // A few wrong stops are refused by their lines, which is better than to drop all stops.
            let isMostly = 2 * early.count < filled.count
            return !filled.isEmpty
                && (isNamed ? areOvernight || isMostly : areOvernight && isMostly)
        }
    }

    private func duration(of start: [Int], besides times: [Int]) -> (target: String, column: Int)? {
        // SQL Server Agent writes 1:30 as 130.
        let isAgent = start.count == 2 && start.allSatisfy { CellTime.isNumber(rows[0][$0]) }
        return columns.lazy.compactMap { column -> (String, Int)? in
            guard !times.contains(column), !isAgent, let target = hints[column].durationTarget
            else {
                return nil
            }
            let cells = rows.map { $0[column] }.filter { !ForeignTime.isBlank($0) }
            let valid = cells.count { RunDuration.microseconds($0, as: target) != nil }
            return 2 * valid > cells.count ? (target, column) : nil
        }.first
    }

    private func text(_ source: [Int], _ row: [String]) -> String {
        row[source[source.count - 1]].isEmpty ? "" : source.map { row[$0] }.joined(separator: " ")
    }
}
