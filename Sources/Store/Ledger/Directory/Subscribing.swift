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
        guard row.application == author.application else { throw .permission }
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

    /// Without `beginsCopy`, the reader keeps its copy and still needs earlier restart rows.
    mutating func reset(
        _ id: SubscriptionID, to position: Sequence, beginsCopy: Bool, at time: Timestamp
    ) {
        subscriptionTable.update(id) { row in
            if beginsCopy { row.copyBeganAt = time }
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
}

extension SubscriptionRow {
    package func validate(resetTo next: Sequence) throws(DirectoryObjection) {
        if wantsRemovals, next > position { throw .skipsRemovals }
    }
}

extension LogRules {
    /// False for a change of subscriptions that these rules do not know.
    func admits(readerChange change: DirectoryCommand.Change) -> Bool {
        switch change {
        case .directory(.resetSubscription(_, _, beginsCopy: true)): acceptsAnyAcknowledgement
        case .directory(.leases(let changes)):
            acceptsAnyAcknowledgement || !changes.contains { $0.action == .acknowledge }
        default: true
        }
    }
}
