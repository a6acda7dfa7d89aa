import Bytes
import Records

extension ClusterExamination {
    /// A reader is reported once it has left a spared revision unread for this long.
    private static let readerPatienceMicroseconds: Int = 7 * 86_400 * 1_000_000

    var readersHoldingUpCompaction: [Finding] {
        (view.compaction?.run?.waitedFor ?? []).compactMap { reader in
            guard let since = reader.unreadSince,
                since.advanced(byMicroseconds: Self.readerPatienceMicroseconds) < now
            else { return nil }
            return Finding(
                .compactionHeldUp, subject: reader.title,
                problem:
                    "Compactions have to keep \(Counted.text(reader.revisions, "outdated revision")) "
                    + "for the \(reader.title), which has been behind since \(RFC3339.text(since)).",
                meaning: "Nothing is lost, but they take disk space. Let it read on, or delete it "
                    + "if nobody needs it."
                    + (reader.kind == "sink"
                        ? " Resend or dismiss the events that it has skipped." : ""),
                command: daybook("\(reader.kind) list"))
        }
    }
}
