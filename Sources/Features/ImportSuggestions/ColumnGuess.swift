import Bytes
import EventFiles
import Records
import Times

// Invariants: suggested flags were tried on the first rows. They name only parameters of an event's
// content, and never a time as its id.

/// Guesses from the first rows of a table which flags would read it.
struct ColumnGuess {
    private static let names: [String] = ["script_name", "host_name", "file_name"]
    /// The parameters that can be suggested, in the order in which `--columns` lists them.
    private static let parameters: [String] =
        [EventParameter.uniqueID] + names + EventParameter.times + RunDuration.units.map(\.name)
    private static let idKeys: [String] = [
        "uniqueid", "primarykey", "uuid", "id", "pk", "recordid", "logid", "serial",
    ]

    /// Columns that change with each export, and must not be part of a derived id.
    private static let rowNumberKeys: [String] = ["row", "rowno", "rownumber", "index", "zeile"]
    static let secretKeys: [String] = ["password", "passwort", "secret", "apikey"]

    private let sample: TableSample
    private let options: EventFile.Options
    private let table: TableShape
    private let keys: [String]
    private let hints: [ColumnHints]
    var separator: UInt8 { table.separator }
    var header: TableSample.Row? { table.header }
    private var rows: [[String]] { table.rows }
    private var width: Int { rows[0].count }
    private var columns: Range<Int> { 0..<min(width, TableShape.columnLimit) }

    /// nil if no rows have a date.
    init?(_ sample: TableSample, _ options: EventFile.Options) {
        guard let table = TableShape(sample) else { return nil }
        (self.sample, self.options, self.table) = (sample, options, table)
        let names = table.header?.cells ?? Array(repeating: "", count: table.rows[0].count)
        let keys = names.map { ColumnKey($0).text }
        self.keys = keys
        // `Hosts::Name` differs from `Scripts::Name` only by its table.
        let isQualified = keys.count { $0 == "name" } > 1
        hints = zip(names, keys).prefix(TableShape.columnLimit + 2).map {
            ColumnHints($0, isQualified: isQualified && $1 == "name")
        }
    }

    /// nil if no guess works.
    func suggestion() -> Suggestion? {
        guard let sources = sources(), let mapping = mapping(sources) else { return nil }
        let all = warnings(sources, mapping) + cautions(sources, mapping)
        return Suggestion(mapping: mapping, warnings: all)
    }

    private func mapping(_ sources: [String: [Int]]) -> SuggestedMapping? {
        // The columns of an export have their meanings; a missing one cannot be guessed.
        func isExport(_ names: [String]) -> Bool {
            ExportRows(header: names, isResumed: false) != nil
        }
        guard !isExport(header?.cells ?? []) else { return nil }
        var trial: EventFile.Options = completed(sources)
        func found(_ names: SuggestedMapping.Columns) -> TableColumns? {
            trial.columns = try? ColumnNames(names.text, options.parameters)
            guard trial.columns != nil,
                let columns: TableColumns = try? TableColumns.find(sample, trial),
                columns.separator == separator, columns.layout.width == width,
                columns.start <= table.firstRowStart,
                !isExport(columns.names)
            else { return nil }
            // A column may get a parameter by its name alone.
            let isUsable: Bool = columns.layout.fields.allSatisfy {
                sources[$0.parameter.name] != nil || suits($0.columns[0], $0.parameter.name)
            }
            return isUsable ? columns : nil
        }
        if let header, let names = byName(sources, header),
            found(names)?.start == header.end
        {
            return SuggestedMapping(names, trial)
        }
        // Without its name, a token or a column to leave out would be recorded like any other.
        if keys.contains(EventParameter.token) || !omissions.isEmpty {
            trial.keepsOtherColumns = false
        }
        let names = inOrder(sources)
        guard let start: Int = found(names)?.start else { return nil }
        guard let bodyStart = table.bodyStart, start < bodyStart else {
            return SuggestedMapping(names, trial)
        }
        return SuggestedMapping(names, trial, fromLine: sample.line(at: bodyStart))
    }

    /// The columns that the user has left out, and those that are named like a secret.
    private var omissions: [String] {
        let stated: [String] = options.omissions
        let statedKeys: [String] = stated.map { ColumnKey($0).text }
        return (stated + Self.secretKeys.filter { !statedKeys.contains($0) })
            .filter { keys.contains(ColumnKey($0).text) }
    }

