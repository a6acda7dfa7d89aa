import Records

// Applies the entries by which `LogRules.v3` logged each use of a subscription. Leases replaced them.

extension Directory {
    /// Renews the reader's lease and advances the position, unless another reader holds the lease.
    mutating func note(_ use: SubscriptionUse, at time: Timestamp) {
        subscriptionTable.update(use.subscription) { row in
            guard row.reader == use.reader || row.readUntil <= time else { return }
            row.reader = use.reader
            row.readUntil = time.advanced(byMicroseconds: SubscriptionRow.lease)
            row.position = max(row.position, use.position)
        }
    }
}
