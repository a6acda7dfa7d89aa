package import Records
import SegmentInspection
package import SegmentLog

/// The disk space that `Restoration` takes for segments. It copies those that are compressed, and
/// writes and then compresses the others, one at a time.
package struct RestoredSize {
    /// A restoration cannot succeed with fewer free bytes.
    package private(set) var leastBytes: UInt64 = 0
    /// All segments once they are written.
    private var storedBytes: UInt64 = 0
    private var largestBytes: UInt64 = 0

    /// Enough for all segments, and for one of them in both forms.
    package var ampleBytes: UInt64 { storedBytes + largestBytes }

    /// An upper bound from the sizes of the files; `leastBytes` stays 0. Reads no segment.
    package init(listing disk: some Disk) throws(DiskError) {
        for file in try SegmentFiles(disk: disk).segments {
            let stored = try disk.storedByteCount(of: file.name) ?? 0
            storedBytes += UInt64(stored)
            largestBytes = max(largestBytes, UInt64(clamping: file.descriptor?.byteCount ?? stored))
        }
        for name in try disk.list() where PieceName(name) != nil {
            let stored = UInt64(try disk.byteCount(of: name) ?? 0)
            (storedBytes, largestBytes) = (storedBytes + stored, largestBytes + stored)
        }
    }

    /// Reads the log, and compresses in memory what the source has uncompressed. Writes nothing.
    package init(measuring disk: some Disk, isNode: Bool, until: Sequence?)
        throws(RestorationFailure)
    {
        let log = try ClosedLog(on: disk, isNode: isNode)
        for file in log.segments {
            guard let segment = file.descriptor else { break }
            let plain = UInt64(clamping: segment.byteCount)
            largestBytes = max(largestBytes, plain)
            guard segment.nextSequence <= until ?? .greatest else { break }
            let stored = UInt64(try Self.storedByteCount(of: file, segment, in: log, on: disk))
            let isCopied: Bool = (try? disk.storedFrame(0, of: file.name)) != nil
            leastBytes = max(leastBytes, storedBytes + (isCopied ? stored : plain))
            storedBytes += stored
        }
    }

    private static func storedByteCount(
        of file: SegmentFile, _ segment: SegmentDescriptor, in log: ClosedLog, on disk: some Disk
    ) throws(RestorationFailure) -> Int {
        guard log.compressesSegments else { return segment.byteCount }
        if let stored = try? disk.storedByteCount(of: file.name), stored < segment.byteCount,
            (try? disk.byteCount(of: file.name)) == segment.byteCount
        {
            return stored
        }
        var size = CompressedSize()
        size.append(try log.bytes(of: file, on: disk))
        return size.storedByteCount
    }
}
