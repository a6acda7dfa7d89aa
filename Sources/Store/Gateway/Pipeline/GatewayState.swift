import Crypto
package import Ledger
package import Monitoring
package import Records
package import Times

/// A gateway's settings and the state that it has received from nodes. Handlers only read it.
package struct GatewayState {
    /// How long the directory is trusted without a word from a leader. After that requests are
    /// refused, because revocations may have been missed.
    package static let silenceNanoseconds: UInt64 = 10_000_000_000

    package let settings: GatewaySettings
    /// Those that the machine knows.
    package let zones: TimeZones
    package let router: Router
    /// Reused for every digest on this loop.
    let hash: SHA256 = .init()

    /// The cluster's public identifier.
    package var clusterName: Identifier = .init(high: 0, low: 0)
    /// nil until a node has sent it.
    package var directory: Directory? {
        didSet {
            directoryGeneration &+= 1
            accessGeneration &+= 1
            knowsDirectory = directory != nil
            hasWithdrawn =
                directory.map { !$0.withdrawnServices.isEmpty || !$0.withdrawnRoutes.isEmpty }
                ?? false
            recordsReads = directory?.recordsReads ?? false
            owesMail = directory?.mail.owed.isEmpty == false
            notifiedAt = directory?.mail.notifications.last?.createdAt
        }
    }
    /// Changes with `directory`. What is cached from it is valid for one generation.
    private(set) var directoryGeneration: UInt64 = 0
    /// Changes with `directory`, except by changes that leave everybody's access as it is.
    private(set) var accessGeneration: UInt64 = 0
    // Every request asks for these, and reading them from the directory would copy it.
    package private(set) var knowsDirectory: Bool = false
    private(set) var hasWithdrawn: Bool = false
    private(set) var recordsReads: Bool = false
    /// Whether any mail or chat message waits to be sent.
    package private(set) var owesMail: Bool = false
    /// When the newest notification was made.
    private(set) var notifiedAt: Timestamp?

    /// A node sent a directory that cannot be read, and none has sent a good one.
    package var isDirectoryUnreadable: Bool = false
    /// When the directory was last known to have every acknowledged change.
    package var heardAt: Instant = .zero
    /// The newest erasure, the end of the log and its rules, as far as nodes have told.
    package var erasedThrough: LogIndex = .zero
    package var logEnd: Sequence = .zero
    package var logRules: LogRules = .minimum
    /// Whether too few nodes had disk space, by the last status.
    package var areDisksFull: Bool = false
    var unreadMarks: [SubscriptionID: UnreadMark] = [:]
    package var targetSite: TargetSite = .init()
    package var mailSite: MailSite = .init()
    package var hostSecrets: HostSecrets?
    /// Shared by all loops. Without it, reports on scripts are only slower.
    package var patternless: PatternlessRuns?
    /// The encrypted `HostReport`; empty unless `daybook serve` runs as a member.
    package var hostReport: [UInt8] = []

    /// The earliest time that mail can have if a recent entry stamped `logTime` has caused it.
    package func mailTime(from logTime: Timestamp) -> Timestamp {
        directory?.earliestClock(from: logTime) ?? logTime
    }

    /// False only if no mail is owed, and none has failed since the entry stamped `logTime`.
    package func mayHaveUndeliveredMail(since logTime: Timestamp) -> Bool {
        owesMail || notifiedAt.map { $0 >= mailTime(from: logTime) } ?? false
    }

    /// Lets `apply` carry out the change, and returns its result.
    package mutating func changeDirectory(
        by change: DirectoryCommand.Change, _ apply: (inout Directory?) -> Bool
    ) -> Bool {
        let generation: UInt64 = accessGeneration
        defer { if !change.mayAffectReaders { accessGeneration = generation } }
        return apply(&directory)
    }

    func isSilent(at now: Instant) -> Bool {
        now.nanoseconds(since: heardAt) > Self.silenceNanoseconds
    }

    func conventions(of application: String) -> TimeConventions {
        directory?.times(of: application) ?? TimeConventions()
    }

    /// How an application's times are read.
    func times(of application: String) -> TimeReading {
        TimeReading(conventions(of: application), zones: zones)
    }

    /// The response that says why nothing was done.
    package func refuse(
        _ refusal: Refusal, on surface: Route.Surface, requestID: String
    ) -> Response {
        let refusal = areDisksFull ? refusal.namingFullDisks : refusal
        var response = refusal.response(
            on: surface, requestID: requestID, retryAfterSeconds: UInt64(settings.retryAfterSeconds)
        )
        response.lossReason = refusal.lossReason
        return response
    }
}
