package import Records

/// A reader's oldest unread revision. Both members are left out while it is unknown.
package struct UnreadView: StatusObject {
    /// `.some(nil)` if nothing is unread.
    package var oldestAt: Timestamp??
    package var ageSeconds: UInt64?

    package init() {}

    package mutating func code(_ coder: inout some StatusCoder) {
        coder.optional("oldest_unread_at", &oldestAt)
        coder.optional("oldest_unread_age_seconds", &ageSeconds)
    }
}

/// A subscription that has left a revision unread for more than a day.
package struct OverdueSubscriptionView: StatusObject, Equatable {
    package var name: String = ""
    package var application: String = ""
    package var oldestUnreadAt: Timestamp = .absent

    /// The operand by which commands name it, such as "billing/copy".
    package var path: String { application.isEmpty ? name : "\(application)/\(name)" }

    package init() {}

    package mutating func code(_ coder: inout some StatusCoder) {
        coder.member("name", &name)
        coder.member("application", &application)
        coder.member("oldest_unread_at", &oldestUnreadAt)
    }
}

/// A sink or subscription with unread revisions that a compaction removes, or spares for it.
package struct ReaderLossView: StatusObject {
    package var kind: String = ""
    package var name: String = ""
    package var application: String = ""
    package var revisions: UInt64 = 0
    /// False if `revisions` is an upper bound.
    package var isExact: Bool = true
    /// Only after a run, and while the reader has yet to read the first revision that was spared: since when it could have.
    package var unreadSince: Timestamp?

    /// Such as "subscription copy of billing".
    package var title: String {
        "\(kind) \(name)\(application.isEmpty ? "" : " of \(application)")"
    }

    package init() {}

    package mutating func code(_ coder: inout some StatusCoder) {
        coder.member("kind", &kind)
        coder.member("name", &name)
        coder.member("application", &application)
        coder.member("revisions", &revisions)
        coder.member("exact", &isExact)
        coder.optional("unread_since", &unreadSince)
    }
}
