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
            guard let summary = try? source.summary(of: offset, in: manifest) else {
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
}
