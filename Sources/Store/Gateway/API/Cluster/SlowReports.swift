import Diagnosis
import Ledger
import PeerWire
import Records

/// The member `slow_reports` of `GET /v1/cluster`: the leader, which answers all reports, lacks
/// column files. The console and the command line show its message while a report waits.
struct SlowReports {
    /// Why the files will not all be written unless somebody acts.
    private enum Obstacle: String { case room, repair }

    private static let defaultSegmentBytes: UInt64 = 16 * 1_024 * 1_024

    private let percent: UInt64
    private let obstacle: Obstacle?

    /// nil if at most one file is missing, as is usual after each seal.
    init?(_ leader: NodeStatus) {
        guard let missing = leader.columns?.missingSegments, missing > 1 else { return nil }
        // The open segment never has a file.
        let total = UInt64(max(leader.storage.segments, 1) - 1)
        percent = (total - min(UInt64(missing), total)) * 100 / max(total, 1)
        obstacle = Self.obstacle(of: leader, missing: missing)
    }

    private static func obstacle(of leader: NodeStatus, missing: UInt32) -> Obstacle? {
        let disk: DiskSpace = leader.storage.disk
        // `ColumnSchedule` needs twice the sum of the watermark and a segment. No status has the
        // size of a segment. The watermark is that of ten, unless a fifth of the disk is less.
        let isCapped = disk.watermark >= disk.total / 5
        let segmentBytes = max(disk.watermark / 10, isCapped ? defaultSegmentBytes : 0)
        let spare: UInt64 = disk.free / 2 - min(disk.watermark, disk.free / 2)
        if leader.shortage != nil || spare < segmentBytes { return .room }
        // The files of other segments are written meanwhile. A status lists only the first ranges.
        let listed = min(Int(missing), ArchiveCare.damagedRanges)
        return leader.storage.care.damaged.count >= listed ? .repair : nil
    }

    /// Without an obstacle it fits one line of a terminal.
    private var message: String {
        let work: String = "prepare events for counting (\(percent)% done)"
        return switch obstacle {
        case nil: "Reports are slow while Daybook prepares events for counting (\(percent)% done)."
        case .room: "Reports are slow: Daybook is short of disk space to \(work)."
        case .repair:
            "Reports are slow: Daybook needs damaged files repaired to \(work). "
                + "An administrator should run `daybook doctor`."
        }
    }

    var view: SlowReportsView {
        var view = SlowReportsView()
        (view.message, view.percent, view.waitsFor) = (message, percent, obstacle?.rawValue)
        return view
    }
}
