package import Diagnosis
package import Ledger
package import PeerWire
package import Records

/// What the server is to do for a request. A route's handler returns one.
package enum RequestPlan: Sendable {
    /// Respond at once.
    case respond(Response)
    /// Send an event to the leader. Its record is in `FeatureState.events`.
    case append(EventPlan)
    /// Read the events of a bulk body, and send them.
    case bulk(Credential, BulkOptions)
    /// Read the events of a bulk body, and send none.
    case dryRun(Credential, BulkOptions)
    case read(ReadPlan)
    /// Read the log in steps.
    case readLog(any LogReader)
    indirect case command(CommandPlan)
    /// Hash a password on another thread, then continue.
    indirect case hash(PasswordWork)
    /// Ask the provider of sign-in on another thread, then continue.
    case askProvider(ProviderWork)
    /// Wait until the log has this use of the session, then plan the request again.
    case awaitUse(TokenID)
    /// Respond with the cluster's settings as they are by then.
    case settings
    /// Send a test event to the sink, and respond with the outcome.
    indirect case trySink(SubscriptionRow)
    /// Respond with the subscription or sink as it is by then.
    case subscription(String, of: String, hint: String? = nil)
    /// A command about the cluster, in the name of this token.
    case cluster(ClusterCommand.Action, author: TokenID)
    /// Fetch a piece of a node's files; nil for any node's.
    case fetch(FetchItem, NodeID?)
    /// `tellsAccess`: the response says who reaches what.
    case clusterStatus(showsAddresses: Bool, tellsAccess: Bool, warnings: [ReportedWarning])
    /// Respond with what this makes of the cluster's status.
    case withStatus(showsAddresses: Bool, @Sendable (ClusterView) -> Response)
    /// Respond with where this gateway can send messages.
    case targets(reader: Authority)
    /// Send a test message to the target, and respond with the outcome.
    case tryTarget(ChatTarget)
    case mail(MailPlan)
    /// Respond once a monitor's test messages have been tried.
    case awaitTrial(MonitorTrial)
    /// Look for the target key now, and plan the request again if it is there. `isNew`: it may be made.
    case findTargetKey(isNew: Bool, otherwise: Response)
    case live
    case ready(verbose: Bool)
    case metrics
}