    /// The user's options, with whatever the columns do not supply for every row.
    private func completed(_ sources: [String: [Int]]) -> EventFile.Options {
        func isLacking(_ name: String) -> Bool {
            guard let column: Int = sources[name]?.first else { return true }
            return rows.contains { $0[column].isEmpty }
        }
        var completed: EventFile.Options = options
        completed.constants += Self.names.filter { isLacking($0) && options.constant($0) == nil }
            .compactMap { name in
                let value = name == "script_name" ? logName : nil
                return try? EventConstant("\(name)=\(value ?? "unknown")")
            }
        if hasRunsWithoutEnd(sources),
            options.constant("duration") == nil, options.constant("stop_time") == nil
        {
            completed.constants += (try? EventConstant("duration=0s")).map { [$0] } ?? []
        }
        completed.derivesID = isLacking(EventParameter.uniqueID)
        completed.keepsRepeats =
            options.keepsRepeats
            || completed.derivesID && !options.mayGrow && Set(rows).count < rows.count
        completed.keepsOtherColumns = Set(sources.values.joined()).count < width
        return completed
    }

    /// Whether runs that have finished would count as running, unless they all get a duration.
    private func hasRunsWithoutEnd(_ sources: [String: [Int]]) -> Bool {
        (Self.end(in: sources) ?? times.unusedEnd(besides: sources))
            .map(outcomes.hasFinishedRuns(without:)) ?? true
    }

    /// The column that says how long a run took, or when it stopped.
    private static func end(in sources: [String: [Int]]) -> Int? {
        (sources.first { RunDuration.isTarget($0.key) }?.value ?? sources["stop_time"])?.last
    }

    private var logName: String? {
        options.path.map(LogName.of(absolutePath:)).flatMap { Self.fits($0) ? $0 : nil }
    }

    // MARK: Writing

    /// nil if a column cannot be named.
    private func byName(_ sources: [String: [Int]], _ header: TableSample.Row) -> SuggestedMapping
        .Columns?
    {
        var parts: [SuggestedMapping.Use] = []
        for parameter in Self.parameters {
            guard let columns: [Int] = sources[parameter] else { continue }
            let names: [String] = columns.compactMap { name(of: $0, header) }
            let joined: String = names.joined(separator: "+")
            guard names.count == columns.count,
                columns.count == 1 || !keys.contains(ColumnKey(joined).text)
            else { return nil }
            parts.append((parameter, joined))
        }
        for (target, column) in otherUses(besides: Set(sources.values.joined())) {
            if let name: String = name(of: column, header) { parts.append((target, name)) }
        }
        return .named(parts + omissions.map { (target: "", column: $0) })
    }

    /// The column's name for `--columns`; nil if it cannot be written there.
    private func name(of column: Int, _ header: TableSample.Row) -> String? {
        let full: String = header.cells[column]
        let isAmbiguous: Bool = keys.count { $0 == keys[column] } > 1
        // Punctuation does not count in a name, and a comma would end it.
        let name: String =
            isAmbiguous && !full.contains { ",=+".contains($0) }
            ? full
            : ColumnKey.field(of: full).split { !$0.isLetter && !$0.isNumber && !"_.".contains($0) }
                .joined(separator: " ")
        let isPlain: Bool = name.unicodeScalars.allSatisfy {
            ![.format, .control].contains($0.properties.generalCategory)
        }
        let isSame: Bool = !keys[column].isEmpty && ColumnKey(name).text == keys[column]
        return isPlain && isSame && name.abbreviated == name ? name : nil
    }

    /// Columns that `--other-to-notes` alone would get wrong, with what stands before their `=`.
    private func otherUses(besides used: Set<Int>) -> [(target: String, column: Int)] {
        let omitted: [String] = omissions.map { ColumnKey($0).text }
        let free: [Int] = columns.filter { !used.contains($0) && !omitted.contains(keys[$0]) }
        let rowNumber: Int? = free.first { column in
            Self.rowNumberKeys.contains(keys[column])
                && zip(rows, rows.dropFirst()).allSatisfy { above, row in
                    UInt32(above[column]).map { Int($0) + 1 } == Int(row[column]) ?? -1
                }
        }
        // FileMaker's Get ( ApplicationVersion ) is no slug.
        let application: Int? = free.first { column in
            keys[column] == "application"
                && rows.contains { $0[column].contains { $0.isUppercase || " .".contains($0) } }
        }
        let uses = outcomes.uses(among: free)
        let statuses: [Int] = uses.filter { $0.target == "outcome" }.map(\.column)
        // As outcomes, several statuses all get the name `status`. A further column is read only if it is named.
        let named: [Int] =
            statuses.filter { statuses.count > 1 && !hints[$0].decidesOutcome }
            + table.further.suffix(1).filter { last in
                free.contains(last) && !uses.contains { $0.column == last }
            }
        return uses
            + named.compactMap { column in
                header.flatMap { name(of: column, $0) }.map { ("notes." + $0, column) }
            }
            + [
                ("notes.Application", application), ("notes.filename", dataFileColumn),
                ("", rowNumber),
            ]
            .compactMap { target, column in column.map { (target, $0) } }
    }

