import PeerWire
import Records
import RevisionTables
import SegmentLog

/// The `ExpiryHorizon` of the manifest that was asked about last. For one thread.
final class HorizonCache {
    private var known: (version: UInt64, compactedThrough: LogIndex, horizon: ExpiryHorizon?)?

    /// Reads the summaries of the newest segments that expiry changed, once for each manifest.
    func horizon(of manifest: Manifest, _ source: some EntrySource) -> ExpiryHorizon? {
        if let known, known.version == manifest.version,
            known.compactedThrough == manifest.compactedThrough
        {
            return known.horizon
        }
        let horizon: ExpiryHorizon? = Self.find(in: manifest, source)
        known = (manifest.version, manifest.compactedThrough, horizon)
        return horizon
    }

    private static func find(in manifest: Manifest, _ source: some EntrySource) -> ExpiryHorizon? {
        for offset in manifest.segments.indices.reversed()
        where manifest.segments[offset].hasExpiry {
            let segment: SegmentDescriptor = manifest.segments[offset]
            guard let summary = try? Self.summary(of: offset, in: manifest, source) else {
                // Any of its events may have expired.
                return ExpiryHorizon(
                    before: segment.nextSequence, recordedThrough: segment.seal.timestamp)
            }
            guard summary.expiredCount > 0 else { continue }
            return ExpiryHorizon(
                before: summary.expiredBefore, recordedThrough: summary.lastExpiredAt)
        }
        return nil
    }

    /// Reads the segment if it has no stored summary, as after a catch-up or a restore.
    private static func summary(
        of offset: Int, in manifest: Manifest, _ source: some EntrySource
    ) throws -> SegmentSummary {
        if let stored = try source.summary(of: offset, in: manifest) { return stored }
        let catalogue: SegmentCatalogue = try source.places(of: offset, in: manifest)
        var found = SegmentSummary()
        var index: LogIndex = catalogue.firstIndex
        while index <= catalogue.lastIndex {
            let entry: Entry = try source.entry(
                at: catalogue.place(of: index, term: manifest.term(at: index)))
            let bytes: [UInt8] = entry.bytes
            var records = StoredRecords(entry.header, at: 0)
            while let stored = try records.next(bytes.span) {
                found.insert(stored, in: bytes.span, recordedAt: records.recordedAt)
            }
            index = entry.header.index.next
        }
        return found
    }
}
