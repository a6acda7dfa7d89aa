import JSON
import Ledger
import Records

/// The access that a change of roles or a new application grants, for the response and the audit
/// record.
package struct WidenedAccess: Sendable {
    static let gainsMember: Schema.Member = .optional(
        "gains",
        .array(
            .object([
                .required("role", .text()), .required("users", .integer()),
                .required("permissions", .array(.text())), .required("reach", .reach),
            ])))
    static let inheritsMember: Schema.Member = .optional(
        "inherits", .array(.words(Inheritance.allCases.map(\.rawValue))))

    /// The data that a new application gets from a deleted one with the same slug.
    enum Inheritance: String, CaseIterable {
        case events
        case administrativeEvents = "administrative_events"
        case revokedTokens = "revoked_tokens"
    }

    var gains: [AccessGain] = []
    var inherits: [Inheritance] = []

    /// `object`, followed by the members that are not empty.
    func added(to object: JSONObject) -> JSONObject {
        let rows = gains.map { gain -> JSONObject in
            [
                "role": gain.role.slug, "users": gain.users, "permissions": gain.role.permissions,
                "reach": gain.role.reach.slug,
            ]
        }
        var object = object
        object += [
            "gains": rows.isEmpty ? nil : rows,
            "inherits": inherits.isEmpty ? nil : inherits.map(\.rawValue),
        ]
        return object
    }
}
