import EventFiles

/// dbt's `run_results.json`. Its `unique_id` names a model and not a run, and its times stand in a list.
enum DBTResults {
    private static let warnings: [String] = [
        "These are results of dbt, so each model or test becomes a job. dbt gives no time for skipped ones and some failed ones, so these are refused."
    ]

    /// Keeps the user's constants and omissions.
    static func suggestion(_ names: [String], _ options: EventFile.Options) -> Suggestion {
        let omissions: [String] = ["unique_id", "compiled_code"].filter {
            names.contains($0) && !options.omissions.contains($0)
        }
        var uses: [SuggestedMapping.Use] = [
            ("script_name", "unique_id"), ("start_time", "timing.0.started_at"),
            ("duration_s", "execution_time"), ("outcome", "status"),
        ]
        for column in omissions + options.omissions { uses.append(("", column)) }
        var completed: EventFile.Options = options
        completed.constants += ["host_name", "file_name"].filter { options.constant($0) == nil }
            .compactMap { try? EventConstant("\($0)=unknown") }
        (completed.derivesID, completed.keepsOtherColumns) = (true, true)
        return Suggestion(mapping: SuggestedMapping(.named(uses), completed), warnings: warnings)
    }
}
