import Bytes
import Ledger
import PeerWire
import Records

// The leader decides for each revision with a `RecoveredMark` whether it becomes current. So a
// recovery that stops after any post has put no older revision in place of a newer one.

extension ReplicatedLog {
    /// A recovered revision never conflicts. Content that the event has is recorded again only with
    /// corrected moments, or to become current.
    mutating func verdict(
        onRecovered item: Submit.Item, _ bytes: Span<UInt8>, after newest: IndexedRevision?,
        _ turn: inout Turn
    ) throws(IndexDamage) -> Ledger.Verdict? {
        let found = try verdict(on: item.record, bytes, expected: nil, after: newest, &turn)
        guard case .duplicate(let equal)? = found, let newest else { return found }
        let correction = TimeCorrection(of: item.record, in: bytes)
        var isNew = test(equal, &turn) { stored, _ in correction.replaces(stored, by: item.record) }
        // An equal revision after the expected one shows that this post is repeated.
        if isNew == false, equal.revision <= item.expected ?? .zero,
            let current = try current(upTo: newest), current.sequence != equal.sequence
        {
            isNew = replaces(current, byRecovered: item, bytes, &turn)
        }
        return isNew.flatMap { $0 ? .append(newest.revision.next) : found }
    }

    /// Whether the recovered `item` takes the place of `current`; nil if that cannot be read now.
    ///
    /// Of the revisions after the expected one, it replaces only an earlier one of the same recovery,
    /// and the start of the run that it ends.
    mutating func replaces(
        _ current: IndexedRevision, byRecovered item: Submit.Item, _ bytes: Span<UInt8>,
        _ turn: inout Turn
    ) -> Bool? {
        guard let expected = item.expected else { return false }
        guard current.revision > expected else { return true }
        let (posted, writer) = (item.record, bytes.copy(item.record.writtenBy))
        return test(current, &turn) { stored, entry in
            stored.suppressesAlerts && entry[stored.writtenBy].elementsEqual(writer)
                || posted.stopTime != nil && stored.stopTime == nil
                    && stored.startedAt == posted.startedAt
        }
    }
}
