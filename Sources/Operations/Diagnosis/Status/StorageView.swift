/// A node's disk and files. In JSON these are members of the node itself.
package struct StorageView: StatusObject {
    /// The copying of another node's archive.
    package struct Takeover: StatusObject {
        package var fetchedBytes: UInt64 = 0
        package var totalBytes: UInt64 = 0

        package init() {}

        package mutating func code(_ coder: inout some StatusCoder) {
            coder.member("fetched_bytes", &fetchedBytes)
            coder.member("total_bytes", &totalBytes)
        }
    }

    package struct Space: StatusObject {
        package var segmentBytes: UInt64 = 0
        package var indexBytes: UInt64 = 0
        package var treeBytes: UInt64 = 0
        package var otherBytes: UInt64 = 0
        package var preallocatedBytes: UInt64 = 0
        package var totalBytes: UInt64 = 0
        package var files: UInt64 = 0
        package var bytesPerDay: UInt64?
        /// The period over which `bytesPerDay` was measured.
        package var growthSeconds: UInt64?

        package init() {}

        package mutating func code(_ coder: inout some StatusCoder) {
            coder.member("segment_bytes", &segmentBytes)
            coder.member("index_bytes", &indexBytes)
            coder.member("tree_bytes", &treeBytes)
            coder.member("other_bytes", &otherBytes)
            coder.member("preallocated_bytes", &preallocatedBytes)
            coder.member("total_bytes", &totalBytes)
            coder.member("files", &files)
            coder.optional("bytes_per_day", &bytesPerDay)
            coder.optional("growth_seconds", &growthSeconds)
        }
    }

    package struct Columns: StatusObject {
        package var bytes: UInt64 = 0
        package var missingSegments: UInt64 = 0

        package init() {}

        package mutating func code(_ coder: inout some StatusCoder) {
            coder.member("bytes", &bytes)
            coder.member("missing_segments", &missingSegments)
        }
    }

    /// Background work that waits for disk space.
    package struct Shortage: StatusObject {
        package var work: String = ""
        package var bytes: UInt64 = 0

        package init() {}

        package mutating func code(_ coder: inout some StatusCoder) {
            coder.member("for", &work)
            coder.member("bytes", &bytes)
        }
    }

    package var logBytes: UInt64 = 0
    package var segments: UInt64 = 0
    package var archivedThrough: UInt64 = 0
    package var freeBytes: UInt64 = 0
    /// 0 until the disk is measured.
    package var totalBytes: UInt64 = 0
    package var watermarkBytes: UInt64 = 0
    package var isLow: Bool = false
    package var bytesPerDay: UInt64 = 0
    package var scrubPasses: UInt64 = 0
    package var repairedChunks: UInt64 = 0
    package var repairedEntries: UInt64 = 0
    package var damagedEntries: String = ""
    package var takeover: Takeover?
    package var compaction: NodeCompactionView = .init()
    package var daysLeft: UInt64?
    package var space: Space?
    package var columns: Columns?
    package var shortage: Shortage?

    package init() {}

    package mutating func code(_ coder: inout some StatusCoder) {
        coder.member("log_bytes", &logBytes)
        coder.member("segments", &segments)
        coder.member("archived_through", &archivedThrough)
        coder.member("disk_free_bytes", &freeBytes)
        coder.member("disk_total_bytes", &totalBytes)
        coder.member("disk_watermark_bytes", &watermarkBytes)
        coder.member("disk_low", &isLow)
        coder.member("bytes_per_day", &bytesPerDay)
        coder.member("scrub_passes", &scrubPasses)
        coder.member("repaired_chunks", &repairedChunks)
        coder.member("repaired_entries", &repairedEntries)
        coder.member("damaged_entries", &damagedEntries)
        coder.optional("takeover", &takeover)
        coder.member("compaction", &compaction)
        coder.optional("days_left", &daysLeft)
        coder.optional("space", &space)
        coder.optional("columns", &columns)
        coder.optional("needs_room", &shortage)
    }
}
