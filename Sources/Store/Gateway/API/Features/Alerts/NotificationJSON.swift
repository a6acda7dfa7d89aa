import JSON
import Ledger
import Records

/// A notification in a response. Take it from `ShownNotifications`.
enum NotificationJSON {
    static let schema: Schema = .object([
        .required("id", .text()), .required("state", .text()), .required("message", .text()),
        .optional("mail", .integer()), .required("recipient", .text()),
        .optional("user_id", .text()), .optional("alert", .text()), .optional("sink", .text()),
        .optional("subscription", .text()), .optional("witness", .text()),
        .optional("sequence", .integer()),
        .required("attempts", .integer()), .required("reason", .text()),
        .required("created_at", .time), .required("updated_at", .time), .optional("read_at", .time),
    ])

    static func json(_ notification: Notification) -> JSONObject {
        [
            "id": "\(notification.id)", "state": notification.state.slug,
            "message": notification.message,
            "mail": notification.mail > 0 ? notification.mail : nil,
            "recipient": notification.recipient, "user_id": notification.user?.description,
            notification.subjectMember: notification.rule.isEmpty ? nil : notification.rule,
            "sequence": notification.sequence?.value, "attempts": UInt64(notification.attempts),
            "reason": notification.shownReason, "created_at": notification.createdAt,
            "updated_at": notification.updatedAt, "read_at": notification.readAt,
        ]
    }
}

extension Notification {
    /// The name of the JSON member that holds `rule`.
    var subjectMember: String {
        switch state {
        case .sinkFailing, .sinkPaused, .sinkRefused, .sinkCompacted: "sink"
        case .subscriptionCompacted: "subscription"
        case .witnessConflict: "witness"
        default: "alert"
        }
    }

    private var isOfChat: Bool { user == nil && ChatTarget(recipient) != nil }

    private var isOfMonitor: Bool { monitorName != nil }

    /// Before `MailReport.countRuns` the log has the same notification for the limit of watches as
    /// for a rule's older quota. The rule's text may be cut before its `no stop_time`.
    private var mayBeWatchLimit: Bool {
        state == .heldBack && sequence == nil
            && (rule.contains("stop_time") || rule.utf8.count + 4 > AlertedEvent.textBytes)
    }

    /// The log's text for slow mail names Mandrill, whichever service delivers.
    var shownReason: String {
        if isUncountedLoss, let sequence {
            return "it had not read the compacted segments from sequence \(sequence) on"
        }
        if mayBeWatchLimit {
            return "the limit of \(MailLimits.olderWatches) watches is reached, or \(reason)"
        }
        if isOfMonitor, reason == "no gateway has tried it yet" {
            return "\(reason): run `daybook mail set`, or `daybook doctor` if mail is set up"
        }
        if isOfMonitor, reason == "the rules have no valid address in `from`" {
            return "the monitor had no `from`, and the alert rules have no valid one"
        }
        return reason == "Mandrill has not answered yet"
            ? "the mail service has not answered yet" : reason
    }

    /// A sentence for people. A notification stores its reason as text only, so this and `shownReason`
    /// match its words.
    var message: String {
        switch state {
        case .givenUp where reason == MailBook.withdrawnReason: "It is no longer to be sent."
        case .dropped where recipient.isEmpty && reason.hasSuffix("incidents are open already"):
            "Too many incidents are open: further problems open none until some end."
        case .retrying where isOfMonitor:
            "A monitor's message could not be sent. Daybook keeps trying."
        case .givenUp where isOfMonitor:
            "A monitor's message could not be sent, and Daybook gave up."
        case .retrying where isOfChat:
            "An alert could not be sent. Daybook keeps trying for 24 hours."
        case .delivered where isOfChat: "An alert was delivered late."
        case .givenUp where isOfChat: "An alert could not be sent for 24 hours, so Daybook gave up."
        case .dropped where isOfChat:
            "Too many alerts are waiting to be sent, so Daybook drops new ones."
        case .watchesDropped: "A rule was changed: it no longer waits for some running events."
        case .notWatched:
            "Too many runs wait for a stop_time: further ones are not watched, and raise no alert."
        case .heldBack where mayBeWatchLimit:
            "Either the limit of \(MailLimits.olderWatches) watches (one for each run and rule) was "
                + "reached and further runs are not watched, or the rule matched too many events "
                + "and further alerts are held back."
        case .retrying: "A mail could not be sent. Daybook keeps trying for 24 hours."
        case .delivered: "A mail was sent late."
        case .givenUp: "Mail was given up: it was refused for good, or unconfirmed for 24 hours."
        case .dropped: "Too much mail is owed: further mail is not sent."
        case .heldBack: "A rule matches too many events: further alerts are held back."
        case .wrongSetting: "The events of a host do not fit a setting of their application."
        case .sinkFailing: "A sink has accepted nothing for 10 minutes; it is tried on."
        case .sinkPaused: "A sink is paused: nothing is delivered to it until it is resumed."
        case .witnessConflict: "A witness signed a checkpoint that this log does not continue."
        case .filesRepaired: "A node's files were altered. It has repaired them from its peers."
        case .filesAltered: "A node's files were altered, and it has not been able to repair them."
        case .sinkRefused: "A sink's receiver refused events, and they were skipped."
        case .sinkCompacted where isUncountedLoss, .subscriptionCompacted where isUncountedLoss:
            "A compaction may have removed revisions that a sink or subscriber had not read."
        case .sinkCompacted: "A compaction removed revisions that a sink had not delivered."
        case .subscriptionCompacted:
            "A compaction removed revisions that a subscriber had not read."
        }
    }
}
