package import Records

/// The revisions and bytes that a compaction run has removed; nil where the log does not say.
package struct RemovedView: StatusObject {
    package var revisions: UInt64?
    package var freedBytes: Int64?
    /// The revisions that `latest` kept only because they were unread.
    package var spared: UInt64 = 0

    package init() {}

    package mutating func code(_ coder: inout some StatusCoder) {
        coder.member("revisions_removed", &revisions)
        coder.member("bytes_freed", &freedBytes)
        coder.member("revisions_spared", &spared, unless: 0)
    }
}

/// A page of `GET /v1/compactions`.
package struct CompactionListView: StatusObject {
    package struct Run: StatusObject {
        package var sequence: UInt64 = 0
        package var startedAt: Timestamp = .init(microseconds: 0)
        package var writtenBy: String = ""
        package var writerName: String = ""
        package var isScheduled: Bool = false
        package var policy: String = ""
        package var result: String?
        package var endedAt: Timestamp?
        package var removed: RemovedView = .init()

        package init() {}

        package mutating func code(_ coder: inout some StatusCoder) {
            coder.member("sequence", &sequence)
            coder.member("started_at", &startedAt)
            coder.member("written_by", &writtenBy)
            coder.member("written_by_name", &writerName, unless: "")
            coder.member("scheduled", &isScheduled)
            coder.member("policy", &policy)
            coder.member("result", &result)
            coder.member("ended_at", &endedAt)
            removed.code(&coder)
        }
    }

    package var runs: [Run] = []
    /// The parameter `before` for the next page; nil after the last.
    package var next: UInt64?
    /// Set if runs up to this time may have expired.
    package var expiredThrough: Timestamp?

    package init() {}

    package mutating func code(_ coder: inout some StatusCoder) {
        coder.member("runs", &runs)
        coder.member("next", &next)
        coder.optional("expired_through", &expiredThrough)
    }
}
