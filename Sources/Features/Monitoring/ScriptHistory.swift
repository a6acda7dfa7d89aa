package import PeerWire
package import Records

/// The recent runs of one script on one host.
package struct HostHistory: Equatable, Sendable {
    package let hostName: [UInt8]
    /// The newest revision of each, in ascending order of starts and then of sequences. All have a start.
    /// Between the first and the last none is missing. One whose start arrived after its stop has the
    /// duration and the result of that stop.
    package var runs: [CountedRun]
    /// The newest `next_due` among its last runs, and the start of the run that announced it.
    package var nextDue: Timestamp?
    package var announcedAt: Timestamp?
    /// The open runs that are known to have been pinged with a `rid`.
    var identifiedStarts: [Sequence] = []
    /// `RunNotes.overlap` of its last results, if it has an open run.
    var overlaps: [Sequence: Int] = [:]

    package init(
        hostName: [UInt8], runs: [CountedRun], nextDue: Timestamp? = nil,
        announcedAt: Timestamp? = nil
    ) {
        self.hostName = hostName
        self.runs = runs
        self.nextDue = nextDue
        self.announcedAt = nextDue == nil ? nil : announcedAt ?? runs.last?.startedAt
    }

    func mayBeRetried(_ run: CountedRun, of script: ScriptKey) -> Bool {
        script.fileName == RetriedStart.fileName && !identifiedStarts.contains(run.sequence)
    }

    func nextDue(of run: CountedRun) -> Timestamp? { run.startedAt == announcedAt ? nextDue : nil }
}

/// The recent runs of one script.
package struct ScriptHistory: Equatable, Sendable {
    package let key: ScriptKey
    /// In ascending order of names. Each has a run.
    package var hosts: [HostHistory]

    package init(key: ScriptKey, hosts: [HostHistory]) {
        self.key = key
        self.hosts = hosts
    }
}
