import Bytes
import Records
import Times

extension ClusterExamination {
    /// A copy that follows the log may lack an event this long before that is a finding.
    private static let copyPatienceMicroseconds: Int = 300 * 1_000_000

    var lateCopies: [Finding] {
        guard let backups = view.backups, backups.isWatched, !view.isRehearsal else { return [] }
        return (backups.copies ?? []).compactMap(lateness)
    }

    private func lateness(of copy: BackupsView.Copy) -> Finding? {
        // A new destination lacks old events until its first backup is complete.
        guard let oldest = copy.lacksSince, let age = copy.ageSeconds,
            max(oldest, copy.since).microseconds(until: now) > Self.copyPatienceMicroseconds
        else { return nil }
        let state =
            copy.lastSequence.map {
                "is \(DurationText.text(seconds: age, unitCount: 2)) behind: it ends with sequence \($0)"
            } ?? "has no events yet"
        let error = copy.failure.map { " Its last error: \($0)\($0.hasSuffix(".") ? "" : ".")" }
        let remedy =
            copy.failure != nil
            ? "Remove the cause, and the writer catches up by itself."
            : copy.writer.map {
                "Its writer on \($0) runs, and reports no error: see that host's log."
            }
                ?? "No writer runs: start the server or the `daybook backup --follow` that copies there."
        return Finding(
            .copyLate, subject: copy.name,
            problem: "The copy in \(copy.name) \(state).\(error ?? "")",
            meaning:
                "If Daybook's disks are lost, so are the events that it lacks. \(remedy) If you "
                + "no longer copy there, run `daybook retire-backup \(ShellWord.quoted(copy.name))`.",
            command: "")
    }
}
