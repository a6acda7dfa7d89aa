import Bytes
import CommandLine
import JSON
package import Linux
import Records
package import Restoration

/// The difference between an old store and the present one, as `restore` and `recover` print it.
package struct DifferenceSummary {
    /// Further names are only counted.
    private static let shownNames: Int = 20

    package static let copying: String =
        "`restore --rehearsal` it to a new directory, `export` the events there, and `append --no-alerts` them here"

    private let path: String
    private var counts: (revisions: UInt64, erasures: UInt64, holds: UInt64, revocations: UInt64) =
        (0, 0, 0, 0)
    /// One line for each kind of thing that `recover` brings back.
    private var recoverable: [String] = []
    /// One line for each kind that it does not.
    private var manual: [String] = []
    /// Empty if there is nothing to recover.
    var command: String = ""

    init(_ path: String, _ obstacle: String) {
        self.path = path
        manual = ["anything, because it \(obstacle). Keep it, and run `daybook doctor` on it"]
    }

    package init(_ path: String, _ found: StoreDifference<DirectoryDisk>) {
        func name(_ hold: CaseHold) -> String {
            "case " + String(decoding: hold.name, as: UTF8.self)
        }
        func name(_ token: TokenRow) -> String {
            "token \(token.name.isEmpty ? "\(token.id)" : token.name)"
        }
        let (events, revisions) = found.events.missingCounts
        let holds = found.cases.map(name) + found.holds.map { "event \($0.id)" }
        let revoked =
            found.revokedTokens.map(name)
            + (found.deletedUsers + found.suspendedUsers).map { "user \($0.email)" }
        let erasures = found.erasedIDs.count
        self.path = path
        counts = (UInt64(revisions), UInt64(erasures), UInt64(holds.count), UInt64(revoked.count))
        recoverable = [
            revisions == 0
                ? nil
                : "\(Counted.text(revisions, "revision")) of \(Counted.text(events, "event"))",
            Self.list(
                found.erasedIDs,
                "\(Counted.text(erasures, "erasure")) of events that are readable again"
            ).map {
                $0
                    + ". If one was a mistake, recover --without-erasures, and `daybook erase` the others"
            },
            Self.list(holds, Counted.text(holds.count, "legal hold")),
            Self.list(revoked, Counted.text(revoked.count, "revocation")),
        ].compactMap(\.self)
        manual = [
            found.hasLoss ? "its damaged entries: `daybook doctor` on it counts them" : nil,
            found.droppedCount == 0
                ? nil
                : "\(Counted.text(found.droppedCount, "earlier revision")) that the present store has dropped as "
                    + "damaged, or expired. If you need them: \(Self.copying)",
            found.otherErasureCount == 0
                ? nil
                : "\(Counted.text(found.otherErasureCount, "erasure")) of newer events or of Daybook's own "
                    + "records. It leaves those events out. Only `restore --apply-erasures` also erases the records, "
                    + "and keeps clients from posting the events again",
            found.erasedSince.isEmpty
                ? nil
                : "\(Counted.text(found.erasedSince.count, "event")) that the present store has erased. If that "
                    + "was a mistake, restore the old store like a backup",
            Self.list(found.newTokens.map(name), "new tokens, which you have to create again"),
            Self.list(
                found.changedUsers.map(\.email), "users whose existence, password or access differs"
            ),
            Self.list(
                revisions == 0 ? [] : found.endedCases.map(name),
                "the times of recording, so these holds may miss recovered events"),
        ].compactMap(\.self)
    }

    private static func list(_ names: [String], _ title: String) -> String? {
        names.isEmpty
            ? nil
            : "\(title): \(names.prefix(shownNames).joined(separator: ", "))"
                + (names.count > shownNames ? " and others" : "")
    }

    package var hasRecoverable: Bool { !recoverable.isEmpty }

    package var text: String {
        [
            ("\(path) has, beyond the present store", recoverable),
            ("To get them back, start Daybook and run", command.isEmpty ? [] : [command]),
            ("Of \(path), `daybook recover` cannot bring back", manual),
        ].flatMap { $1.isEmpty ? [] : ["\($0):"] + $1.map { "  " + $0 } }
            .map { Printable.text($0) + "\n" }.joined()
    }

    package func appendJSON(to output: inout [UInt8]) {
        var object = JSONObjectWriter(to: &output)
        object.member("path", path, to: &output)
        object.member("revisions", counts.revisions, to: &output)
        object.member("erasures", counts.erasures, to: &output)
        object.member("holds", counts.holds, to: &output)
        object.member("revocations", counts.revocations, to: &output)
        object.member("not_recoverable", manual, to: &output)
        object.member("command", command, to: &output)
        object.close(to: &output)
    }
}
