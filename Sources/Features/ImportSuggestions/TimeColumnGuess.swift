import EventFiles
import Records
import Times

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
    /// Whether runs have one row for their start, and another for their end.
    let hasStartRows: Bool

    private var width: Int { rows[0].count }

    /// The columns by their names in `--columns`; nil without a start.
    func sources() -> [String: [Int]]? {
        let times = all.contains { !isBatchID($0) } ? all.filter { !isBatchID($0) } : all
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
                    text(source, $0).count > (CellTime.isNumber(text(source, $0)) ? 8 : 10)
                }
        }
        let clocked = starts.filter(hasClock)
        guard let best = (clocked.isEmpty ? starts : clocked).min(by: { rank($0) < rank($1) })
        else { return nil }
        // If two columns show the same moment, prefer the one with a zone: it cannot be misread.
        let zoned = clocked.first { hasZone($0) && isSameMoment(best, $0) }
        let start = rank(best) == 0 || hasZone(best) ? best : zoned ?? best
        var stop = stop(
            after: start,
            among: hasClock(start) ? times.filter { hasClock($0) || $0[0] == statedStop } : times,
            isNamed: true)
        let isNamed = rank(start) <= 1
        if !isNamed, let pair = measuredPair(among: times) {
            return ["start_time": pair.start, "stop_time": pair.stop]
        }
        // A duration says more about the start than a time that is not named so.
        if stop == nil || !isNamed,
            let (target, column) = duration(of: start, besides: Array(times.joined()))
        {
            let seemsEnd: Bool =
                !isNamed
                && (hints[start[0]].isStop || hasStartRows
                    || hasClock(start) && isEnd(start, of: column, as: target))
            if stop == nil, seemsEnd || start[0] == statedStop {
                stop = start
            }
            var sources = ["start_time": stop ?? start, target: [column]]
            sources["stop_time"] = stop
            return sources
        }
        var sources = ["start_time": start]
        sources["stop_time"] = stop ?? self.stop(after: start, among: times, isNamed: false)
        return sources
    }

    /// Warnings about the chosen time columns. `shown` names a column.
    func warnings(_ sources: [String: [Int]], _ shown: (Int) -> String) -> [String] {
        guard let start = sources["start_time"] else { return [] }
        let stop = sources["stop_time"]
        let others = all.filter { $0 != start && $0 != stop }.prefix(3).map { shown($0[0]) }
        let choice = others.isEmpty ? "" : " Other times: \(others.joined(separator: ", "))."
        let name = start.map(shown).joined(separator: " with ")
        let length = sources.first { RunDuration.isTarget($0.key) }.map { shown($0.value[0]) }
        // A time that is named as the start leaves open only whether another one is the end.
        let isEndKnown: Bool =
            stop.map { $0.contains { $0 == statedStop || hints[$0].isStop } }
            ?? (length != nil || others.isEmpty)
        if start[0] == statedStart || hints[start[0]].isStart, isEndKnown { return [] }
        if stop == start, let length {
            let hasBlanks: Bool = sources.contains { target, columns in
                RunDuration.isTarget(target)
                    && rows.contains { ForeignTime.isBlank($0[columns[0]]) }
            }
            return [
                "\(name) is taken as the end of a run that took \(length). If it is the start, leave out stop_time\(hasBlanks ? " and use --set duration=0s" : "").\(choice)"
            ]
        }
        if let stop {
            return [
                "A run is taken to last from \(name) to \(shown(stop[stop.count - 1])).\(choice)"
            ]
        }
        guard let length else {
            return ["\(name) is taken as the start, and no column as the end or duration.\(choice)"]
        }
        return [
            "\(name) is taken as the start of a run that took \(length). If it is the end, name it as stop_time too.\(choice)"
        ]
    }

    /// A sentence for each unused column with the duration of runs that would have none.
    func lostDurations(_ sources: [String: [Int]], _ shown: (Int) -> String) -> [String] {
        guard let used = sources.first(where: { RunDuration.isTarget($0.key) })?.value.first
        else { return [] }
        let lacking: [[String]] = rows.filter { ForeignTime.isBlank($0[used]) }
        return columns.filter { column in
            hints[column].durationTarget != nil
                && lacking.contains { !ForeignTime.isBlank($0[column]) }
        }.map {
            "Some runs have their duration in \(shown($0)) instead of \(shown(used)), and will have none. Give both one name in the file first."
        }
    }

    /// Two times whose difference stands in a third column. The first 20 rows and 8 times count.
    private func measuredPair(among times: [[Int]]) -> (start: [Int], stop: [Int])? {
        let (rows, times) = (rows.prefix(20), times.prefix(8))
        guard times.count > 1 else { return nil }
        let moments = times.map { source in rows.map { CellTime.seconds(text(source, $0)) } }
        let lengths = columns.filter { !times.joined().contains($0) }.map { column in
            rows.map {
                RunDuration.microseconds($0[column], as: hints[column].durationTarget ?? "duration")
            }
        }
        for (start, begins) in zip(times, moments) {
            for (stop, ends) in zip(times, moments) {
                let spans = zip(begins, ends).map { begin, end in
                    begin.flatMap { begin in end.map { $0 - begin } } ?? 0
                }
                let telling = spans.indices.filter { spans[$0] > 2 }
                let isMeasured = lengths.contains { length in
                    2 * telling.count { abs(Double(length[$0] ?? 0) / 1e6 - spans[$0]) <= 1 }
                        > telling.count
                }
                if isMeasured, 2 * telling.count >= spans.count(where: { $0 != 0 }) {
                    return (start, stop)
                }
            }
        }
        return nil
    }

    /// A row that knows its duration was written after the run, unless its time is named like
    /// `submitted` or `run_id`. The other reading wins if far fewer runs overlap in it.
    private func isEnd(_ time: [Int], of duration: Int, as target: String) -> Bool {
        let runs: [(time: Double, length: Double)] = rows.compactMap { row in
            guard let seconds = CellTime.seconds(text(time, row)),
                let length = RunDuration.microseconds(row[duration], as: target)
            else { return nil }
            return (seconds, Double(length) / 1e6)
        }.sorted { $0.time < $1.time }
        let pairs = zip(runs, runs.dropFirst())
        let hasSeconds: Bool = runs.contains { $0.time.truncatingRemainder(dividingBy: 60) != 0 }
        let precision: Double = hasSeconds ? 1 : 60
        let asStart = pairs.count { $0.length > $1.time - $0.time + precision }
        let asEnd = pairs.count { $1.length > $1.time - $0.time + precision }
        let hint: ColumnHints = hints[time[0]]
        let isEarly: Bool = hint.isBookkeeping && !hint.isModification || hint.words.last == "id"
        return isEarly ? asStart > 4 * asEnd : asEnd <= 4 * asStart
    }

    /// A column of stops that cannot be read, or is empty, must not pass for runs without a length.
    func unusedEnd(besides sources: [String: [Int]]) -> Int? {
        // Unless a time is named as the start, further ones that can be read are about something else.
        let isPaired: Bool = sources["start_time"].map { hints[$0[0]].isStart } ?? false
        let others = all.flatMap { $0.dropFirst(isPaired ? 1 : 0) }
        return columns.first { column in
            !sources.values.joined().contains(column) && !others.contains(column)
                && (hints[column].isStop || hints[column].durationTarget != nil)
                && rows.allSatisfy {
                    ForeignTime.isBlank($0[column]) || $0[column].contains(where: \.isNumber)
                }
                // Counters and plain dates are about the data that a run has handled.
                && (hints[column].durationTarget != nil
                    || !rows.allSatisfy { $0[column].count <= 10 && !$0[column].contains(":") }
                    || rows.allSatisfy { ForeignTime.isBlank($0[column]) })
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
            // `run_date` and `run_time` belong together.
            let isDuration =
                column + 1 < width && hints[column + 1].durationTarget != nil
                && !(hints[column].key.hasPrefix("run")
                    && hints[column + 1].key.hasPrefix("runtime"))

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
            candidates.removeAll { isSameMoment(start, $0) || hasZone($0) != hasZone(start) }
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

    /// Whether it is an id such as `20261124T080000Z` that several steps share.
    private func isBatchID(_ source: [Int]) -> Bool {
        source[0] != statedStart && hints[source[0]].words.last == "id"
            && Set(rows.map { $0[source[0]] }).count < rows.count
    }

    private func hasZone(_ source: [Int]) -> Bool {
        hints[source[0]].isUTC
            || rows.contains { CellTime.time(text(source, $0))?.namesZone == true }
    }

    /// Whether one time only repeats the other, perhaps on the clock of another zone.
    private func isSameMoment(_ first: [Int], _ second: [Int]) -> Bool {
        let gaps: [Double] = rows.prefix(20).compactMap { row in
            CellTime.seconds(text(first, row)).flatMap { begin in
                CellTime.seconds(text(second, row)).map { $0 - begin }
            }
        }
        guard gaps.count > 2 else { return false }
        let offset: Double = (gaps[0] / 1_800).rounded() * 1_800
        let lacksSeconds: Bool = [first, second].contains { time in
            rows.prefix(20).allSatisfy {
                CellTime.seconds(text(time, $0))?.truncatingRemainder(dividingBy: 60) ?? 0 == 0
            }
        }
        let tolerance: Double = lacksSeconds && offset != 0 ? 60 : offset != 0 ? 1 : 0
        return abs(offset) <= 14 * 3_600 && gaps.allSatisfy { abs($0 - offset) <= tolerance }
    }

    private func duration(of start: [Int], besides times: [Int]) -> (target: String, column: Int)? {
        // SQL Server Agent writes 1:30 as 130.
        let isAgent = start.count == 2 && start.allSatisfy { CellTime.isNumber(rows[0][$0]) }
        let named = columns.filter { hints[$0].durationTarget != nil }
        let possible = columns.filter { column in
            hints[column].mayBeDuration && !rows.contains { $0[column].contains(":") }
        }
        return (named + possible).lazy.compactMap { column -> (String, Int)? in
            guard !times.contains(column), !isAgent else { return nil }
            let target = hints[column].durationTarget ?? "duration"
            let cells = rows.map { $0[column] }.filter { !ForeignTime.isBlank($0) }
            let valid = cells.count { RunDuration.microseconds($0, as: target) != nil }
            return 2 * valid > cells.count ? (target, column) : nil
        }.first
    }

    private func text(_ source: [Int], _ row: [String]) -> String {
        row[source[source.count - 1]].isEmpty ? "" : source.map { row[$0] }.joined(separator: " ")
    }
}
