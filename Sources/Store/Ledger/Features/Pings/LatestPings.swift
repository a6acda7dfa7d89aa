import Bytes
package import Records

// Invariant: no event in `covered` that has the file name of pings is at or after its job's end.

/// Where each job's pings end among the entries that this process has applied. It spares a ping the
/// scan of all events since the job's last run.
struct LatestPings {
    /// The sequences after a job's last record, and after its last one without a stop_time.
    private struct Ends {
        var any: Sequence = .zero
        var running: Sequence = .zero
    }

    /// With more jobs it forgets all of them, and pings scan the events before that moment.
    private static let jobLimit: Int = 65_536

    private var covered: Range<Sequence> = .zero ..< .zero
    /// The ends of each job, by a hash of its script and host. Jobs that share a hash only scan more.
    private var ends: [UInt32: Ends] = [:]

    /// Must be called for each entry, before its records are noted.
    mutating func cover(_ sequences: Range<Sequence>) {
        if sequences.lowerBound == covered.upperBound, ends.count < Self.jobLimit {
            covered = covered.lowerBound..<sequences.upperBound
        } else {
            (covered, ends) = (sequences, [:])
        }
    }

    mutating func note(_ record: RecordView, in bytes: Span<UInt8>, at sequence: Sequence) {
        guard record.fileName.count == RetriedStart.fileName.count,
            bytes.copy(record.fileName) == RetriedStart.fileName
        else { return }
        let job: UInt32 = Self.hash(
            bytes.extracting(record.scriptName), bytes.extracting(record.hostName))
        ends[job, default: Ends()].any = sequence.advanced(by: 1)
        if record.stopTime == nil { ends[job]?.running = sequence.advanced(by: 1) }
    }

    /// The sequence from which no record before `logEnd` matches the filter.
    func end(for filter: EventFilter, logEnd: Sequence) -> Sequence {
        guard covered.upperBound == logEnd, filter.fileName == RetriedStart.fileName,
            filter.resources == .auditEvents, !filter.wantsRemovals,
            let script = filter.scriptName, let host = filter.hostName
        else { return logEnd }
        let job: Ends = ends[Self.hash(script.span, host.span)] ?? Ends()
        return max(covered.lowerBound, filter.state == .running ? job.running : job.any)
    }

    private static func hash(_ script: Span<UInt8>, _ host: Span<UInt8>) -> UInt32 {
        CRC32C.checksum(host, continuing: CRC32C.checksum(script))
    }
}

extension Ledger {
    /// The sequence from which no record matches the filter. Only a filter for the pings of one job
    /// gets less than `nextSequence`.
    package func endOfMatches(_ filter: EventFilter) -> Sequence {
        pings.end(for: filter, logEnd: nextSequence)
    }
}
