/// The role behind the Auditor level. Every application has it, and it is not stored: it cannot be
/// changed or deleted, and an upgrade adds nothing to a store.
package enum AuditorRole {
    /// No release accepts a hyphen in the slug of a stored role, so none can have this one.
    package static let slug: String = "built-in-auditor"

    /// `users/read` names the authors of changes. `events/subscribe` is left out, because it also moves
    /// and deletes the subscriptions of other readers.
    private static let permissions: [String] = [
        "audit_events_fmp/read", "audit_events_fmp/history", "audit_events_fmp/index",
        "events/replay", "events/export", "administration/replay", "users/read",
    ]

    package static func row(of application: String) -> RoleRow {
        RoleRow(
            application: application, slug: slug, name: "Auditor", permissions: permissions,
            reach: .own)
    }
}
