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
    case replay(ReplayPlan)
    /// An export that proves its period.
    indirect case period(PeriodPlan)
    indirect case command(CommandPlan)
    case index(SearchRun)
    /// Hash a password on another thread, then continue.
    indirect case hash(PasswordWork)
    /// Wait until the log has this use of the session, then plan the request again.
    case awaitUse(TokenID)
    /// Ask the leader where the log ends, then refuse the request or plan it again.
    case checkPosition(PositionCheck)
    /// Search the administrative records for a text.
    indirect case searchQuotes(QuoteSearch)
    /// Respond with the cluster's settings as they are by then.
    case settings
    /// Send a test event to the sink, and respond with the outcome.
    indirect case trySink(SubscriptionRow)
    /// Respond with the subscription or sink as it is by then.
    case subscription(String, of: String)
    /// A command about the cluster, in the name of this token.
    case cluster(ClusterCommand.Action, author: TokenID)
    /// Fetch a piece of a node's files; nil for any node's.
    case fetch(FetchItem, NodeID?)
    /// `tellsAccess`: the response says who reaches what.
    case clusterStatus(showsAddresses: Bool, tellsAccess: Bool, warnings: [ReportedWarning])
    /// Respond with where this gateway can send messages.
    case targets
    case live
    case ready(verbose: Bool)
    case metrics
}
