import Bytes
import Ledger
import Records

/// A report in the words that the command line and the console show.
enum AccessSummary {
    typealias Paragraph = (who: String, lines: [AccessSentence])

    /// Groups of users in the summary of `access_changes`. The users of further ones are counted.
    private static let paragraphLimit: Int = 20

    /// Users to whom the same happens share a paragraph.
    static func paragraphs(_ report: AccessReport, withTokens: Bool) -> [Paragraph] {
        func sentences(_ row: UserDifference, _ operand: String) -> [AccessSentence] {
            AccessSentences(row: row, operand: operand, provider: report.comparison.after.provider)
                .all(withTokens: withTokens)
        }
        var groups: [(lines: [AccessSentence], rows: [UserDifference])] = []
        for row in report.users {
            let lines = sentences(row, "EMAIL")
            if let offset = groups.firstIndex(where: { $0.lines == lines }) {
                groups[offset].rows.append(row)
            } else if groups.count < paragraphLimit {
                groups.append((lines, [row]))
            }
        }
        let named = groups.map { lines, rows -> Paragraph in
            let own = rows.filter { $0.user.id == report.author.user }.map {
                "\($0.user.email) (you)"
            }
            let names =
                own + rows.filter { $0.user.id != report.author.user }.map(\.user.email).sorted()
            // An address may have characters that a shell interprets.
            guard rows.count > 1 else {
                return (names[0], sentences(rows[0], "\(rows[0].user.id)"))
            }
            return ("Each of \(AccessSentences.list(names))", lines)
        }
        return named + rest(of: report, shown: groups.flatMap(\.rows)) + unknowns(report.comparison)
    }

    private static func rest(of report: AccessReport, shown: [UserDifference]) -> [Paragraph] {
        guard report.count > shown.count else { return [] }
        let counts = [
            (report.count - shown.count, "affected"),
            (report.lockedOut - shown.count(where: \.isLockedOut), "locked out"),
            (
                report.mayBeLockedOut - shown.count(where: \.mayBeLockedOut),
                "locked out unless a group gives a role"
            ),
        ]
        let lines = counts.filter { $0.0 > 0 }.map {
            AccessSentence("\(Counted.text($0.0, "user is", "users are")) \($0.1)")
        }
        return [("Not named here", lines)]
    }

    /// Effects that depend on what the provider says at a later sign-in.
    private static func unknowns(_ comparison: AccessComparison) -> [Paragraph] {
        guard let new = comparison.after.provider else { return [] }
        let old = comparison.before.provider
        var lines: [AccessSentence] = []
        let added = new.mapping.filter { old?.mapping.contains($0) != true }
            .map { "\($0.role.application)/\($0.role.role) (group \($0.value))" }
        if !added.isEmpty {
            lines.append(.init("members of a group gain its role: \(AccessSentences.list(added))"))
        }
        let unmapped = (old?.mapping ?? []).filter { !new.mapping.contains($0) }.map(\.role)
        let shared = Set(unmapped).intersection(new.mapping.map(\.role)).map {
            "\($0.application)/\($0.role)"
        }.sorted()
        if !shared.isEmpty {
            lines.append(
                .init(
                    "a role goes only to the groups that are still mapped to it: \(AccessSentences.list(shared))"
                ))
        }
        if let old, old.issuer != new.issuer, new.carriesLinksSince == nil,
            comparison.after.linkedUsers.contains(where: { $0.link?.identity.isOf(old) == true })
        {
            lines.append(
                .init(
                    "accounts at the new issuer are not linked to the present users. To allow that",
                    command: "daybook sso set --carry-links"))
        }
        if let old, old.issuer == new.issuer, old.clientID != new.clientID,
            comparison.after.userTable.hasRow(in: .linked)
        {
            lines.append(
                .init(
                    "linked users are refused if the provider gives them other ids for the new client, as Entra ID does. To find out",
                    command: "daybook sso test"))
        }
        return lines.isEmpty ? [] : [("At the next sign-in", lines)]
    }
}
