import Bytes
import Records

// Programs whose events a gateway keeps refusing.

extension ClusterExamination {
    func refusedEvents(at gateway: (url: String, host: String)?) -> [Finding] {
        view.failingSenders.map { sender in
            let lacksPermission = sender.lastReason.hasPrefix("permission-denied")
            return Finding(
                .eventsRefused, subject: sender.token ?? sender.application,
                problem: "Posts by \(sender.title) keep being refused"
                    + (gateway.map { " at \($0.url)" } ?? "")
                    + ": \(sender.lastReason), the last of \(sender.count) refusals since "
                    + "\(RFC3339.text(sender.firstAt)).",
                meaning: "The refused events are not recorded, and Daybook has no copy of them. "
                    + "Correct the program or its token, and post them again. Without further "
                    + "refusals, this warning ends at \(RFC3339.text(sender.reportedUntil)).",
                command: lacksPermission ? sender.token.map { daybook("can \($0)") } ?? "" : "")
        }
    }
}
