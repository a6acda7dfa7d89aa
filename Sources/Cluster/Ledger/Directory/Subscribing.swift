package import Records

// Subscriptions: who made them, how far they were taken, and who reads.

extension Directory {
    /// In the order of their ids.
    package var subscriptions: RowTable<SubscriptionRow> { subscriptionTable.rows }
    package func subscription(_ id: SubscriptionID) -> SubscriptionRow? { subscriptionTable[id] }

    package func subscription(_ name: String, of application: String) -> SubscriptionRow? {
        subscription(SubscriptionID(name, of: application))
    }

    func judge(_ row: SubscriptionRow, _ author: Authority) throws(DirectoryObjection) {
        if row.sink != nil { return try judge(sink: row) }
        guard knowsOwners, row.application == author.application else { throw .permission }
        guard subscription(row.id) == nil else { throw .exists }
        guard hasRoom(for: row) else { throw .full }
    }

    func hasRoom(for row: SubscriptionRow) -> Bool {
        SharedRoom.admits(
            used: subscriptions.count, of: DirectoryLimits.subscriptions,
            own: subscriptionTable.count(in: .application(row.application)))
    }

    func judge(deletionOf id: SubscriptionID, _ author: Authority) throws(DirectoryObjection) {
        guard let row = subscription(id), row.sink != nil || row.application == author.application
        else { throw .unknownSubscription }
    }

    func validate(resetOf id: SubscriptionID, to position: Sequence, _ author: Authority)
        throws(DirectoryObjection)
    {
        guard let row = subscription(id), row.sink == nil, row.application == author.application
        else { throw .unknownSubscription }
        try row.validate(resetTo: position)
    }

    /// `copyBeganAt` stays, because the reader keeps its copy and still needs restart rows.
    mutating func reset(_ id: SubscriptionID, to position: Sequence, at time: Timestamp) {
        subscriptionTable.update(id) { row in
            (row.position, row.resetAt) = (position, time)
            (row.reader, row.readUntil) = (Identifier(high: 0, low: 0), .absent)
        }
    }

    mutating func create(_ subscription: SubscriptionRow, at time: Timestamp) -> Bool {
        guard self.subscription(subscription.id) == nil else { return false }
        var row = subscription
        row.createdAt = time
        row.noteStart(at: time)
        subscriptionTable.insert(row)
        if row.sink != nil { sinkIDs = (sinkIDs + [row.id]).sorted() }
        return true
    }

    /// Whether a use changes anything at `time`: if not, it need not go into the log.
    package func isNews(_ use: SubscriptionUse, at time: Timestamp) -> Bool {
        guard let row = subscription(use.subscription) else { return false }
        guard row.reader == use.reader else { return row.readUntil <= time }
        let isHalfOver =
            row.readUntil < time.advanced(byMicroseconds: SubscriptionRow.lease / 2)
        return use.position > row.position || isHalfOver
    }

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

extension SubscriptionRow {
    package func validate(resetTo next: Sequence) throws(DirectoryObjection) {
        if wantsRemovals, next > position { throw .skipsRemovals }
    }
}
