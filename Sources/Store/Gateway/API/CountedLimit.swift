import Ledger
import Records

/// A limit on how many of something a cluster holds, as refusals and `daybook doctor` describe it.
struct CountedLimit: Sendable {
    /// The plural name of the counted items. `GET /v1/cluster` has it with underscores.
    let noun: String
    let limit: Int
    /// Advice on how to get below the limit.
    let remedy: String

    /// The end of a refusal's detail.
    var explanation: String { "the limit is \(limit) \(noun); \(remedy)" }

    static let activeTokens: CountedLimit = .init(
        noun: "active tokens", limit: DirectoryLimits.activeTokens,
        remedy: "revoke unused ones with `daybook token delete ID`")
    static let revokedTokens: CountedLimit = .init(
        noun: "revoked tokens", limit: DirectoryLimits.revokedTokens,
        remedy:
            "replace tokens less often; only `daybook restore` without --keep-tokens clears them"
    )
    static let users: CountedLimit = .init(
        noun: "users", limit: DirectoryLimits.users,
        remedy: "delete unused ones with `daybook user delete EMAIL`")
    static let sessions: CountedLimit = .init(
        noun: "sessions", limit: DirectoryLimits.sessions,
        remedy: "wait until some expire, or end unused ones with the route sessions/delete")
    static let applications: CountedLimit = .init(
        noun: "applications", limit: DirectoryLimits.applications,
        remedy: "delete unused ones with `daybook application delete SLUG`")
    static let roles: CountedLimit = .init(
        noun: "roles", limit: DirectoryLimits.roles,
        remedy: "delete unused ones with `daybook role delete APP/ROLE`")
    static let subscriptions: CountedLimit = .init(
        noun: "subscriptions", limit: DirectoryLimits.subscriptions,
        remedy: "delete unused ones with DELETE /v1/subscriptions/NAME (sinks count too)")
    static let sinks: CountedLimit = .init(
        noun: "sinks", limit: DirectoryLimits.sinks,
        remedy: "delete unused ones with `daybook sink delete NAME`")
    static let monitors: CountedLimit = .init(
        noun: "monitors", limit: MonitorLimits.monitors,
        remedy: "delete unused ones with `daybook monitor delete NAME`; one monitor can cover "
            + "many scripts")
    static let quietTimes: CountedLimit = .init(
        noun: "quiet times", limit: QuietTime.limit,
        remedy: "remove unused ones with `daybook monitor unmute NAME --id N`")
    static let openIncidents: CountedLimit = .init(
        noun: "open incidents", limit: MonitorLimits.openIncidents,
        remedy: "dismiss retired scripts with `daybook scripts dismiss NAME`, or narrow the "
            + "monitors, because further problems open no incident")
    static let skippedRanges: CountedLimit = .init(
        noun: "skipped ranges of a sink", limit: SinkHistory.skippedLimit,
        remedy: "clear some with `daybook sink resend NAME` or `daybook sink dismiss NAME`")
    static let holds: CountedLimit = .init(
        noun: "legal holds", limit: Retention.holdLimit,
        remedy: "remove those that have ended with `daybook hold delete UNIQUE_ID`")
    static let caseHolds: CountedLimit = .init(
        noun: "case holds", limit: CaseHold.limit,
        remedy: "release those that have ended with `daybook hold delete --case NAME`")
    static let watchedRuns: CountedLimit = .init(
        noun: "watched runs", limit: MailLimits.watchedRuns,
        remedy: "post the missing stop_times, or shorten or narrow the `no stop_time` rules, "
            + "because further runs are not watched")

    /// Pairs of a run and a rule. Their limit depends on the log's rules.
    static func watches(limit: Int) -> CountedLimit {
        CountedLimit(noun: "watches", limit: limit, remedy: watchedRuns.remedy)
    }

    /// The limit at which the leader refused `change`. Its reply does not say, but the gateway's
    /// directory is at least as new as the one that the leader used.
    static func reached(by change: DirectoryCommand.Change, in directory: Directory)
        -> CountedLimit?
    {
        switch change {
        case .createToken:
            return directory.revokedTokenCount >= revokedTokens.limit ? revokedTokens : activeTokens
        case .directory(.createUser): return users
        case .directory(.createSession): return sessions
        case .directory(.signIn): return directory.users.count >= users.limit ? users : sessions
        case .directory(.createApplication): return applications
        case .directory(.createRole): return roles
        case .directory(.createSubscription(let row)):
            return row.sink != nil && directory.sinkIDs.count >= sinks.limit ? sinks : subscriptions
        case .directory(.changeSink): return skippedRanges
        default: return nil
        }
    }
}
