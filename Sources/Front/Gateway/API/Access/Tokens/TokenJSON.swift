import JSON
package import Ledger
package import Records

/// A token in a response or an administrative event: never its secret, nor the digest of that.
package enum TokenJSON {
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
    static func appendCreated(
        _ id: TokenID, kind: TokenKind, text: String?, expiresAt: Timestamp?,
        to output: inout [UInt8]
    ) {
        var object = JSONObjectWriter(to: &output)
        object.member("id", id.description, to: &output)
        if let text, text.contains("_\(id)_") { object.member("token", text, to: &output) }
        if let expiresAt { object.member("expires_at", RFC3339.text(expiresAt), to: &output) }
        if kind == .administrator { object.member("reach", "all", to: &output) }
        object.close(to: &output)
    }

    /// With `directory`, also what has happened since the token was made.
    package static func append(
        _ row: TokenRow, in directory: Directory? = nil, to output: inout [UInt8]
    ) {
        var object = JSONObjectWriter(to: &output)
        object.member("id", row.id.description, to: &output)
        object.member("kind", row.kind.slug, to: &output)
        object.member("application", row.application, to: &output)
        object.member("name", row.name, to: &output)
        object.member("permissions", row.permissions, to: &output)
        object.member("reach", row.reach.slug, to: &output)
        if !row.maker.isEmpty { object.member("made_by", row.maker, to: &output) }
        if row.createdAt != .absent {
            object.member("created_at", RFC3339.text(row.createdAt), to: &output)
        }
        if let revokedAt = row.revokedAt {
            object.member("revoked_at", RFC3339.text(revokedAt), to: &output)
        }
        if let expiresAt = row.expiresAt {
            object.member("expires_at", RFC3339.text(expiresAt), to: &output)
        }
        if let directory {
            object.member(lastUsedOn: row.lastUsedOn, to: &output)
            if let maker = directory.maker(behind: row.id), directory.user(maker) == nil {
                object.member("maker_deleted", true, to: &output)
            }
        }
        object.close(to: &output)
    }
}
