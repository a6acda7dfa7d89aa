package import Diagnosis
import Linux
import Records
import Times

/// The record of backups, as `status`, `doctor` and `erase` print it.
package enum BackupLines {
    /// A line for each destination; none if the status does not show backups.
    package static func lines(_ view: ClusterView) -> [String] {
        guard let backups = view.backups else { return [] }
        let since =
            backups.restoredAt != nil
            ? " since the restore" : backups.recordedSince != nil ? " since the upgrade" : ""
        let places = backups.destinations.map(describe)
        let copies = (backups.copies ?? []).map(line)
        return (places.isEmpty ? ["none on record\(since)"] : places).map { "last backup: \($0)" }
            + copies + (backups.isWatched ? [] : ["backups: not watched (watch_backups=false)"])
    }

    package static func text(_ view: ClusterView) -> String {
        lines(view).map { Printable.text($0) + "\n" }.joined()
    }

    private static func describe(_ place: BackupsView.Destination) -> String {
        var parts = [place.name]
        if let time = place.succeededAt {
            parts += [local(time), place.isVerified ? "verified" : "not verified"]
        }
        if place.isUploaded { parts.append("uploaded") }
        if place.isOnServerDisk { parts.append("on the server's disk") }
        if let time = place.failedAt { parts.append("the run of \(local(time)) failed") }
        return parts.joined(separator: ", ")
    }

    private static func line(of copy: BackupsView.Copy) -> String {
        let age = copy.ageSeconds.map {
            $0 == 0 ? "up to date" : "\(DurationText.text(seconds: $0, unitCount: 2)) behind"
        }
        var parts = ["copy: \(copy.name)"]
        if let last = copy.lastSequence {
            parts += ["copied through sequence \(last)", age ?? "age unknown"]
        } else {
            parts.append("nothing copied yet")
        }
        parts.append(copy.writer.map { "written by \($0)" } ?? "no writer runs")
        if let failure = copy.failure { parts.append("last error: \(failure)") }
        return parts.joined(separator: ", ")
    }

    private static func local(_ time: Timestamp) -> String {
        EventTimes.local(
            RFC3339.text(Timestamp(microseconds: time.microseconds / 1_000_000 * 1_000_000)))
    }

    /// Says on standard error how long backups keep what was just erased.
    package static func printErasureNote(_ client: HTTPClient) {
        let note = (try? ClusterView(asking: client))?.backups?.erasureNote
        guard note != nil || StandardStream.error.isTerminal else { return }
        Warnings.print(note ?? "Any earlier backups keep erased events until they are deleted.")
    }
}
