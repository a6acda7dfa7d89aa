import JSON
import Ledger
import Records

/// A role in a response.
enum RoleJSON {
    static let schema: Schema = .named(
        "Role",
        .object([
            .required("application", .text()), .required("slug", .text()),
            .required("name", .text()), .required("permissions", .array(.text())),
            .required("reach", .reach), WidenedAccess.gainsMember, AccessReportJSON.member,
            .optional("assigned_only", .constant(true)),
            .optional("access", .words(["viewer", "editor", "administrator"])),
        ]))

    static func json(_ role: RoleRow, _ access: WidenedAccess = .init()) -> JSONObject {
        access.added(to: [
            "application": role.application, "slug": role.slug, "name": role.name,
            "permissions": role.permissions, "reach": role.reach.slug,
            "assigned_only": role.isAssignedOnly ? true : nil,
            "access": AccessLevel(role)?.rawValue,
        ])
    }
}
