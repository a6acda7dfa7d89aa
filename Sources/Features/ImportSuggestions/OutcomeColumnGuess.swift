import EventFiles
import Records
import Times

/// Guesses which columns of a table tell how a run ended.
struct OutcomeColumnGuess {
    /// Names that the outcome's rules ignore, for an error and for a log's own notes.
    private static let problem: String = "notes.error_message"
    private static let remark: String = "notes.remark"

    let rows: [[String]]
    let columns: Range<Int>
    let hints: [ColumnHints]

    /// The columns that the outcome's rules know by their names.
    var deciding: [Int] { columns.filter { hints[$0].decidesOutcome } }

    /// Statuses, and the columns that those rules would overlook, with what stands before their `=` in `--columns`.
    func uses(among free: [Int]) -> [(target: String, column: Int)] {
        let deciding = deciding
        let hasStatus = deciding.contains { column in
            ["success", "ok"].contains(hints[column].key) && !rows.contains { $0[column].isEmpty }
                || rows.contains { JobStatus.isGood($0[column]) }
                    && 2 * rows.count { $0[column].isEmpty } <= rows.count
        }
        let others = hasStatus ? [] : free.filter { !deciding.contains($0) }
        // Beside a run's status, a column that only ever says `pending` is about something else.
        let unnamed = others.filter { column in
            (isStatus(column) || isResultOfPart(column))
                && !(deciding.contains(where: hasJobStatus)
                    && rows.allSatisfy {
                        $0[column].isEmpty || JobStatus.isUnfinished($0[column])
                    })
        }
        var statuses = deciding.filter { free.contains($0) && hasJobStatus($0) } + unnamed
        if statuses.isEmpty, !hasStatus { statuses = free.filter(hasHTTPStatus) }
        let all = others.filter { hints[$0].isSuccess && isRunFlag($0) }
        let flags = all.filter { hints[$0].isAboutRun } + all.filter { !hints[$0].isAboutRun }
        let hasVerdict =
            unnamed.contains(where: isStatus) || flags.contains { hints[$0].isAboutRun }
        let signs =
            naming(flags, ["success", "ok"]) + (hasVerdict ? [] : errors(among: others, free: free))
        // The import names the values of a status that it does not know.
        let unknown =
            statuses.isEmpty && deciding.isEmpty
            ? others.filter { column in
                hints[column].isStatus && rows.contains { $0[column].contains(where: \.isLetter) }
            } : []
        return (statuses + unknown).map { ("outcome", $0) } + signs
            + free.filter { isOverruled($0, by: statuses) }.map {
                (hints[$0].key == EventParameter.notes ? Self.remark : Self.problem, $0)
            }
    }

    /// Whether the outcome's rules would fail a run for it, although the log calls that run a success.
    private func isOverruled(_ column: Int, by statuses: [Int]) -> Bool {
        let isText = hints[column].key == EventParameter.notes
        guard isText || ["error", "errors"].contains(hints[column].key) else { return false }
        func has(_ row: [String], _ test: (String) -> Bool) -> Bool {
            statuses.contains { test(row[$0]) }
        }
        func isFailure(_ status: String) -> Bool { JobStatus.outcome(ofJob: status) == .failed }
        // `Completed` calls a run a success only in a log that has another word for a failure.
        let isSuccess =
            isText || rows.contains { has($0, isFailure) }
            ? JobStatus.isGood : StatusWords.isSuccess
        let reports = rows.filter {
            OutcomeDecision.reportsFailure(status: $0[column], isError: !isText)
        }
        return reports.contains { has($0, isSuccess) }
            && reports.allSatisfy { isText || has($0, isSuccess) || has($0, isFailure) }
    }

    private func reportsError(_ cell: String) -> Bool {
        OutcomeDecision.reportsFailure(status: cell, isError: true)
    }

