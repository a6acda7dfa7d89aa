/// dbt's `run_results.json`. Its `unique_id` names a model and not a run, and its times stand in a list.
enum DBTResults {
    static let doubts: [String] = [
        "These are results of dbt, so each model or test becomes a job. dbt gives no time for skipped ones and some failed ones, so these are refused."
    ]

    /// Whether objects with these members are results of dbt.
    static func matches(_ names: [String]) -> Bool {
        ["unique_id", "status", "timing", "execution_time"].allSatisfy(names.contains)
    }

    /// The words of a command line, with the user's constants and omissions.
    static func flags(_ names: [String], _ options: EventFile.Options) -> [String] {
        let omissions: [String] = ["unique_id", "compiled_code"].filter {
            names.contains($0) && !options.omissions.contains($0)
        }
        let columns: String =
            "script_name=unique_id,start_time=timing.0.started_at,duration_s=execution_time,outcome=status"
            + (omissions + options.omissions).map { ",=\($0)" }.joined()
        var completed: EventFile.Options = options
        completed.constants += ["host_name", "file_name"].filter { options.constant($0) == nil }
            .compactMap { try? EventConstant("\($0)=unknown") }
        (completed.derivesID, completed.keepsOtherColumns) = (true, true)
        return ColumnGuess.words(columns, completed)
    }
}