    /// A column has one name here. A stop in one column takes the date of its start by itself.
    private func inOrder(_ sources: [String: [Int]]) -> SuggestedMapping.Columns {
        var names: [String] = Array(repeating: "", count: width)
        for parameter in Self.parameters {
            for column in sources[parameter] ?? [] where names[column].isEmpty {
                names[column] = parameter
            }
        }
        for (target, column) in outcomes.uses(among: columns.filter { names[$0].isEmpty })
        where header == nil {
            names[column] = target
        }
        return .inOrder(names)
    }

    // MARK: Guessing

    private var times: TimeColumnGuess {
        TimeColumnGuess(
            rows: rows, columns: columns, hints: hints, hasHeader: header != nil,
            statedStart: stated("start_time"), statedStop: stated("stop_time"),
            hasStartRows: outcomes.announcement != nil)
    }

    private var outcomes: OutcomeColumnGuess {
        OutcomeColumnGuess(rows: rows, columns: columns, hints: hints)
    }

    private func jobs(among free: [Int]) -> JobColumnGuess {
        let start: [Int] = times.sources()?["start_time"] ?? []
        let moments = rows.map { row in
            CellTime.seconds(start.map { row[$0] }.joined(separator: " "))
        }
        return JobColumnGuess(
            rows: rows, moments: moments, hints: hints, free: free, isText: isJobName)
    }

    /// Warnings about the choices of columns that the sampled rows cannot confirm.
    private func warnings(_ sources: [String: [Int]], _ mapping: SuggestedMapping) -> [String] {
        var sources = sources
        // A list of all columns gives each only one use.
        if sources["stop_time"] == sources["start_time"], case .inOrder = mapping.columns {
            sources["stop_time"] = nil
        }
        func shown(_ column: Int) -> String {
            let name = keys[column].isEmpty ? "column \(column + 1)" : header?.cells[column] ?? ""
            let cell =
                rows.map { $0[column] }.first { !$0.isEmpty }?.prefix(200).split(
                    whereSeparator: \.isWhitespace
                ).joined(separator: " ") ?? ""
            return "\(name.abbreviated) (“\(cell.count > 32 ? cell.prefix(31) + "…" : cell)”)"
        }
        let free = columns.filter { !sources.values.joined().contains($0) }
        let omitted = omissions.map { ColumnKey($0).text }
        let name: Int? = sources["script_name"]?.first
        let timed = Set(times.all.joined())
        let jobs = jobs(
            among: columns.filter {
                $0 == name
                    || free.contains($0) && !timed.contains($0) && !omitted.contains(keys[$0])
            })
        let others = jobs.columns.filter { $0 != name }
        let choice =
            others.isEmpty ? "" : " Others: \(others.prefix(3).map(shown).joined(separator: ", "))."
        var warnings: [String] = []
        if let name {
            if rows.count > 3, isNumbered(name) {
                warnings.append(
                    "\(shown(name)) differs in almost every row, so each run becomes a job of its own.\(choice)"
                )
            } else if name != stated("script_name") {
                let count: Int = Set(rows.map { $0[name] }).count
                let spread = count > 1 ? " The first \(rows.count) rows have \(count) names." : ""
                warnings.append(
                    "\(shown(name)) is taken as the job's name.\(choice)\(spread) If all rows are one job, take script_name out of --columns and add --set script_name=NAME, before the first import."
                )
            }
            let blanks: Int = rows.count { $0[name].isEmpty }
            if blanks > 0, options.constant("script_name") == nil {
                warnings.append(
                    "\(shown(name)) is empty in \(blanks) of the first \(rows.count) rows. Such rows get script_name=\(logName ?? "unknown")."
                )
            }
        } else if options.constant("script_name") == nil {
            warnings.append(
                "No column seems to name the job, so all rows get script_name=\(logName ?? "unknown").\(choice)"
            )
        }
        for (parameter, noun) in [("host_name", "host"), ("file_name", "file")] where header == nil
        {
            guard let column = sources[parameter]?.first, column != stated(parameter) else {
                continue
            }
            warnings.append("\(shown(column)) is taken as the \(noun).")
        }
        if Self.end(in: sources) == nil, let column = times.unusedEnd(besides: sources) {
            let effect =
                completed(sources).constant("duration") == nil
                ? "count as running. If they have finished, add --set duration=0s"
                : "all get the same duration"
            warnings.append(
                "\(shown(column)) looks like an end or duration, but cannot be used, so runs \(effect)."
            )
        }
        return warnings + times.warnings(sources, shown) + times.lostDurations(sources, shown)
            + outcomes.warnings(among: free, shown)
    }

