import PeerWire
import Records

/// A start ping without `rid` that its client sent twice. Both are stored, and the end closes the later.
package enum RetriedStart {
    /// The file name of pinged runs.
    package static let fileName: [UInt8] = Array("ping".utf8)
    /// The end of the unique_id of a run that was pinged without `rid`.
    package static let idSuffix: [UInt8] = Array("00000000".utf8)
    /// The time within which a retry comes. `curl -m 10 --retry 3` needs 37 seconds.
    private static let microseconds: Int = 45 * MonitorPeriod.second

    static func hasRunID(_ uniqueID: [UInt8]) -> Bool {
        uniqueID.starts(with: fileName) && !uniqueID.suffix(idSuffix.count).elementsEqual(idSuffix)
    }

    /// The open runs among a host's last that are worth reading to see whether they have a `rid`.
    static func candidates(among runs: [CountedRun], of script: ScriptKey) -> [Sequence] {
        guard script.fileName == fileName else { return [] }
        return runs.suffix(JobRuns.openLimit).filter(\.isOpen).suffix(16).map(\.sequence)
    }

    /// Whether a run that began right after the open one has ended. `runs` are in ascending order.
    static func hasEnded(_ open: TrackedRun, among runs: [CountedRun]) -> Bool {
        runs[...].started(
            from: open.start, before: open.start.advanced(byMicroseconds: microseconds)
        )
        .contains(where: \.hasStopped)
    }
}
