package import Records
import Transparency

/// Where an export begins and ends, and whether these are the ends that its request names.
package struct ProvenPeriod: Sendable {
    /// The sequences of the run without its `outside` lines.
    package let sequences: Range<UInt64>
    /// When the `outside` events were recorded.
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

    /// Throws if the request of the manifest cannot have led to these lines.
    init(_ tally: RunTally, _ manifest: ExportManifest, treeSize: UInt64) throws(ProofError) {
        let run: Range<UInt64> = tally.run
        guard let times = tally.times else { throw ProofError("its proof covers no event") }
        var (hasBefore, hasAfter): (Bool, Bool) = (tally.beginsOutside, tally.endsOutside)
        if run.upperBound - run.lowerBound == 1, hasBefore {
            // The only line bounds one end. A request with `recorded_until` always leads to the
            // line after the period, unless `until` cuts it off.
            let expectsAfter: Bool =
                manifest.recordedUntil != nil && manifest.until != run.upperBound
            hasBefore = manifest.recordedSince != nil && !expectsAfter
            hasAfter = !hasBefore
        }
        sequences = (run.lowerBound + (hasBefore ? 1 : 0))..<(run.upperBound - (hasAfter ? 1 : 0))
        before = hasBefore ? times.lowerBound : nil
        after = hasAfter ? times.upperBound : nil
        lower = sequences.lowerBound == 0 ? nil : times.lowerBound
        upper = times.upperBound
        endsWithCheckpoint = sequences.upperBound == treeSize
        isBeginningProven = hasBefore || run.lowerBound == manifest.from ?? 0
        // An older checkpoint must not pass for the end of a longer period.
        let namesEnd: Bool = manifest.until != nil || manifest.recordedUntil != nil
        isEndProven =
            hasAfter || run.upperBound == manifest.until || endsWithCheckpoint && !namesEnd
        guard run.lowerBound >= manifest.from ?? 0, run.upperBound <= manifest.until ?? .max,
            fits(since: manifest.recordedSince, first: tally.insideTimes?.lowerBound),
            fits(until: manifest.recordedUntil, last: tally.insideTimes?.upperBound)
        else { throw ProofError("the period in manifest.json is not that of its events") }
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

    /// The recording times that it covers, for people.
    package var text: String {
        let start: String = lower.map { "after \(RFC3339.text($0))" } ?? "since the log began"
        return "what was recorded \(start) and before \(RFC3339.text(upper))"
    }
}
