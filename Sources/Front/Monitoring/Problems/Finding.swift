package import Records

/// A problem that a script has now.
package struct Finding: Equatable, Sendable {
    package let problem: ScriptProblem
    package let hostName: [UInt8]
    /// The start of the first failure, of the open run or of the first slow run; or the missed due time.
    package let since: Timestamp
    package let cause: IncidentCause
    /// The newest run on which the problem rests, for `Dismissal`.
    package let newestRun: Sequence

    package init(
        problem: ScriptProblem, hostName: [UInt8], since: Timestamp, cause: IncidentCause,
        newestRun: Sequence
    ) {
        self.problem = problem
        self.hostName = hostName
        self.since = since
        self.cause = cause
        self.newestRun = newestRun
    }
}
