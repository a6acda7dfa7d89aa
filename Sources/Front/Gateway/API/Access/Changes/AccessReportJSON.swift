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
    static func outcome(isChanged: Bool, _ report: AccessReport?) -> [UInt8] {
        var output = Array("{\"changed\":\(isChanged)}".utf8)
        addMember(report.map { encode($0) }, to: &output)
        return output
    }

    /// Adds an encoded report to the object with which `output` ends.
    static func addMember(_ report: [UInt8]?, to output: inout [UInt8]) {
        guard let report else { return }
        output.removeLast()
        JSONWriter.appendRaw(",\"access_changes\":", to: &output)
        output += report + [UInt8(ascii: "}")]
    }

    /// `withTokens` is false if the response has `active_tokens`, which the summary would repeat.
    static func encode(_ report: AccessReport, withTokens: Bool = true) -> [UInt8] {
        var output: [UInt8] = []
        var object = JSONObjectWriter(to: &output)
        object.member("count", UInt64(report.count), to: &output)
        object.member("locked_out", UInt64(report.lockedOut), to: &output)
        object.member("may_be_locked_out", UInt64(report.mayBeLockedOut), to: &output)
        object.member("sessions_ended", UInt64(report.endedSessions), to: &output)
        let paragraphs = AccessSummary.paragraphs(report, withTokens: withTokens)
        append("summary", paragraphs, &object, &output) { paragraph, object, output in
            object.member("who", paragraph.who, to: &output)
            append("lines", paragraph.lines, &object, &output) { line, object, output in
                object.member("text", line.text, to: &output)
                if let command = line.command { object.member("command", command, to: &output) }
            }
        }
        append("users", report.users, &object, &output, members: appendUser)
        object.close(to: &output)
        return output
    }

    private static func appendUser(
        _ row: UserDifference, _ object: inout JSONObjectWriter, _ output: inout [UInt8]
    ) {
        object.member("id", row.user.id.description, to: &output)
        object.member("email", row.user.email, to: &output)
        object.member("login", row.login.rawValue, to: &output)
        object.member("locked_out", row.isLockedOut, to: &output)
        object.member("sessions_ended", UInt64(row.endedSessions), to: &output)
        object.member("cluster_administrator", row.isAdministrator, to: &output)
        append("applications", row.applications, &object, &output) { part, object, output in
            object.member("application", part.after.application, to: &output)
            object.member("gains", part.gains, to: &output)
            object.member("loses", part.loses, to: &output)
            object.member("permissions", Set(part.after.permissions).sorted(), to: &output)
            object.member("reaching_all", Set(part.after.reaching).sorted(), to: &output)
        }
        append("keeps", row.keeps, &object, &output) { source, object, output in
            object.member("way", source.way, to: &output)
            if let role = source.roleName { object.member("role", role, to: &output) }
        }
        object.member("tokens", row.tokens.map(\.id.description), to: &output)
        if !row.endedTokens.isEmpty {
            object.member("ended_tokens", row.endedTokens.map(\.id.description), to: &output)
        }
        if let command = AccessSentences(row: row, operand: "\(row.user.id)", provider: nil)
            .restoreCommand
        {
            object.member("restore_command", command, to: &output)
        }
    }

    /// Appends a member that is an array of objects.
    private static func append<Row>(
        _ name: StaticString, _ rows: [Row], _ object: inout JSONObjectWriter,
        _ output: inout [UInt8],
        members: (Row, inout JSONObjectWriter, inout [UInt8]) -> Void
    ) {
        object.name(name, to: &output)
        var array = JSONArrayWriter(to: &output)
        for row in rows {
            array.element(to: &output)
            var element = JSONObjectWriter(to: &output)
            members(row, &element, &output)
            element.close(to: &output)
        }
        array.close(to: &output)
    }
}
