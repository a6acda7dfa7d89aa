package import SegmentLog

/// Divides the free space of a node's disk between the log and background work.
///
/// A write that would pass its job's reserve fails like one on a full disk. So no job takes the
/// room in which a follower stores the entry that ends or abandons that job.
package struct RoomBudget: Sendable {
    /// Background work that can stop when room is short, and go on later.
    package enum Job: Sendable {
        /// Replaces a file by a smaller one.
        case shrinking
        /// Copies a peer's segments.
        case fetching
        /// Joins index tables, which only makes look-ups faster.
        case merging
    }

    private let segmentBytes: UInt64

    package init(_ settings: LogSettings) { segmentBytes = UInt64(settings.segmentBytes) }

    /// Free bytes below which no events are taken: two segments for the log, and eight for compactions.
    package func watermark(total: UInt64) -> UInt64 { min(10 * segmentBytes, total / 5) }

    /// Free bytes below which a follower takes no entries.
    package func floor(total: UInt64) -> UInt64 { min(segmentBytes, total / 32) }

    /// Bytes that the job leaves free.
    package func reserve(for job: Job, on disk: (free: UInt64, total: UInt64)) -> UInt64 {
        let entries = floor(total: disk.total) * 3 / 2
        return switch job {
        // Even a disk that other programs have filled must be able to expire events.
        case .shrinking: min(entries, disk.free / 2)
        case .fetching: entries
        case .merging: watermark(total: disk.total) + entries
        }
    }

    /// How many outputs of a compaction fit above the watermark. One may go below it.
    package func outputCount(on disk: (free: UInt64, total: UInt64)) -> Int {
        let spare = disk.free - min(disk.free, watermark(total: disk.total))
        return max(1, Int(clamping: spare / segmentBytes))
    }
}

extension MaintenanceTask {
    /// nil for a task that takes little room, or without which the node cannot go on.
    fileprivate var job: RoomBudget.Job? {
        switch self {
        case .compaction(.make), .compaction(.forget), .purgeIndex, .compression: .shrinking
        case .store(let file, _, _): FetchedFiles.isName(file) ? .fetching : nil
        case .mergeIndex: .merging
        default: nil
        }
    }

    /// Whether it is one of the many tasks that write an index table.
    fileprivate var writesTable: Bool {
        switch self {
        case .mergeIndex, .purgeIndex, .compaction(.forget): true
        default: false
        }
    }
}

extension Maintainer {
    /// Performs a task of a running node.
    package mutating func perform<Files>(
        _ task: MaintenanceTask, within budget: RoomBudget
    ) throws(ReadFailure) -> MaintenanceReport where D == CompressedDisk<Files> {
        let files = disk.files
        if let job = task.job {
            do { files.reservedBytes = budget.reserve(for: job, on: try files.room()) } catch {
                throw .disk(error)
            }
        }
        // A table keeps the reserve that it began with, which would otherwise shrink with each task.
        if task.writesTable {
            if merge == nil, forgetting?.merge == nil { tableReserve = files.reservedBytes }
            files.reservedBytes = tableReserve
        }
        defer { files.reservedBytes = 0 }
        do { return try perform(task) } catch {
            guard error.isNoSpace, case .store(let file, _, _) = task else { throw error }
            return .notStored(file: file)
        }
    }
}