    /// Warnings about mistakes that are hard to correct once the rows are recorded.
    private func cautions(_ sources: [String: [Int]], _ mapping: SuggestedMapping) -> [String] {
        let start = sources["start_time"] ?? []
        var warnings: [String] = []
        let written: String = start.map { rows[0][$0] }.joined(separator: " ")
        let time: String = ForeignTime.native(written, zones: options.zones)
        if let zone = CellTime.unknownZone(of: time) {
            warnings.append(
                "Daybook cannot tell which zone \(zone) is, so it will refuse these rows. Replace it in the file with an offset such as +05:30."
            )
        }
        if let column = sources["duration_s"]?.first, hints[column].durationTarget != "duration_s" {
            warnings.append(
                "Durations without a unit are taken as seconds. If they are not, replace duration_s by duration_ms, duration_min or duration_h."
            )
        }
        warnings += table.warnings
        if let line = mapping.fromLine {
            warnings.append(
                "The lines above line \(line) are not imported. Check that they have no runs.")
        }
        if mapping.setsZeroDuration, Self.end(in: sources) != nil {
            warnings.append(
                "Finished runs without an end or a duration are recorded as taking 0 s.")
        }
        if mapping.keepsRepeats, !options.keepsRepeats {
            warnings.append(
                "Some rows seem identical, and count as runs of their own. If they were logged twice, leave out --keep-repeats."
            )
        }
        if mapping.derivesID, !mapping.constants.isEmpty {
            warnings.append(
                "Check the names of job, host and file below. If you change them after an import, the rows may be recorded twice. Another log with the same three names counts as the same job."
            )
        }
        return warnings
    }

    /// The columns of each parameter that has any.
    private func sources() -> [String: [Int]]? {
        guard var sources = times.sources() else { return nil }
        if let column = sources["duration"]?.first,
            rows.contains(where: { !$0[column].isEmpty && RunDuration.lacksUnit($0[column]) })
        {
            sources["duration_s"] = sources.removeValue(forKey: "duration")
        }
        let timed = Set(times.all.joined()).union(sources.values.joined())
        let omitted = omissions.map { ColumnKey($0).text }
        var free: [Int] = columns.filter { !timed.contains($0) && !omitted.contains(keys[$0]) }
        func take(_ parameter: String, _ column: Int?) {
            guard sources[parameter] == nil, let column else { return }
            sources[parameter] = [column]
            free.removeAll { $0 == column }
        }
        for name in [EventParameter.uniqueID] + Self.names
        where name != "file_name" || dataFileColumn == nil {
            take(name, stated(name).flatMap { !timed.contains($0) && suits($0, name) ? $0 : nil })
        }
        if !options.derivesID { take(EventParameter.uniqueID, id(among: free)) }
        let open: [String] = Self.names.filter { options.constant($0) == nil }
        if header == nil, open.contains("file_name") {
            take("file_name", free.first { isName($0) && rows[0][$0].hasSuffix(".fmp12") })
        }
        for name in open {
            if name == "script_name", header != nil {
                take(name, jobs(among: free).best)
                continue
            }
            let column: Int? = free.first { column in
                (header == nil ? mayName(column, name) : hints[column].names(name))
                    && isJobName(column) && !(name == "file_name" && hasDataFiles(column))
                    && 2 * rows.count { ForeignTime.isBlank($0[column]) } <= rows.count
            }
            take(name, column)
        }
        return sources
    }

