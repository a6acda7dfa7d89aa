import Ledger
import Records
import Transparency

/// The sizes of the tree from which consistency stays provable after an expiry: those of the newest
/// checkpoint, of each witness's newest cosignature, and of the newest backups.
enum ExpiryAnchors {
    static func sizes(_ log: ReplicatedLog) -> [UInt64] {
        let newest: [UInt64] = log.ledger.checkpoint.map { [$0.size] } ?? []
        return Set(newest + log.ledger.anchors.sizes).sorted()
    }
}
