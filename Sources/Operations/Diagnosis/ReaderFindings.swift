import Bytes
import Records

extension ClusterExamination {
    /// A reader is reported once it has left a spared revision unread for this long.
    private static let readerPatienceMicroseconds: Int = 7 * 86_400 * 1_000_000
    /// Further overdue subscriptions are only counted.
    private static let namedSubscriptions: Int = 10

    var overdueSubscriptions: [Finding] {
        let others = view.overdueSubscriptions.count - Self.namedSubscriptions
        return view.overdueSubscriptions.prefix(Self.namedSubscriptions).map { reader in
            Finding(
                .subscriptionOverdue, subject: reader.path,
                problem: "The subscription \(reader.path) is more than a day behind: its oldest "
                    + "unread revision was recorded at \(RFC3339.text(reader.oldestUnreadAt)).",
                meaning: "The program that reads it has stopped, is too slow, or does not "
                    + "acknowledge its pages. Check that program. If nobody needs the subscription, "
                    + "run `daybook subscription delete \(reader.path)`."
                    + (others > 0 ? " There are \(others) more than are named here." : ""),
                command: daybook("subscription list"))
        }
    }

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