    /// The column that the user's flag or the header gives to a parameter.
    private func stated(_ parameter: String) -> Int? {
        if case .inOrder(let targets)? = options.columns, targets.count == width {
            return targets.firstIndex { $0?.parameter == parameter }
        }
        let name: String? = options.assignments.first { $0.target?.parameter == parameter }?.column
        if let name, let exact: Int = header?.cells.firstIndex(of: name) { return exact }
        let wanted: [String] = [name, parameter].compactMap { $0 }.map { ColumnKey($0).text }
        return wanted.compactMap { $0.isEmpty ? nil : keys.firstIndex(of: $0) }.first
    }

    /// A column that evidently is the table's key. A wrong guess would make revisions of different
    /// rows, and so would serial numbers with those of another table.
    private func id(among free: [Int]) -> Int? {
        let candidates: [Int] =
            header == nil
            ? free.filter { $0 == 0 && width >= 5 && rows.count > 1 }
            : Self.idKeys.compactMap { key in free.first { keys[$0] == key } }
        return candidates.first { column in
            let cells: [String] = rows.map { $0[column] }
            return Set(cells).count == cells.count
                && !cells.contains { RowConversion.isSerial(Array($0.utf8)) }
                && cells.allSatisfy { cell in
                    Self.fits(cell) && cell.utf8.allSatisfy { $0 > 0x20 && $0 < 0x7F }
                        && (header != nil || cell.contains { $0.isNumber })
                }
        }
    }

    /// Whether every cell of a column is empty, or a value for the parameter.
    private func suits(_ column: Int, _ parameter: String) -> Bool {
        rows.map { $0[column] }.allSatisfy { cell in
            if cell.isEmpty || parameter == EventParameter.notes { return true }
            if EventParameter.times.contains(parameter) {
                return CellTime.time(cell) != nil || ForeignTime.isBlank(cell)
            }
            guard parameter == EventParameter.uniqueID else { return Self.fits(cell) }
            return Self.fits(cell) && CellTime.time(cell) == nil
                && !cell.utf8.contains { $0 < 0x20 }
        }
    }

    /// A sentence is a message, and no host or file.
    private func mayName(_ column: Int, _ parameter: String) -> Bool {
        let isShort = rows.allSatisfy { $0[column].count { $0 == " " } < 3 }
        return (parameter == "script_name" || isShort) && !isIdentifier(column)
    }

    /// Whether it has the files that runs have worked on. As `file_name`, each would make a job of its own.
    private func hasDataFiles(_ column: Int) -> Bool {
        rows.contains { row in
            let ending =
                row[column].lowercased().split(separator: ".").dropFirst()
                .last { $0.first?.isLetter == true } ?? ""
            return (1...7).contains(ending.count) && !ending.contains(" ")
                && !["fmp12", "fp7", "fmpur"].contains(ending)
        }
    }

    /// Such a column that only by chance is called `file_name`, in a header that is not meant for Daybook.
    private var dataFileColumn: Int? {
        guard options.columns == nil, !keys.contains("scriptname") else { return nil }
        return keys.firstIndex(of: "filename").flatMap { hasDataFiles($0) ? $0 : nil }
    }

    private func isIdentifier(_ column: Int) -> Bool { rows.count > 10 && isNumbered(column) }

    private func isNumbered(_ column: Int) -> Bool {
        JobColumnGuess.areNumbered(rows.map { $0[column] })
    }

    /// Whether it could name a script, host or file. Each run may have an id of its own, but no name.
    private func isJobName(_ column: Int) -> Bool {
        let cells = rows.map { $0[column] }
        let isID =
            keys[column].hasSuffix("id") && isNumbered(column)
            || cells.allSatisfy { $0.count >= 16 && $0.allSatisfy { $0.isHexDigit || $0 == "-" } }
        return isName(column) && !isID && !cells.allSatisfy(JobStatus.isAboutReach)
            && !outcomes.isStatus(column) && !outcomes.isFlag(column)
    }

    private func isName(_ column: Int) -> Bool {
        let cells = rows.map { $0[column] }.filter { header == nil || !$0.isEmpty }
        return cells.allSatisfy(Self.fits)
            && 10 * cells.count { !$0.contains(where: \.isLetter) } <= cells.count
            && cells.contains { !ForeignTime.isBlank($0) && $0.contains(where: \.isLetter) }
    }

    private static func fits(_ cell: String) -> Bool {
        (1...Limits.shortStringBytes).contains(cell.utf8.count)
            && !RowConversion.isRounded(ArraySlice(cell.utf8))
    }
}