    /// Warnings about the guessed outcomes. `shown` names a column.
    func warnings(among free: [Int], _ shown: (Int) -> String) -> [String] {
        var warnings: [String] = []
        let uses = uses(among: free)
        if let status = announcement {
            warnings.append(
                "Rows with “\(status.abbreviated)” become runs of their own. If other rows end them, remove them first."
            )
        } else if deciding.isEmpty, uses.isEmpty {
            warnings.append(
                "No column seems to say how a run ended, so none counts as failed. If one does, add outcome=COLUMN to --columns, or notes.error=COLUMN for exit codes and errors."
            )
        }
        let used = uses.map(\.column)
        for column in deciding where hints[column].key == "errors" && !used.contains(column) {
            guard rows.contains(where: { reportsError($0[column]) }) else { continue }
            warnings.append(
                "\(shown(column)) fails a run unless it is empty or zero. If it should not, add notes.problems=errors to --columns."
            )
        }
        for column in free where hints[column].key == EventParameter.notes && !used.contains(column)
        {
            let count = rows.count { OutcomeDecision.reportsFailure(status: $0[column]) }
            guard count > 0 else { continue }
            warnings.append(
                "\(shown(column)) fails a run if its text reports an error, as in \(count) of the first \(rows.count) rows. If it should not, add \(Self.remark)=notes to --columns."
            )
        }
        for (target, column) in uses {
            if ["notes.error", "notes.errors"].contains(target), !hints[column].isExitCodeOrError {
                warnings.append(
                    "\(shown(column)) fails a run unless it is empty, zero or false. If it only counts items, leave out \(target)."
                )
            }
            if [Self.problem, Self.remark].contains(target) {
                warnings.append(
                    "\(shown(column)) also reports errors beside successes, so only the status decides. To fail those runs, leave out \(target)."
                )
            }
            // Beside an error, the status is not what fails a run.
            let errors = deciding.filter { hints[$0].isError }
            let plain = rows.filter { row in !errors.contains { reportsError(row[$0]) } }
            let stopped: String? = plain.map { $0[column] }.first {
                target == "outcome" && JobStatus.outcome(ofJob: $0) == .failed
                    && !OutcomeDecision.reportsFailure(status: $0)
            }
            guard let stopped else { continue }
            let warning =
                "Runs with “\(stopped.abbreviated)” count as failed. If they should not, leave out outcome=."
            if !warnings.contains(warning) { warnings.append(warning) }
        }
        return warnings + unknownStatuses(in: uses.filter { $0.target == "outcome" }.map(\.column))
    }

    /// Only the file can say that such runs have failed, and to change it later changes derived ids.
    private func unknownStatuses(in columns: [Int]) -> [String] {
        let words = Set(rows.flatMap { row in columns.map { row[$0] } })
            .filter { $0.contains(where: \.isLetter) && !StatusWords.isStatus($0) }.sorted()
        guard !words.isEmpty else { return [] }
        let named = words.prefix(5).map { "“\($0.abbreviated)”" }.joined(separator: ", ")
        return [
            "Unknown statuses fail no run: \(named)\(words.count > 5 ? " and more" : ""). If one should, replace it with “failed” in the file before the first import."
        ]
    }

    /// Gives the columns those of the names in notes that no column has already.
    private func naming(_ columns: [Int], _ names: [String]) -> [(target: String, column: Int)] {
        let unused = names.filter { name in !hints.contains { $0.key == name } }
        return zip(unused, columns).map { ("notes." + $0, $1) }
    }

    /// Whether it says yes or no about a run. `mails_ok` with 0 and 1 counts items.
    private func isRunFlag(_ column: Int) -> Bool {
        isFlag(column) && (hints[column].isAboutRun || !rows.contains { Int($0[column]) != nil })
    }

    /// Errors or a message among `others`, or an error beside a status among `free`.
    private func errors(among others: [Int], free: [Int]) -> [(target: String, column: Int)] {
        let errors =
            (others + free.filter(explainsStatus)).filter { column in
                hints[column].isError
                    && (!hints[column].countsItems || isRunFlag(column))
                    && !rows.contains { JobStatus.isGood($0[column]) && !isFlag(column) }
            } + others.filter(isSignal)
        if !errors.isEmpty, !hints.contains(where: { $0.key == "error" }) {
            let filled = errors.filter { column in rows.contains { reportsError($0[column]) } }
            return naming(filled + errors.filter { !filled.contains($0) }, ["error", "errors"])
        }
        let message = others.first { column in
            hints[column].isMessage
                && rows.contains { OutcomeDecision.reportsFailure(status: $0[column]) }
        }
        guard let message, deciding.isEmpty else { return [] }
        return [(EventParameter.notes, message)]
    }

