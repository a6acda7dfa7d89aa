import Records

/// Guesses which columns of a table tell how a run ended.
struct OutcomeColumnGuess {
    let rows: [[String]]
    let columns: Range<Int>
    let hints: [ColumnHints]

    /// The columns that the outcome's rules know by their names.
    var deciding: [Int] { columns.filter { hints[$0].decidesOutcome } }

    /// Statuses, and the columns that those rules would overlook, with what stands before their `=` in `--columns`.
    func uses(among free: [Int]) -> [(target: String, column: Int)] {
        let deciding = deciding
        let hasStatus = deciding.contains { column in
            hints[column].key == "success" || rows.contains { StatusWords.isGood($0[column]) }
        }
        let others = hasStatus ? [] : free.filter { !deciding.contains($0) }
        let unnamed = others.filter(isStatus)
        let statuses = deciding.filter { free.contains($0) && hasJobStatus($0) } + unnamed
        return statuses.map { ("outcome", $0) }
            + (unnamed.isEmpty ? otherSigns(others, free: free) : [])
    }

    /// What is open about the outcomes. `shown` names a column.
    func doubts(among free: [Int], _ shown: (Int) -> String) -> [String] {
        var doubts: [String] = []
        if let status = announcement {
            doubts.append(
                "Rows with “\(status.abbreviated)” become runs that never end. If other rows end them, remove them first."
            )
        } else if deciding.isEmpty, uses(among: free).isEmpty {
            doubts.append(
                "No column seems to say how a run ended, so none counts as failed. In --columns, outcome= takes a status, and notes.error= an exit code or error."
            )
        }
        for (target, column) in uses(among: free) {
            if target == "notes.error", !hints[column].isExitCodeOrError {
                doubts.append(
                    "\(shown(column)) fails a run wherever it is not zero. If it only counts items, leave out notes.error."
                )
            }
            let stopped: String? = rows.map { $0[column] }.first {
                target == "outcome" && StatusWords.outcome(ofJob: $0) == .failed
                    && !OutcomeDecision.reportsFailure(status: $0)
            }
            guard let stopped else { continue }
            doubts.append(
                "Runs with “\(stopped.abbreviated)” count as failed. If they should not, leave out outcome=."
            )
        }
        return doubts
    }

    /// Flags of success, an error or a message among `others`, or an error beside a status among `free`.
    private func otherSigns(_ others: [Int], free: [Int]) -> [(target: String, column: Int)] {
        let flags = others.filter { hints[$0].isSuccess && isFlag($0) }
        if let first = flags.first {
            return [("notes.success", first)]
                + zip(["notes.ok"], flags.dropFirst()).map { ($0, $1) }
        }
        let error = (others + free.filter(explainsStatus)).first { column in
            hints[column].isError
                && !rows.contains { StatusWords.isGood($0[column]) && !isFlag(column) }
        }
        if let error, !hints.contains(where: { $0.key == "error" }) {
            return [("notes.error", error)]
        }
        let message = others.first { column in
            hints[column].isMessage
                && rows.contains { OutcomeDecision.reportsFailure(status: $0[column]) }
        }
        guard let message, deciding.isEmpty else { return [] }
        return [(EventParameter.notes, message)]
    }

    /// Whether its errors stand only beside statuses that are not good, some of which decide nothing.
    private func explainsStatus(_ column: Int) -> Bool {
        guard hints[column].isExitCodeOrError, !hints[column].decidesOutcome,
            let status = deciding.first(where: hasJobStatus)
        else { return false }
        let statuses = rows.filter {
            OutcomeDecision.reportsFailure(status: $0[column], isError: true)
        }
        .map { $0[status].lowercased() }
        return statuses.contains { !StatusWords.isStatus($0) }
            && !statuses.contains {
                StatusWords.isGood($0) || $0.contains("skip") || $0.contains("warn")
            }
    }

    func isFlag(_ column: Int) -> Bool {
        rows.allSatisfy {
            ["", "true", "false", "yes", "no", "0", "1"].contains($0[column].lowercased())
        }
    }

    /// Whether most of its values are words such as `OK` and `FAILED`.
    func isStatus(_ column: Int) -> Bool {
        let cells = rows.map { $0[column] }.filter {
            !["", "true", "false", "no"].contains($0.lowercased())
        }
        return 2 * cells.count { StatusWords.isShort($0) && StatusWords.isStatus($0) } > rows.count
    }

    /// Whether it is named as a status, and has a known one.
    private func hasJobStatus(_ column: Int) -> Bool {
        (OutcomeDecision.statusNames + ["outcome"]).contains(hints[column].key)
            && rows.contains { StatusWords.isStatus($0[column]) }
    }

    /// The status of rows that only announce a run, if there are about as many as others.
    var announcement: String? {
        columns.lazy.filter(isStatus).compactMap { column in
            let begun = rows.map { $0[column] }.filter { $0.lowercased().hasPrefix("start") }
            return 3 * begun.count > rows.count && begun.count < rows.count ? begun.first : nil
        }.first
    }
}
