package import Records

/// A problem that a job has now.
package struct Finding: Equatable, Sendable {
    package let problem: ScriptProblem
    /// That of `newestRun`.
    package let hostName: [UInt8]
    /// The start of the first failure, of the open run or of the first slow run; or the missed due time.
    package let since: Timestamp
    package let cause: IncidentCause
    /// The newest run on which the problem rests, for `Dismissal`.
    package let newestRun: Sequence
    /// Whether it is of all hosts that have no expectation of their own.
    package var isShared: Bool = false
    /// Whether a failing job has a successful run that started after the first failed one. That
    /// failure was reported late.
    package var hasLaterSuccess: Bool = false
    /// The expectation that an overdue job has missed.
    package var expectation: Expectation?
    package var dismissal: DismissalScope?
    /// The incidents about it.
    package var incidents: [Incident] = []
    /// Whether only its incidents know of it, because their monitors have other rules.
    package var isOfMonitor: Bool = false
}
