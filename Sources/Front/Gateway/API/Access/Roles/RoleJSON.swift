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

    static func append(_ role: RoleRow, _ access: WidenedAccess = .init(), to output: inout [UInt8])
    {
        var object = JSONObjectWriter(to: &output)
        object.member("application", role.application, to: &output)
        object.member("slug", role.slug, to: &output)
        object.member("name", role.name, to: &output)
        object.member("permissions", role.permissions, to: &output)
        object.member("reach", role.reach.slug, to: &output)
        if role.isAssignedOnly { object.member("assigned_only", true, to: &output) }
        if let level = AccessLevel(role) { object.member("access", level.rawValue, to: &output) }
        access.append(in: &object, to: &output)
        object.close(to: &output)
    }
}
