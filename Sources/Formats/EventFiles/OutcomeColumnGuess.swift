import Records

/// Guesses which columns of a table tell how a run ended.
struct OutcomeColumnGuess {
    let rows: [[String]]
    let columns: Range<Int>
    let hints: [ColumnHints]

    /// The columns that the outcome's rules know by their names.
    var deciding: [Int] { columns.filter { hints[$0].decidesOutcome } }

    /// The columns that those rules alone would misjudge, with what stands before their `=` in `--columns`.
    func uses(among free: [Int]) -> [(target: String, column: Int)] {
        let deciding = deciding
        let hasStatus = deciding.contains { column in
            hints[column].key == "success" || rows.contains { StatusWords.isGood($0[column]) }
        }
        let others = hasStatus ? [] : free.filter { !deciding.contains($0) }
        let statuses =
            deciding.filter { free.contains($0) && hasJobStatus($0) } + others.filter(isStatus)
        guard statuses.isEmpty else { return statuses.map { ("outcome", $0) } }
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
            let status = deciding.first(where: isStatus)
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

    /// Whether a status has a value, such as `cancelled`, that decides only for a job.
    private func hasJobStatus(_ column: Int) -> Bool {
        (OutcomeDecision.statusNames + ["outcome"]).contains(hints[column].key)
            && rows.contains {
                StatusWords.outcome(ofJob: $0[column]) != nil
                    && !OutcomeDecision.reportsFailure(status: $0[column])
            }
    }

    /// The status of rows that only announce a run, if there are about as many as others.
    var announcement: String? {
        columns.lazy.filter(isStatus).compactMap { column in
            let begun = rows.map { $0[column] }.filter { $0.lowercased().hasPrefix("start") }
            return 3 * begun.count > rows.count && begun.count < rows.count ? begun.first : nil
        }.first
    }
}
