package import Records
import Transparency

/// Where an export begins and ends, and whether these are the ends that its request names.
package struct ProvenPeriod: Sendable {
    /// The sequences of the run without its `outside` lines.
    package let sequences: Range<UInt64>
    /// When the `outside` events next to `sequences` were recorded.
    let before: Timestamp?
    let after: Timestamp?
    package let isBeginningProven: Bool
    package let isEndProven: Bool
    /// Whether the run ends with the last signed event, and that is within the period.
    let endsWithCheckpoint: Bool
    /// Every event that was recorded after `lower` and before `upper` is among `sequences`.
    /// `lower` is nil if they begin with the log.
    private let lower: Timestamp?
    private let upper: Timestamp
    /// Whether a wrong clock has misdated the first or the last line, so that it covers less time.
    let isMisdated: Bool

    /// No export waits this long for its events, so a later one is dated in the future.
    private static let exportMicroseconds: Int = 600_000_000

    /// Throws if the request of the manifest cannot have led to these lines.
    init(_ tally: RunTally, _ manifest: ExportManifest, treeSize: UInt64) throws(ProofError) {
        let run: Range<UInt64> = tally.run
        guard let times = tally.times else { throw ProofError("its proof covers no event") }
        let endsBefore: Bool =
            !tally.hasInside && Self.precedesPeriod(run, last: times.upperBound, manifest)
        let hasAfter: Bool = tally.endsOutside && !endsBefore
        let first: UInt64 = endsBefore ? run.upperBound : run.lowerBound + tally.leadingCount
        sequences = first..<(run.upperBound - (hasAfter ? 1 : 0))
        before = endsBefore ? times.upperBound : tally.leadingTime
        after = hasAfter ? times.upperBound : nil
        let firstTime: Timestamp? = first == 0 ? nil : before ?? times.lowerBound
        let misdated: [ClosedRange<Timestamp>] = Self.misdated(tally, manifest)
        let start: Timestamp? = firstTime.map { Self.latest(for: $0, misdated) }
        let end: Timestamp = Self.earliest(for: times.upperBound, misdated)
        (lower, upper) = (start, end)
        isMisdated = start != firstTime || end != times.upperBound
        endsWithCheckpoint = sequences.upperBound == treeSize
        let reachesStart: Bool =
            manifest.recordedSince.map { start ?? .absent <= $0.upperBound } ?? true
        let reachesEnd: Bool = manifest.recordedUntil.map { end >= $0.lowerBound } ?? true
        isBeginningProven = before != nil && reachesStart || run.lowerBound == manifest.from ?? 0
        // An older checkpoint must not pass for the end of a longer period.
        let namesEnd: Bool = manifest.until != nil || manifest.recordedUntil != nil
        isEndProven =
            hasAfter && reachesEnd || run.upperBound == manifest.until
            || endsWithCheckpoint && !namesEnd
        guard run.lowerBound >= manifest.from ?? 0, run.upperBound <= manifest.until ?? .max,
            fits(since: manifest.recordedSince, first: tally.insideTimes?.lowerBound),
            fits(until: manifest.recordedUntil, last: tally.insideTimes?.upperBound)
        else { throw ProofError("the period in manifest.json is not that of its events") }
    }

    /// The manifest's periods. An older gateway names none, but its last line may lie in the future.
    private static func misdated(_ tally: RunTally, _ manifest: ExportManifest)
        -> [ClosedRange<Timestamp>]
    {
        guard let times = tally.times, manifest.misdated.isEmpty,
            manifest.madeAt.microseconds(until: times.upperBound) > exportMicroseconds
        else { return manifest.misdated }
        let known: [Timestamp?] = [times.lowerBound, tally.insideTimes?.upperBound]
        let last: Timestamp? = known.compactMap { $0 }.filter { $0 <= manifest.madeAt }.max()
        return [(last ?? .absent)...Timestamp(microseconds: .max)]
    }

    /// The earliest and the latest moment at which an event with this time may have arrived.
    private static func earliest(for time: Timestamp, _ misdated: [ClosedRange<Timestamp>])
        -> Timestamp
    {
        misdated.filter { $0.contains(time) }.map(\.lowerBound).min() ?? time
    }

    private static func latest(for time: Timestamp, _ misdated: [ClosedRange<Timestamp>])
        -> Timestamp
    {
        misdated.filter { $0.contains(time) }.map(\.upperBound).max() ?? time
    }

    /// Whether a run of nothing but `outside` lines ends before the period, and not after it.
    private static func precedesPeriod(
        _ run: Range<UInt64>, last: Timestamp, _ manifest: ExportManifest
    ) -> Bool {
        guard manifest.recordedSince != nil else { return false }
        guard let until = manifest.recordedUntil, last >= until.lowerBound else { return true }
        // `recorded_until` leads to the line after the period, unless `until` cuts it off.
        return run.upperBound - run.lowerBound == 1 && manifest.until == run.upperBound
    }

    private func fits(since: ClosedRange<Timestamp>?, first: Timestamp?) -> Bool {
        guard let since else { return before == nil }
        if let before, before >= since.upperBound { return false }
        return first.map { $0 >= since.lowerBound } ?? true
    }

    private func fits(until: ClosedRange<Timestamp>?, last: Timestamp?) -> Bool {
        guard let until else { return after == nil }
        if let after, after < until.lowerBound { return false }
        return last.map { $0 < until.upperBound } ?? true
    }

    /// Whether it has all that was recorded at or after `since` and before `until`.
    package func covers(since: Timestamp?, until: Timestamp?) -> Bool {
        if let since, let lower, since <= lower { return false }
        if let since, since >= upper { return false }
        if let until, let lower, until <= lower { return false }
        return until.map { $0 <= upper } ?? true
    }

    /// A human-readable description of the period.
    package var text: String {
        if lower ?? .absent >= upper { return sequencesText }
        let start: String = lower.map { "after \(RFC3339.text($0))" } ?? "since the log began"
        let times: String = "what was recorded \(start) and before \(RFC3339.text(upper))"
        return before == nil && after == nil ? "\(sequencesText), and so \(times)" : times
    }

    private var sequencesText: String {
        guard !sequences.isEmpty else { return "nothing" }
        let (first, last): (UInt64, UInt64) = (sequences.lowerBound, sequences.upperBound - 1)
        return first == last ? "sequence \(first)" : "sequences \(first) to \(last)"
    }
}
