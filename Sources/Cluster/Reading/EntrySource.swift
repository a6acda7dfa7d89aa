package import Columns
package import PeerWire
package import Records
package import RevisionTables
package import SegmentLog

/// Reads back what this node's files hold; a seam where the call already costs a syscall.
package protocol EntrySource {
    /// nil if reads scan.
    var columns: ColumnStore? { get }
    var stubs: StubCache { get }

    func entry(at place: Place) throws(ReadFailure) -> Entry

    /// The places of a segment of the archive; `place` counts those of the manifest.
    func places(of place: Int, in manifest: Manifest) throws(ReadFailure) -> SegmentCatalogue

    /// What a filter needs to know to pass a segment of the archive by; nil when that is not known.
    func summary(of place: Int, in manifest: Manifest) throws(ReadFailure) -> SegmentSummary?

    /// nil if no event of the archive has expired.
    func horizon(of manifest: Manifest) -> ExpiryHorizon?

    /// The chunk digests of a segment of the archive.
    func digests(of place: Int, in manifest: Manifest) throws(ReadFailure) -> ChunkDigests

    /// Bytes of a file (nil range: all of them); nil when there is no such file.
    func contents(of file: String, range: Range<Int>?) throws(ReadFailure) -> [UInt8]?

    /// nil when there is no such file.
    func byteCount(of file: String) throws(ReadFailure) -> Int?

    /// Whether `tables` have a revision of `key` among the events behind `sequence` and before `end`.
    func isFollowed(
        _ key: RevisionKey, _ sequence: Sequence, before end: Sequence, _ tables: IndexTables
    ) throws(IndexFailure) -> Bool
}

extension EntrySource {
    /// An entry of the log, wherever it is.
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
