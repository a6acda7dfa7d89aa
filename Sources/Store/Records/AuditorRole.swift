/// The roles behind the two auditor levels. Every application has them, and they are not stored: they
/// cannot be changed or deleted, and an upgrade adds nothing to a store.
package enum AuditorRole {
    /// No release accepts a hyphen in the slug of a stored role, so none can have these.
    package static let slug: String = "built-in-auditor"
    package static let clusterSlug: String = "built-in-cluster-auditor"
    package static let slugs: [String] = [slug, clusterSlug]

    /// `users/read` names the authors of changes. `events/subscribe` is left out, because it also moves
    /// and deletes the subscriptions of other readers.
    private static let permissions: [String] = [
        "audit_events_fmp/read", "audit_events_fmp/history", "audit_events_fmp/index",
        "events/replay", "events/export", "administration/replay", "users/read",
    ]

    package static func rows(of application: String) -> [RoleRow] {
        [
            RoleRow(
                application: application, slug: slug, name: "Auditor", permissions: permissions,
                reach: .own),
            RoleRow(
                application: application, slug: clusterSlug, name: "Cluster auditor",
                permissions: permissions, reach: .all),
        ]
    }
}
