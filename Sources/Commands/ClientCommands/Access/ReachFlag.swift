import CommandLine

extension Flag {
    /// `--reach`, of tokens and roles.
    static func reach(_ summary: String) -> Flag { .value("reach", "REACH", summary) }

    /// The value of `--reach`: "own", "all", or nil if the flag is absent.
    static func reach(_ arguments: Arguments) throws(UsageError) -> String? {
        guard let reach = arguments.value("reach") else { return nil }
        guard reach == "own" || reach == "all" else {
            throw UsageError("--reach must be own or all, not \"\(reach)\"")
        }
        return reach
    }
}
