package import Records

/// Compactions, erasures and holds as the log has them.
package struct CompactionView: StatusObject {
    package struct Run: StatusObject {
        package var id: UInt64 = 0
        package var policy: String = ""
        package var state: String = ""
        package var startedAt: Timestamp = .init(microseconds: 0)
        package var segments: UInt64 = 0
        package var doneSegments: UInt64 = 0
        package var removed: RemovedView = .init()
        /// The readers for which it spared revisions. Only administrators of the cluster see them.
        package var waitedFor: [ReaderLossView] = []

        package init() {}

        package mutating func code(_ coder: inout some StatusCoder) {
            coder.member("id", &id)
            coder.member("policy", &policy)
            coder.member("state", &state)
            coder.member("started_at", &startedAt)
            coder.member("segments", &segments)
            coder.member("done_segments", &doneSegments)
            removed.code(&coder)
            coder.member("waited_for", &waitedFor, unless: [])
        }
    }

    package var run: Run?
    package var doneThrough: UInt64 = 0
    package var pendingErasures: UInt64 = 0
    package var holds: UInt64 = 0
    package var caseHolds: UInt64 = 0

    package init() {}

    package mutating func code(_ coder: inout some StatusCoder) {
        coder.member("run", &run)
        coder.member("done_through", &doneThrough)
        coder.member("pending_erasures", &pendingErasures)
        coder.member("holds", &holds)
        coder.member("case_holds", &caseHolds)
    }
}

/// One node's part in the newest run.
package struct NodeCompactionView: StatusObject {
    package var run: UInt64 = 0
    package var stage: String = ""
    /// Set if the node took no part because of its clock.
    package var clockAheadMilliseconds: Int64?
    package var swappedThrough: UInt64 = 0
    package var isSettled: Bool = false
    package var eventsCompacted: UInt64 = 0
    package var eventsErased: UInt64 = 0
    package var bytesBefore: UInt64 = 0
    package var bytesAfter: UInt64 = 0
    package var eventsExpired: UInt64 = 0
    /// Only the node at which the run was ordered measures it.
    package var effect: CompactionEffectView?
    package var isMeasuring: Bool = false

    package init() {}

    package mutating func code(_ coder: inout some StatusCoder) {
        coder.member("run", &run)
        coder.member("stage", &stage)
        coder.optional("clock_ahead_ms", &clockAheadMilliseconds)
        coder.member("swapped_through", &swappedThrough)
        coder.member("settled", &isSettled)
        coder.member("events_compacted", &eventsCompacted)
        coder.member("events_erased", &eventsErased)
        coder.member("bytes_before", &bytesBefore)
        coder.member("bytes_after", &bytesAfter)
        coder.member("events_expired", &eventsExpired)
        coder.optional("effect", &effect)
        coder.member("measuring", &isMeasuring, unless: false)
    }
}
