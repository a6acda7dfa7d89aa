package import Records

/// A notification for developers.
package struct Notification: Equatable, Identifiable, Sendable {
    package enum State: UInt8, Sendable {
        /// Mail could not be handed over and is tried again.
        case retrying = 1
        /// It was handed over later on.
        case delivered = 2
        case givenUp = 3
        /// Mail that was not even noted: too much was owed.
        case dropped = 4
        /// A rule made too much mail.
        case heldBack = 5
        /// A setting of an application is probably wrong.
        case wrongSetting = 6
        /// A sink's receiver has taken nothing for long.
        case sinkFailing = 7
        /// Nothing more is delivered to a sink.
        case sinkPaused = 8
        /// A sink's receiver will never take some events.
        case sinkRefused = 9
        /// A node's files were altered, and it has repaired them from its peers.
        case filesRepaired = 10
        /// A node's files were altered, and it cannot repair them.
        case filesAltered = 11
        /// A compaction removed revisions that a sink, or a subscription, had not got.
        case sinkCompacted = 12
        case subscriptionCompacted = 13
        /// A witness has signed a checkpoint that the log does not continue.
        case witnessConflict = 20
        /// An edit of the rules left running events without a rule that waits for them.
        case watchesDropped = 30
        /// A `no stop_time` rule met the limit of watched runs, or of watches.
        case notWatched = 31

        package var slug: String {
            switch self {
            case .retrying: "retrying"
            case .delivered: "delivered"
            case .givenUp: "given-up"
            case .dropped: "dropped"
            case .heldBack: "held-back"
            case .wrongSetting: "wrong-setting"
            case .sinkFailing: "sink-failing"
            case .sinkPaused: "sink-paused"
            case .sinkRefused: "sink-refused"
            case .sinkCompacted: "sink-compacted"
            case .subscriptionCompacted: "subscription-compacted"
            case .filesRepaired: "files-repaired"
            case .filesAltered: "files-altered"
            case .witnessConflict: "witness-conflict"
            case .watchesDropped: "watches-dropped"
            case .notWatched: "not-watched"
            }
        }
    }

    package let id: UInt64
    package let createdAt: Timestamp
    package internal(set) var state: State
    package internal(set) var updatedAt: Timestamp
    /// 0 where it is about no single mail.
    package internal(set) var mail: UInt64
    package internal(set) var recipient = ""
    /// The user, if the notification is about a welcome mail.
    package internal(set) var user: UserID?
    /// The name of the alert rule, sink or witness that the notification is about.
    package internal(set) var rule = ""
    package internal(set) var sequence: Sequence?
    package internal(set) var attempts: UInt32 = 0
    /// Why the newest attempt failed.
    package internal(set) var reason: String
    package internal(set) var readAt: Timestamp?

    /// The monitor whose message it is about. No alert rule begins with this word.
    package var monitorName: String? {
        rule.hasPrefix("monitor ") ? String(rule.dropFirst("monitor ".count)) : nil
    }
}
