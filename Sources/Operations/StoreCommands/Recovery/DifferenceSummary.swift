import Bytes
import CommandLine
package import JSON
import Records
package import Restoration

/// The difference between an old store and the present one, as `restore` and `recover` print it.
package struct DifferenceSummary {
    /// Further names of things that `recover` repeats are only counted.
    private static let shownNames: Int = 20

    package static let copying: String =
        "`restore --rehearsal` it to a new directory, `export` the events there, and `append --no-alerts` them here"

    package let path: String
    private var counts: (revisions: UInt64, erasures: UInt64, holds: UInt64, revocations: UInt64) =
        (0, 0, 0, 0)
    /// One line for each kind of thing that `recover` brings back.
    private var recoverable: [String] = []
    /// One line for each kind that it does not.
    private var manual: [String] = []
    /// One line for each action of the administrative changes that it does not repeat.
    private var changes: [String] = []

    init(_ path: String, _ obstacle: String) {
        self.path = path
        manual = ["anything, because it \(obstacle). Keep it, and run `daybook doctor` on it"]
    }

    package init(_ path: String, _ found: StoreDifference) {
        let (events, revisions) = found.missing
        let holds = found.withdrawals.filter { $0.kind == .hold }.map(\.name)
        let revoked = found.withdrawals.filter { $0.kind != .hold }.map {
            "\($0.kind == .token ? "token" : "user") \($0.name)"
        }
        let due = found.erasures.filter { $0.undoneID == nil }
        let readable = due.compactMap(\.id)
        self.path = path
        counts = (
            UInt64(revisions), UInt64(readable.count), UInt64(holds.count), UInt64(revoked.count)
        )
        recoverable =
            [
                revisions == 0
                    ? nil
                    : "\(Counted.text(revisions, "revision")) of \(Counted.text(events, "event"))",
                Self.list(
                    readable,
                    "\(Counted.text(readable.count, "erasure")) of events that are readable again"
                ).map {
                    $0
                        + ". If one was a mistake, recover --without-erasures, and `daybook erase` the others"
                },
                due.count == readable.count
                    ? nil
                    : "\(Counted.text(due.count - readable.count, "erasure")) of events that the present "
                        + "store lacks, and that clients could post again",
                Self.list(holds, Counted.text(holds.count, "legal hold")),
                Self.list(revoked, Counted.text(revoked.count, "revocation")),
            ].compactMap(\.self)
            + found.stops.map {
                "the removal of a receiver from \($0.sender). It gets data until `recover` has run"
            }
        manual = Self.losses(found, path)
        changes = Self.lines(of: found.changes)
    }

    private static func losses(_ found: StoreDifference, _ path: String) -> [String] {
        let undone = found.erasures.compactMap(\.undoneID)
        return [
            found.hasLoss ? "its damaged entries: `daybook doctor` on it counts them" : nil,
            found.hasExpiredChanges
                ? "events and administrative changes that have expired there" : nil,
            found.droppedCount == 0
                ? nil
                : "\(Counted.text(found.droppedCount, "earlier revision")) that the present store has dropped as "
                    + "damaged, or expired. If you need them: \(copying)",
            undone.isEmpty
                ? nil
                : "\(Counted.text(undone.count, "erasure")) that --without-erasures has undone: "
                    + "\(undone.joined(separator: ", ")). These events stay, unless you `daybook erase` them again",
            found.recordErasureCount == 0
                ? nil
                : "\(Counted.text(found.recordErasureCount, "erasure")) of Daybook's own records. "
                    + "Repeat your `daybook erase --search`",
            list(
                found.erasedSince,
                "\(Counted.text(found.erasedSince.count, "event")) that the present store has erased"
            )
            .map {
                $0
                    + ". If that was a mistake, restore the old store like a backup, with --without-erasures"
            },
            list(
                found.missing.revisions == 0 ? [] : found.endedCases.map(name),
                "the times of recording, so these holds may miss recovered events"),
        ].compactMap(\.self)
    }

    private static func lines(of changes: [(action: String, subject: String)]) -> [String] {
        var actions: [String] = []
        var subjects: [String: [String]] = [:]
        for (action, subject) in changes {
            if subjects[action] == nil { actions.append(action) }
            subjects[action, default: []].append(subject)
        }
        return actions.map { action in
            let all = subjects[action] ?? []
            var seen: Set<String> = [""]
            let names = all.filter { seen.insert($0).inserted }
            return action + (all.count > max(names.count, 1) ? " (\(all.count) times)" : "")
                + (names.isEmpty ? "" : ": " + names.joined(separator: ", "))
        }
    }

    private static func name(_ hold: CaseHold) -> String {
        "case " + String(decoding: hold.name, as: UTF8.self)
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
            ("Of \(path), `daybook recover` cannot bring back", manual),
            ("\(path) has changes that `daybook recover` does not repeat. Check each", changes),
        ].flatMap { $1.isEmpty ? [] : ["\($0):"] + $1.map { "  " + $0 } }
            .map { Printable.text($0) + "\n" }.joined()
    }

    /// `command` recovers all stores.
    package func json(command: String) -> JSONObject {
        [
            "path": path, "revisions": counts.revisions, "erasures": counts.erasures,
            "holds": counts.holds, "revocations": counts.revocations,
            "not_recoverable": manual + changes, "command": hasRecoverable ? command : "",
        ]
    }
}

extension OutboundStop {
    package var sender: String {
        switch self {
        case .pauseSink(let name, _): "the sink \(name)"
        case .muteMonitor(let name): "the monitor \(name)"
        case .replaceAlertRules: "the alert rules"
        case .limitNotify: "Daybook's health alerts"
        case .deleteMailServer: "the mail settings"
        }
    }

    /// The effect, and how to end it.
    package var text: String {
        switch self {
        case .pauseSink(let name, _):
            "the sink \(name) is paused. Delete it, or run `daybook sink resume \(name)`"
        case .muteMonitor(let name):
            "the monitor \(name) is muted. Delete it, or run `daybook monitor unmute \(name)`"
        case .replaceAlertRules:
            "the alert rules become those of the old store. Check them with `daybook alert show`"
        case .limitNotify(let recipients):
            "Daybook's health alerts go "
                + (recipients.isEmpty
                    ? "to nobody" : "only to \(recipients.joined(separator: ", "))")
                + ". Change that with `daybook settings notify=…`"
        case .deleteMailServer: "the mail server is removed. Set one with `daybook mail set`"
        }
    }
}
