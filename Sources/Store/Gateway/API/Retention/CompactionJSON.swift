import Diagnosis
import JSON
import PeerWire
import Records

/// The compaction figures in `GET /v1/cluster`.
enum CompactionJSON {
    /// The schema of `CompactionFigures` as `json` writes them.
    static let figures: [Schema.Member] = [
        .required("events_compacted", .integer()), .required("events_erased", .integer()),
        .required("bytes_before", .integer()), .required("bytes_after", .integer()),
        .required("events_expired", .integer()),
    ]

    /// The cluster's compaction state, as the leader reports it.
    static func view(_ status: CompactionStatus) -> CompactionView {
        var view = CompactionView()
        view.run = status.run.map {
            var run = CompactionView.Run()
            (run.id, run.policy, run.state) = ($0.index.value, "\($0.policy.slug)", $0.outcome.slug)
            (run.startedAt, run.segments, run.doneSegments) = ($0.startedAt, $0.segments, $0.done)
            run.removed.revisions = status.removed?.revisions
            run.removed.freedBytes = status.removed?.freedBytes
            run.removed.spared = status.removed?.spared ?? 0
            return run
        }
        view.doneThrough = status.doneThrough.value
        view.pendingErasures = UInt64(status.pendingErasures)
        (view.holds, view.caseHolds) = (UInt64(status.holds), UInt64(status.caseHolds))
        return view
    }

    /// One node's compaction progress. `withheld` is set if the node declined to compact because
    /// its clock was ahead of the log's time, and gives the difference in microseconds.
    static func nodeView(_ status: CompactionStatus, withheld: Int64?) -> NodeCompactionView {
        var view = NodeCompactionView()
        (view.run, view.stage) = (status.run?.index.value ?? 0, status.stage.slug)
        view.clockAheadMilliseconds = withheld.map { $0 / 1_000 }
        (view.swappedThrough, view.isSettled) = (status.swappedThrough.value, status.isSettled)
        let figures = status.figures
        (view.eventsCompacted, view.eventsErased) = (figures.compacted, figures.erased)
        (view.bytesBefore, view.bytesAfter) = (figures.bytesBefore, figures.bytesAfter)
        view.eventsExpired = figures.expired
        (view.effect, view.isMeasuring) = (status.effect.map(effectView), status.isMeasuring)
        return view
    }

    static func effectView(_ effect: CompactionEffect) -> CompactionEffectView {
        var view = CompactionEffectView()
        (view.wholeEvents, view.segmentBytes) = (effect.wholeEvents, effect.segmentBytes)
        (view.derivedBytes, view.preallocatedBytes) = (
            effect.derivedBytes, effect.preallocatedBytes
        )
        view.directoryBytes = effect.segmentBytes &+ effect.derivedBytes &+ effect.preallocatedBytes
        return view
    }

    static func json(_ figures: CompactionFigures) -> JSONObject {
        [
            "events_compacted": figures.compacted, "events_erased": figures.erased,
            "bytes_before": figures.bytesBefore, "bytes_after": figures.bytesAfter,
            "events_expired": figures.expired,
        ]
    }
}
