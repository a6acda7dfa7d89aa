import Records
import SegmentLog

/// The disk space of a node's directory, or a change of it.
package struct DirectoryBytes: Equatable, Sendable {
    /// Files take whole blocks of this size on the usual file systems.
    package static let blockBytes: Int = 4_096

    package var segments: Int
    /// All other files: index, tree, columns, places and state.
    package var derived: Int
    /// The unused end of the open segment.
    package var preallocated: Int

    package init(segments: Int = 0, derived: Int = 0, preallocated: Int = 0) {
        self.segments = segments
        self.derived = derived
        self.preallocated = preallocated
    }

    static func allocated(_ byteCount: Int) -> Int {
        (byteCount + blockBytes - 1) / blockBytes * blockBytes
    }

    package static func + (left: Self, right: Self) -> Self {
        Self(
            segments: left.segments + right.segments, derived: left.derived + right.derived,
            preallocated: left.preallocated + right.preallocated)
    }

    package static func - (left: Self, right: Self) -> Self {
        Self(
            segments: left.segments - right.segments, derived: left.derived - right.derived,
            preallocated: left.preallocated - right.preallocated)
    }
}

extension DirectoryBytes {
    /// Measures all files but the spare and the segments after the entry `last`, which the log writer
    /// changes meanwhile.
    init(of disk: some Disk, through last: LogIndex) throws(DiskError) {
        self.init()
        for name in try disk.list() where name != FileName.spare {
            let segment = FileName.segment(named: name)
            if let segment, segment.firstIndex > last { continue }
            let bytes = Self.allocated(try disk.storedByteCount(of: name) ?? 0)
            if segment == nil { derived += bytes } else { segments += bytes }
        }
    }
}
