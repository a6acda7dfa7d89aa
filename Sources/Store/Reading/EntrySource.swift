package import Columns
package import PeerWire
package import Records
package import RevisionTables
package import SegmentLog

/// Read access to this node's files. Dynamic dispatch is cheap here beside the system calls.
package protocol EntrySource {
    /// The column store; nil if reads scan the log instead.
    var columns: ColumnStore? { get }
    var stubs: StubCache { get }

    func entry(at place: Place) throws(ReadFailure) -> Entry

    /// A range of a segment as its file holds it, unverified; nil if it cannot be read that way.
    func stored(_ range: Range<Int>, of file: String) -> StoredBytes?

    /// The entry offsets of an archived segment. `place` is the segment's index in the manifest.
    func places(of place: Int, in manifest: Manifest) throws(ReadFailure) -> SegmentCatalogue

    /// The summary that lets a filter skip an archived segment; nil if none is available.
    func summary(of place: Int, in manifest: Manifest) throws(ReadFailure) -> SegmentSummary?

    /// The boundary of the expired events; nil if no event of the archive has expired.
    func horizon(of manifest: Manifest) -> ExpiryHorizon?

    /// The chunk digests of a segment of the archive.
    func digests(of place: Int, in manifest: Manifest) throws(ReadFailure) -> ChunkDigests

    /// Bytes of a file (nil range: all of them); nil when there is no such file.
    func contents(of file: String, range: Range<Int>?) throws(ReadFailure) -> [UInt8]?

    /// The zstd frame of a segment's chunk; nil unless it is stored compressed and intact.
    func storedFrame(_ number: Int, of file: String) throws(ReadFailure) -> [UInt8]?

    /// The file's size; nil when there is no such file.
    func byteCount(of file: String) throws(ReadFailure) -> Int?

    /// Whether `tables` have a revision of `key` after `sequence` and before `end`.
    func isFollowed(
        _ key: RevisionKey, _ sequence: Sequence, before end: Sequence, _ tables: IndexTables
    ) throws(IndexFailure) -> Bool
}

extension EntrySource {
    package func storedFrame(_ number: Int, of file: String) throws(ReadFailure) -> [UInt8]? { nil }

    package func stored(_ range: Range<Int>, of file: String) -> StoredBytes? { nil }

    /// Reads a log entry from the tail or the archive.
    package func entry(
        at index: LogIndex, in catalogue: Catalogue
    ) throws(ReadFailure) -> Entry {
        if let place = catalogue.place(of: index) { return try entry(at: place) }
        let archive = catalogue.archive
        guard let place = archive.place(holding: index) else {
            preconditionFailure("entry \(index) is not in the log")
        }
        let places = try places(of: place, in: archive)
        return try entry(at: places.place(of: index, term: archive.term(at: index)))
    }
}
