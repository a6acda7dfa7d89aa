import Ledger
import Records

/// The holds and the retention setting that a newer state has, and the backup to be restored lacks.
package struct LaterRetention {
    package let cases: [String]
    package let heldIDs: [String]
    /// nil unless the newer state has a setting that differs from the backup's.
    package let policy: String?

    init(_ newer: Ledger, after base: Ledger) {
        cases = newer.retention.cases.rows.map(\.hold)
            .filter { base.retention.cases[$0.name]?.scope != $0.scope }
            .map { String(decoding: $0.name, as: UTF8.self) }
        let known = Set(base.retention.holds.map(\.uniqueID))
        heldIDs = newer.retention.holds.filter { !known.contains($0.uniqueID) }
            .map { String(decoding: $0.uniqueID, as: UTF8.self) }
        let setting = newer.retentionSetting?.setting
        policy = setting == base.retentionSetting?.setting ? nil : setting?.order.policyText
    }
}
