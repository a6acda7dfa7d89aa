package import SegmentLog

/// Work on how archived segments are stored.
package enum CompressionTask: Equatable, Sendable {
    /// Compresses segments in this order, and stops after the first that was not compressed yet.
    case compress([SegmentDescriptor])
    /// Reports the sizes of the segments' files. Writes nothing.
    case measure([SegmentDescriptor])
    /// Compresses the whole, synced file that a transfer has fetched.
    case compressFetched(SegmentDescriptor)
}

/// How one archived segment is stored after a `CompressionTask`.
package struct StoredSegment: Equatable, Sendable {
    package let segment: SegmentDescriptor
    package let outcome: CompressionOutcome
}

extension Maintainer {
    /// Segments that have left the archive meanwhile are skipped.
    func perform(_ task: CompressionTask) throws(DiskError) -> MaintenanceReport {
        var stored: [StoredSegment] = []
        switch task {
        case .compress(let segments):
            for segment in segments where manifest.names(segment) {
                let isUncompressed = try disk.storedByteCount(of: segment.file) == segment.byteCount
                let outcome: CompressionOutcome = try SegmentCompression(of: segment, on: disk)
                    .run(isNode: true)
                stored.append(StoredSegment(segment: segment, outcome: outcome))
                if isUncompressed { break }
            }
        case .measure(let segments):
            for segment in segments where manifest.names(segment) {
                let byteCount: Int = try disk.storedByteCount(of: segment.file) ?? segment.byteCount
                stored.append(
                    StoredSegment(segment: segment, outcome: .stored(byteCount: byteCount)))
            }
        case .compressFetched(let segment):
            // If this fails, the file is compressed when it is in the archive.
            _ = try SegmentCompression(of: segment, in: FetchedFiles.name(of: segment), on: disk)
                .run(isNode: true)
            return .done
        }
        return .compressed(stored)
    }

    /// Repairs the headers and tables of a compressed segment from their copies. False if they
    /// were good.
    func repairTables(of segment: SegmentDescriptor) throws(ReadFailure) -> Bool {
        do {
            guard try disk.tableDamage(of: segment.file) != nil else { return false }
            try disk.resize(segment.file, byteCount: segment.byteCount)
        } catch {
            guard error.code == DiskError.noSpace else { throw .disk(error) }
        }
        return true
    }
}
