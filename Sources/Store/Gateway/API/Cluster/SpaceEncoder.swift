import Diagnosis
import PeerWire
import Records

/// The disk and files of a node in `GET /v1/cluster`.
enum SpaceEncoder {
    static func view(_ status: NodeStatus?) -> StorageView {
        let storage = status?.storage ?? StorageStatus()
        var view = StorageView()
        (view.logBytes, view.segments) = (status?.logBytes ?? 0, UInt64(storage.segments))
        view.archivedThrough = storage.archivedThrough.value
        (view.freeBytes, view.totalBytes) = (storage.disk.free, storage.disk.total)
        (view.watermarkBytes, view.isLow) = (storage.disk.watermark, storage.disk.isLow)
        view.bytesPerDay = storage.bytesPerDay
        view.scrubPasses = storage.care.scrubPasses
        view.repairedChunks = storage.care.repairedChunks
        view.repairedEntries = storage.care.repairedEntries
        let damaged = storage.care.damaged.map { "\($0.lowerBound)-\($0.upperBound)" }
        view.damagedEntries = damaged.joined(separator: " ")
        view.takeover = storage.takeover.map {
            var takeover = StorageView.Takeover()
            (takeover.fetchedBytes, takeover.totalBytes) = ($0.fetchedBytes, $0.totalBytes)
            return takeover
        }
        view.compaction = CompactionJSON.nodeView(
            storage.compaction, withheld: status?.withheldDifference)
        view.space = status.flatMap(space)
        view.columns = status?.columns.map {
            var columns = StorageView.Columns()
            (columns.bytes, columns.missingSegments) = ($0.byteCount, UInt64($0.missingSegments))
            return columns
        }
        view.shortage = status?.shortage.map {
            var shortage = StorageView.Shortage()
            (shortage.work, shortage.bytes) = ($0.work.slug, $0.byteCount)
            return shortage
        }
        return view
    }

    /// nil for a node that does not report its files.
    private static func space(_ status: NodeStatus) -> StorageView.Space? {
        guard let space = status.space else { return nil }
        var view = StorageView.Space()
        (view.segmentBytes, view.indexBytes) = (space.segmentBytes, space.indexBytes)
        (view.treeBytes, view.otherBytes) = (space.treeBytes, space.otherBytes)
        (view.preallocatedBytes, view.totalBytes) = (space.preallocatedBytes, space.totalBytes)
        view.files = space.fileCount
        if space.growthSeconds > 0 {
            view.bytesPerDay = status.storage.bytesPerDay
            view.growthSeconds = space.growthSeconds
        }
        return view
    }
}
