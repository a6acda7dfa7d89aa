import JSON
import Ledger
import Records

/// The member `access_changes` of a response.
enum AccessReportJSON {
    static let member: Schema.Member = .optional("access_changes", schema)
    /// The response of a deletion, or of a change that `stop_at_lockout` stopped.
    static let outcomeSchema: Schema = .object([.required("changed", .flag), member])

    private static let schema: Schema = .named(
        "AccessChanges",
        .object([
            .required("count", .integer()), .required("locked_out", .integer()),
            .required("may_be_locked_out", .integer()), .required("sessions_ended", .integer()),
            .required("summary", .array(paragraphSchema)), .required("users", .array(userSchema)),
        ]))
    private static let paragraphSchema: Schema = .object([
        .required("who", .text()),
        .required(
            "lines", .array(.object([.required("text", .text()), .optional("command", .text())]))),
    ])
    private static let userSchema: Schema = .object([
        .required("id", .id), .required("email", .text()),
        .required("login", .words(LoginState.allCases.map(\.rawValue))),
        .required("locked_out", .flag), .required("sessions_ended", .integer()),
        .required("cluster_administrator", .flag),
        .required("applications", .array(applicationSchema)),
        .required(
            "keeps",
            .array(
                .object([.required("way", .words(AccessSource.ways)), .optional("role", .text())]))),
        .required("tokens", .array(.id)), .optional("restore_command", .text()),
        .optional("ended_tokens", .array(.id)),
    ])
    private static let applicationSchema: Schema = .object([
        .required("application", .text()), .required("gains", .array(.text())),
        .required("loses", .array(.text())), .required("permissions", .array(.text())),
        .required("reaching_all", .array(.text())),
    ])

    /// An object of `outcomeSchema`.
    static func outcome(isChanged: Bool, _ report: AccessReport?) -> JSONObject {
        ["changed": isChanged, "access_changes": report.map { json($0) }]
    }

    /// `withTokens` is false if the response has `active_tokens`, which the summary would repeat.
    static func json(_ report: AccessReport, withTokens: Bool = true) -> JSONObject {
        let paragraphs = AccessSummary.paragraphs(report, withTokens: withTokens)
        let summary = paragraphs.map { paragraph -> JSONObject in
            let lines = paragraph.lines.map {
                JSONObject(["text": $0.text, "command": $0.command])
            }
            return ["who": paragraph.who, "lines": lines]
        }
        return [
            "count": report.count, "locked_out": report.lockedOut,
            "may_be_locked_out": report.mayBeLockedOut, "sessions_ended": report.endedSessions,
            "summary": summary, "users": report.users.map(user),
        ]
    }

    private static func user(_ row: UserDifference) -> JSONObject {
        let applications = row.applications.map { part -> JSONObject in
            [
                "application": part.after.application, "gains": part.gains, "loses": part.loses,
                "permissions": Set(part.after.permissions).sorted(),
                "reaching_all": Set(part.after.reaching).sorted(),
            ]
        }
        let keeps = row.keeps.map { JSONObject(["way": $0.way, "role": $0.roleName]) }
        let ended = row.endedTokens.map(\.id.description)
        let sentences = AccessSentences(row: row, operand: "\(row.user.id)", provider: nil)
        return [
            "id": row.user.id.description, "email": row.user.email, "login": row.login.rawValue,
            "locked_out": row.isLockedOut, "sessions_ended": row.endedSessions,
            "cluster_administrator": row.isAdministrator, "applications": applications,
            "keeps": keeps, "tokens": row.tokens.map(\.id.description),
            "ended_tokens": ended.isEmpty ? nil : ended,
            "restore_command": sentences.restoreCommand,
        ]
    }
}
