package import Diagnosis
package import Ledger
package import PeerWire
package import Records

/// The work that the server must do for a request. A route's handler returns one.
package enum RequestPlan: Sendable {
    /// Respond at once.
    case respond(Response)
    /// Send an event to the leader. Its record is in `FeatureState.events`.
    case append(EventPlan)
    /// Parse the events of a bulk body, and send them to the leader.
    case bulk(Credential, BulkOptions)
    /// Validate the events of a bulk body without recording them.
    case dryRun(Credential, BulkOptions)
    case read(ReadPlan)
    /// Read the log in steps.
    case readLog(any GatewayReader)
    indirect case command(CommandPlan)
    /// Hash a password on another thread, then continue.
    indirect case hash(PasswordWork)
    /// Call the identity provider on another thread, then continue.
    case askProvider(ProviderWork)
    /// Wait until the session's latest use is recorded in the log, then plan the request again.
    case awaitUse(TokenID)
    /// Respond with the cluster's settings, read when this plan runs.
    case settings
    /// Send a test event to the sink, and respond with the outcome.
    indirect case trySink(SubscriptionRow)
    /// Respond with the subscription or sink, read when this plan runs.
    case subscription(String, of: String, hint: String? = nil)
    /// Send a cluster command on behalf of this token.
    case cluster(ClusterCommand.Action, author: TokenID)
    /// Fetch part of a node's files. If the node is nil, any node may respond.
    case fetch(FetchItem, NodeID?)
    /// Respond with the cluster's status. `tellsAccess`: include the summary of `AccessStatus`.
    /// `periodOf`: include this application's retention period.
    case clusterStatus(
        showsAddresses: Bool, tellsAccess: Bool, warnings: [ReportedWarning], periodOf: String?)
    /// Pass the cluster's status to the closure, and send the response that it returns.
    case withStatus(showsAddresses: Bool, @Sendable (ClusterView) -> Response)
    /// Respond with the targets to which this gateway can send messages.
    case targets(reader: Authority)
    /// Send a test message to the target, and respond with the outcome.
    case tryTarget(ChatTarget)
    case mail(MailPlan)
    /// Respond once delivery of a monitor's test notifications has been attempted.
    case awaitTrial(MonitorTrial)
    /// Load the key that encrypts notification targets, and plan the request again. Without a key,
    /// send `otherwise`. `isNew` allows creating the key.
    case findTargetKey(isNew: Bool, otherwise: Response)
    case live
    case ready(verbose: Bool)
    /// Respond with whether the node in this process votes and has caught up.
    case member
    /// `showsNames`: the names of monitors and the destinations of backups.
    case metrics(UnreadTimes, showsNames: Bool)
}
