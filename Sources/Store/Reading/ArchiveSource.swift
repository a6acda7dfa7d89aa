import Bytes
package import Columns
package import PeerWire
package import Records
package import RevisionTables
package import SegmentLog

/// Reads log entries from one disk. Each thread has its own instance.
package struct ArchiveSource<D: Disk>: EntrySource {
    private let disk: D
    private let reader: LogReader<D>
    private let archive: ArchiveReader<D>
    private let revisions: LaterRevisions<D>
    private let horizons: HorizonCache = .init()
    package let columns: ColumnStore?
    package let stubs: StubCache = .init()

    package init(disk: D, columns settings: ColumnSettings? = nil) {
        self.init(disk: disk, sharing: settings.map { SharedColumns($0) })
    }

    /// Creates the source for one of several readers that share column data.
    package init(disk: D, sharing shared: SharedColumns?) {
        self.disk = disk
        columns = shared.map { ColumnStore(disk: disk, sharing: $0) }
        reader = LogReader(disk: disk)
        archive = ArchiveReader(disk: disk)
        revisions = LaterRevisions(disk: disk)
    }

    package func entry(at place: Place) throws(ReadFailure) -> Entry { try reader.read(place) }

    package func stored(_ range: Range<Int>, of file: String) -> StoredBytes? {
        try? disk.readStored(file, in: range)
    }

    package func places(
        of place: Int, in manifest: Manifest
    ) throws(ReadFailure) -> SegmentCatalogue { try archive.places(of: place, in: manifest) }

    package func summary(
        of place: Int, in manifest: Manifest
    ) throws(ReadFailure) -> SegmentSummary? {
        let bytes = try archive.summary(of: place, in: manifest)
        var cursor = ByteCursor(0..<bytes.count)
        return try? SegmentSummary(&cursor, bytes.span)
    }

    package func horizon(of manifest: Manifest) -> ExpiryHorizon? {
        horizons.horizon(of: manifest, self)
    }

    package func digests(
        of place: Int, in manifest: Manifest
    ) throws(ReadFailure) -> ChunkDigests { try archive.digests(of: place, in: manifest) }

    package func contents(
        of file: String, range: Range<Int>?
    ) throws(ReadFailure) -> [UInt8]? {
        do {
            guard let byteCount = try disk.byteCount(of: file) else { return nil }
            let range = range ?? 0..<byteCount
            return try disk.read(file, at: range.lowerBound, count: range.count)
        } catch { throw .disk(error) }
    }

    package func storedFrame(_ number: Int, of file: String) throws(ReadFailure) -> [UInt8]? {
        do { return try disk.storedFrame(number, of: file) } catch { throw .disk(error) }
    }

    package func byteCount(of file: String) throws(ReadFailure) -> Int? {
        do { return try disk.byteCount(of: file) } catch { throw .disk(error) }
    }

    package func isFollowed(
        _ key: RevisionKey, _ sequence: Sequence, before end: Sequence, _ tables: IndexTables
    ) throws(IndexFailure) -> Bool {
        try revisions.isFollowed(key, sequence, before: end, tables)
    }
}
