/// The revisions that a sink or subscription has yet to get, for a compaction's preview.
package struct ReaderScope: Equatable, Sendable {
    package let id: SubscriptionID
    package let unread: [Range<Sequence>]
    /// nil if its conditions are not checked, so that every audit event counts.
    package let filter: EventFilter?

    package init(id: SubscriptionID, unread: [Range<Sequence>], filter: EventFilter?) {
        self.id = id
        self.unread = unread
        self.filter = filter
    }
}
