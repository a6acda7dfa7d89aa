/// The sizes that columns are written and read with. Only tests change more than `memoryBytes`.
package struct ColumnSettings: Equatable, Sendable {
    /// All readers' memory for columns. Half of it may go to segments without a file; beyond that
    /// counts scan.
    package var memoryBytes: Int = 256 * 1_024 * 1_024
    /// Rows of a block in a file, and in the tail, whose last block is encoded again as it grows.
    package var blockRows: Int = 65_536
    package var tailBlockRows: Int = 4_096
    /// Work after which a slice ends. A unit is about a nanosecond.
    package var sliceWork: Int = 50_000_000
    /// Bytes of an aggregate after which a slice ends.
    package var aggregateBytes: Int = 8 * 1_024 * 1_024
    /// Records that a slice scans before it judges whether its filter is selective.
    package var probedRecords: Int = 256
    /// A filter is selective if at most one of so many records matches.
    package var selectiveRatio: Int = 16
    /// Archived segments that a count may encode in memory, beyond as many as it covers. If more
    /// lack a file, scanning is cheaper.
    package var missingSegments: Int = 8

    package init() {}
}
