import Bytes
import Records
import SegmentInspection

/// The limits of the proof for a store whose verification found no contradiction.
struct StoreVerdict {
    enum Signature {
        case missing
        /// The backup's checkpoint, checked with the backup's own copy of the key.
        case ownKey(size: UInt64)
        case trusted(size: UInt64)
        /// A backup's trusted checkpoint, for the node that has since recorded the end of that backup.
        case ofBackup(size: UInt64)
        /// The checkpoint's size lies inside a pruned subtree.
        case expired(size: UInt64)
    }

    /// Events may be hidden or changed in these parts. `--strict` fails on them.
    private(set) var gaps: [String] = []
    /// Parts that no signature ever covers.
    private var unsigned: [String] = []
    private var removals: String?
    private let expiredCount: UInt64

    /// `foreignCount`: the members of a tar that were not read.
    init(_ audit: StoreAudit, _ signature: Signature, otherSignatureCount: Int, foreignCount: Int) {
        expiredCount = audit.stubs.expiredCount
        addEvents(audit, signature)
        addStubs(audit)
        if foreignCount > 0 {
            gaps.append(Counted.text(foreignCount, "member") + " of the tar that no backup has")
        }
        if !audit.implausibleTimes.isEmpty {
            gaps.append(
                "the UTC times of these events, which fit their text in no time zone: "
                    + audit.implausibleTimes.text)
        }
        if audit.unzonedCount > 0 {
            unsigned.append(
                "the time zone and date order in the UTC times of \(Self.events(audit.unzonedCount))"
            )
        }
        if !audit.stubs.segments.isEmpty {
            unsigned.append(
                "the ids, revisions and writers that removed events are said to have had")
        }
        if audit.stubs.segments.contains(where: { $0.lastPrunedAt != nil }) {
            unsigned.append("when expired events were recorded")
        }
        if otherSignatureCount > 0 {
            unsigned.append(
                Counted.text(otherSignatureCount, "other signature") + " of the checkpoint")
        }
        unsigned.append("users, tokens, holds, settings, indexes, and the owners of revised events")
        unsigned.append("the kinds of the log's entries, and what its orders to erase contain")
        unsigned.append("when this copy was made, and that the log has no later events")
        switch signature {
        case .trusted, .ofBackup: addRemovals(audit.stubs.provenCounts)
        case .missing, .ownKey, .expired: break
        }
    }

    var text: String {
        let end: [String] =
            gaps.isEmpty ? ["All of it is as it was written, as far as the log signs it."] : []
        let expired: String? =
            expiredCount > 0 ? "marked as expired: \(Self.events(expiredCount))" : nil
        let counts: [String] = [expired, removals].compactMap { $0 }
        let lines: [String] = counts + (gaps + unsigned).map { "not proven: " + $0 } + end
        return lines.map { $0 + "\n" }.joined()
    }

    private mutating func addEvents(_ audit: StoreAudit, _ signature: Signature) {
        let size: UInt64
        switch signature {
        case .missing:
            return gaps.append(
                "any event: no signature was checked. Give --key, with --tree or --checkpoint if "
                    + "the directory has no checkpoint")
        case .expired(let signed):
            return gaps.append(
                "any event: the checkpoint of \(Self.events(signed)) ends among expired events, and "
                    + "cannot be checked. Give a later one with --checkpoint")
        case .ownKey(let signed):
            gaps.append("any event: the checkpoint fits only the backup's own key. Give --key")
            size = signed
        case .ofBackup(let signed)
        where audit.backupRecord == signed && audit.nextSequence - 1 == signed:
            return unsigned.append(
                "event \(signed), the backup's own record (backups/finish), which follows its checkpoint"
            )
        case .trusted(let signed), .ofBackup(let signed): size = signed
        }
        guard size < audit.nextSequence else { return }
        let later = SequenceList([size..<audit.nextSequence])
        gaps.append("\(Self.events(later.count)) after the checkpoint: \(later.text)")
    }

    private mutating func addStubs(_ audit: StoreAudit) {
        let unproven = audit.stubs.segments.filter {
            $0.compacted.count > 0 && $0.compacted.evidence == .missing
        }
        let missing =
            !unproven.isEmpty && unproven.allSatisfy(audit.isNewerThanLog)
            ? "this copy ends before the rewrite that its files name (verify a later backup)"
            : "this copy has no record of it"
        let reasons: [(StubAccount.Evidence, String)] = [
            (.missing, missing),
            (.unsigned, "no checked checkpoint covers its record"),
        ]
        for (evidence, reason) in reasons {
            addExpired(audit.stubs.segments.filter { $0.expired.evidence == evidence }, reason)
            var count: UInt64 = 0
            var among = SequenceList()
            for segment in audit.stubs.segments {
                let erased: [UInt64] = audit.stubs.erased(in: segment, with: evidence)
                count += UInt64(erased.count)
                if segment.compacted.count > 0, segment.compacted.evidence == evidence {
                    count += segment.compacted.count
                    among.append(segment.span)
                } else {
                    for sequence in erased { among.append(sequence) }
                }
            }
            guard count > 0 else { continue }
            gaps.append("the removal of \(Self.events(count)), as \(reason): among \(among.text)")
        }
        let hidden: SequenceList = audit.stubs.hiddenWithoutProof
        guard !hidden.isEmpty else { return }
        gaps.append(
            "the erasure of \(Self.events(hidden.count)) that readers do not see: \(hidden.text)")
    }

    private mutating func addExpired(_ segments: [StubAccount.Segment], _ reason: String) {
        let count: UInt64 = segments.reduce(0) { $0 + $1.expired.count }
        guard count > 0 else { return }
        let among = SequenceList(segments.filter { $0.expired.count > 0 }.map(\.span))
        gaps.append("the expiry of \(Self.events(count)), as \(reason): among \(among.text)")
    }

    private mutating func addRemovals(_ counts: [String: UInt64]) {
        let always: [String] = [
            "compacted", "erased", RemovalRecord.BaselineCause.beforeUpgrade.slug,
        ]
        let causes: [String] = always + counts.keys.filter { !always.contains($0) }.sorted()
        removals =
            "removed with a signed record: "
            + causes.map { "\(counts[$0] ?? 0) \($0)" }.joined(separator: ", ")
    }

    private static func events(_ count: UInt64) -> String {
        Counted.text(Int(clamping: count), "event")
    }
}
