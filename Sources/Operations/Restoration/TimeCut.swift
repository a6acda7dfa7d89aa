package import Records
import SegmentInspection
package import SegmentLog

/// The place in a log at which a moment lies. Times are those at which events were recorded.
package struct TimeCut: Equatable, Sendable {
    /// The first sequence that was recorded at the moment or later, or else the log's end.
    package private(set) var until: Sequence
    /// When the event before `until` was recorded; nil if there is none.
    package private(set) var lastKeptAt: Timestamp?
    /// Whether the log has events from `until` on.
    package private(set) var dropsEvents: Bool = false
    /// The time of the log's last entry. If that is before the moment, the log may lack events.
    package let logEnd: Timestamp

    /// Throws if the moment lies among expired events, whose times are gone.
    package init(at moment: Timestamp, on disk: some Disk, isNode: Bool) throws(RestorationFailure)
    {
        let log = try ClosedLog(on: disk, isNode: isNode)
        until = log.manifest.nextSequence
        logEnd = log.manifest.segments.last?.seal.timestamp ?? .absent
        let place = log.manifest.segments.firstIndex { $0.seal.timestamp >= moment }
        var cut: Sequence? = place.map { log.manifest.segments[$0].nextSequence }
        var last: Timestamp?
        var expired: Range<Sequence>?
        // Segments may have no event, so the last one before the moment can be further back.
        for file in log.segments.prefix(place.map { $0 + 1 } ?? .max).reversed() where last == nil {
            try file.forEachEvent(in: log.bytes(of: file, on: disk)) { stored, sequence, time in
                guard time < moment else {
                    cut = min(cut ?? sequence, sequence)
                    return
                }
                last = time
                guard case .pruned(let run) = stored else { return }
                last = run.lastRecordedAt
                if run.lastRecordedAt >= moment { expired = run.sequences }
            }
        }
        if let expired { throw .expired(expired) }
        lastKeptAt = last
        dropsEvents = (cut ?? until) < until
        until = cut ?? until
    }
}
