package import Records
package import SegmentLog

/// Divides the free space of a node's disk between the log and background work.
///
/// A write that would pass its job's reserve fails like one on a full disk. So no job takes the
/// room in which a follower stores the entry that ends or abandons that job.
package struct RoomBudget: Sendable {
    /// Background work that can stop when room is short, and go on later.
    package enum Job: Sendable {
        /// Replaces a file by a smaller one, which may come from a peer.
        case shrinking
        /// Copies a peer's segments that replace none.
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

    /// Free bytes with which the job can write `byteCount` bytes.
    package func neededFree(for job: Job, writing byteCount: Int, total: UInt64) -> UInt64 {
        let bytes = UInt64(byteCount)
        return bytes + reserve(for: job, on: (2 * bytes, total))
    }

    /// How many outputs of a compaction fit above the watermark. One may go below it.
    package func outputCount(on disk: (free: UInt64, total: UInt64)) -> Int {
        let spare = disk.free - min(disk.free, watermark(total: disk.total))
        return max(1, Int(clamping: spare / segmentBytes))
    }
}

extension MaintenanceTask {
    /// nil for a task that takes little room, or without which the node cannot go on.
    package func job(in archive: Manifest) -> RoomBudget.Job? {
        switch self {
        case .compaction(.make), .purgeIndex, .compression: .shrinking
        case .store(let file, _, _):
            FetchedFiles.segment(named: file).map { archive.fetchJob(from: $0.firstIndex) }
        case .mergeIndex, .shortenIndex: .merging
        default: nil
        }
    }

    /// Whether it cannot be put off once it has begun. The loop hands it over only if there is room.
    package var isIndispensable: Bool {
        switch self {
        case .archive, .install, .giveUp, .markDifference, .compaction(.swap),
            .compaction(.takeOver):
            true
        default: false
        }
    }
}

extension Manifest {
    /// The job of fetching the segment that begins with this entry.
    package func fetchJob(from firstIndex: LogIndex) -> RoomBudget.Job {
        firstIndex <= lastIndex ? .shrinking : .fetching
    }
}

extension Maintainer {
    /// Performs a task of a running node.
    package mutating func perform<Files>(
        _ task: MaintenanceTask, within budget: RoomBudget
    ) throws(ReadFailure) -> MaintenanceReport where D == CompressedDisk<Files> {
        let files = disk.files
        if let job = task.job(in: manifest) {
            let room: (free: UInt64, total: UInt64)
            do { room = try files.room() } catch { throw .disk(error) }
            files.reservedBytes = budget.reserve(for: job, on: room)
            // A table keeps the reserve that it began with, which would otherwise shrink with each task.
            if task.isIndexStep {
                if merge == nil { tableReserve = files.reservedBytes }
                files.reservedBytes = tableReserve
                spareBytes = Int(clamping: room.free) - Int(clamping: tableReserve)
            }
        }
        defer { (files.reservedBytes, spareBytes) = (0, .max) }
        do { return try perform(task) } catch {
            guard error.isNoSpace else { throw error }
            switch task {
            case .store(let file, _, _): return .notStored(file: file)
            // The next start, and the next pass of the scrubber, try again.
            case .storeState: return .done
            case .scrub(let segment, _, let chunks):
                return .scrubbed(
                    segment, through: chunks.upperBound, byteCount: 0, isGood: true, .skipped)
            default: throw error
            }
        }
    }
}