    /// Whether it has the signal that killed a run, whose exit code may then be 0, as in GNU parallel's log.
    private func isSignal(_ column: Int) -> Bool {
        hints[column].key == "signal" && hints.contains(where: \.isExitCode)
            && rows.allSatisfy { $0[column].isEmpty || UInt8($0[column]) ?? .max <= 64 }
            && 2 * rows.count { reportsError($0[column]) } < rows.count
    }

    /// Whether its errors stand only beside statuses that are not good, some of which decide nothing.
    private func explainsStatus(_ column: Int) -> Bool {
        guard hints[column].isExitCodeOrError, !hints[column].decidesOutcome,
            let status = deciding.first(where: hasJobStatus)
        else { return false }
        let statuses = rows.filter { reportsError($0[column]) }.map { $0[status].lowercased() }
        return statuses.contains { !StatusWords.isStatus($0) }
            && !statuses.contains {
                JobStatus.isGood($0) || $0.contains("skip") || $0.contains("warn")
            }
    }

    /// Whether a good run has no value in the column of ends, and every row without one has a known status.
    /// A status that is not known counts as good if it mostly stands beside an end.
    func hasFinishedRuns(without end: Int) -> Bool {
        let statuses = columns.filter {
            hasJobStatus($0) || hints[$0].isSuccess && hints[$0].isAboutRun && isFlag($0)
        }
        func words(hasEnd: Bool) -> [[String]] {
            rows.filter { ForeignTime.isBlank($0[end]) != hasEnd }.map { row in
                statuses.map { row[$0] }.filter { !$0.isEmpty }
            }
        }
        let (open, ended) = (words(hasEnd: false), words(hasEnd: true))
        func isGood(_ word: String) -> Bool {
            JobStatus.isGood(word)
                || !StatusWords.isStatus(word)
                    && ended.count { $0.contains(word) } > open.count { $0.contains(word) }
        }
        return open.contains { $0.contains(where: isGood) }
            && open.allSatisfy { $0.contains { isGood($0) || StatusWords.isStatus($0) } }
    }

    func isFlag(_ column: Int) -> Bool {
        rows.allSatisfy {
            ["", "true", "false", "yes", "no", "0", "1"].contains($0[column].lowercased())
        }
    }

    /// Whether most of its values are words such as `OK` and `FAILED`.
    func isStatus(_ column: Int) -> Bool {
        let mayBeState = ["", "status", "state", "health", "result"].contains(
            hints[column].words.last ?? "")
        let cells = rows.map { $0[column] }.filter {
            !["", "true", "false", "no"].contains($0.lowercased())
                && (mayBeState || !JobStatus.isAboutReach($0))
        }
        return 2 * cells.count { StatusWords.isShort($0) && StatusWords.isStatus($0) } > rows.count
    }

    /// Whether it is named like `upload_result`, and has a failure.
    private func isResultOfPart(_ column: Int) -> Bool {
        ["status", "result"].contains(hints[column].words.last)
            && rows.contains {
                StatusWords.isShort($0[column])
                    && OutcomeDecision.reportsFailure(status: $0[column])
            }
    }

    private func hasHTTPStatus(_ column: Int) -> Bool {
        hints[column].mayBeHTTPStatus && rows.contains { $0[column] == "200" }
            && 2 * rows.count { (200..<600).contains(Int($0[column]) ?? 0) } > rows.count
    }

    /// Whether it is named as a status, and has a known one.
    private func hasJobStatus(_ column: Int) -> Bool {
        (OutcomeDecision.statusNames + ["outcome"]).contains(hints[column].key)
            && rows.contains { StatusWords.isStatus($0[column]) }
    }

    /// The status of rows that only announce a run, if there are about as many as others.
    var announcement: String? {
        func cells(_ column: Int, with words: Set<Substring>) -> [String] {
            rows.map { $0[column] }.filter {
                !words.isDisjoint(with: $0.prefix(40).lowercased().split { !$0.isLetter })
            }
        }
        return columns.lazy.compactMap { column in
            // `Start of day` is a job, and `Failed to start` has ended.
            let begun = cells(column, with: ["start", "started", "starting"]).filter {
                JobStatus.outcome(ofJob: $0) != .failed && !$0.lowercased().hasPrefix("start ")
            }
            guard 4 * begun.count > rows.count, begun.count < rows.count else { return nil }
            let ends: Set<Substring> = [
                "end", "ended", "complete", "completed", "finished", "done",
            ]
            return isStatus(column) || !cells(column, with: ends).isEmpty ? begun.first : nil
        }.first
    }
}
