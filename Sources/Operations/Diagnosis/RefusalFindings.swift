import Bytes
import Records

// Programs whose events keep being refused.

extension ClusterExamination {
    var refusedEvents: [Finding] {
        view.failingSenders.map { sender in
            let lacksPermission = sender.lastReason.hasPrefix("permission-denied")
            let encodingAdvice =
                sender.lastReason.contains("invalid UTF-8")
                ? "If it is `daybook collect`, a log is not UTF-8, and it records nothing until it "
                    + "is restarted with --encoding, or DAYBOOK_ENCODING for the service. Its own "
                    + "output names the line. " : ""
            return Finding(
                .eventsRefused, subject: sender.token ?? sender.application,
                problem: "Posts by \(sender.title) keep being refused: \(sender.lastReason), "
                    + "the last of \(sender.count) refusals since \(RFC3339.text(sender.firstAt)).",
                meaning: "The refused events are not recorded, and Daybook has no copy of them. "
                    + "Correct the program or its token, and post them again. " + encodingAdvice
                    + sender.ending,
                command: lacksPermission ? sender.token.map { daybook("can \($0)") } ?? "" : "")
        }
    }

    var unknownSenders: [Finding] {
        view.unknownSenders.map { sender in
            Finding(
                .senderUnknown, subject: sender.address ?? "",
                problem: "Events from \(sender.title) keep being refused, because their token is "
                    + "unknown or missing: \(sender.count) posts since "
                    + "\(RFC3339.text(sender.firstAt)).",
                meaning: "They are not recorded, and Daybook has no copy of them. A program of "
                    + "yours may still have its token from before a move or a restore: give it a "
                    + "new one, and post the events again. " + sender.ending,
                command: daybook("token create --help"))
        }
    }
}

extension FailingSenderView {
    fileprivate var ending: String {
        "Without further refusals, this warning ends by \(RFC3339.text(reportedUntil))."
    }
}
