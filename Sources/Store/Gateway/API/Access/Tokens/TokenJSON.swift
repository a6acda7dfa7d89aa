import JSON
import Ledger
import Records

/// A token in a response or an administrative event: never its secret, nor the digest of that.
enum TokenJSON {
    static let schema: Schema = .named(
        "Token",
        .object([
            .required("id", .id), .required("kind", .words(["app", "admin", "session", "ping"])),
            .required("application", .text()), .required("name", .text()),
            .required("permissions", .array(.text())), .required("reach", .reach),
            .optional("made_by", .text()), .optional("created_at", .time),
            .optional("revoked_at", .time), .optional("expires_at", .time),
            .optional("last_used_on", .nullable(.text())),
            .optional("maker_deleted", .constant(true)),
        ]))

    /// The response about a new token. A repeated request has made another `text`, which is not the
    /// token's and is not shown. An administrator's token reaches all.
    static func created(
        _ id: TokenID, kind: TokenKind, text: String?, expiresAt: Timestamp?
    ) -> JSONObject {
        let isOwnText = text?.contains("_\(id)_") ?? false
        return [
            "id": id.description, "token": isOwnText ? text : nil, "expires_at": expiresAt,
            "reach": kind == .administrator ? "all" : nil,
        ]
    }

    /// With `directory`, also what has happened since the token was made.
    static func json(_ row: TokenRow, in directory: Directory? = nil) -> JSONObject {
        var object: JSONObject = [
            "id": row.id.description, "kind": row.kind.slug, "application": row.application,
            "name": row.name, "permissions": row.permissions, "reach": row.reach.slug,
            "made_by": row.maker.isEmpty ? nil : row.maker,
            "created_at": row.createdAt == .absent ? nil : row.createdAt,
            "revoked_at": row.revokedAt, "expires_at": row.expiresAt,
        ]
        guard let directory else { return object }
        object.add("last_used_on", row.lastUsedOn.map(RFC3339.date).orNull)
        if let maker = directory.maker(behind: row.id), directory.user(maker) == nil {
            object.add("maker_deleted", true)
        }
        return object
    }
}
