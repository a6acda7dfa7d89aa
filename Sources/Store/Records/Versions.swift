// The one place with the versions by which releases tell each other apart, and what each brought
// (docs/guides/upgrading.md). The next change of a frame or a rule is a case more here, and a
// named property that is asked where the frame is written or the entry applied (docs/CONTRIBUTING.md).
// Tests walk all cases.

/// What processes say to each other. A connection speaks the highest version that both ends know, so a
/// frame has what a version brought only where that is spoken.
package enum PeerVersion: UInt16, CaseIterable, Comparable, Sendable {
    /// Release 0.7.0.
    case v10 = 10
    /// Release 0.8.0.
    case v11 = 11

    /// A command may carry the stored setting from which it was made.
    package var checksCommandBasis: Bool { self >= .v11 }
    /// The response to a member's removal names the tokens of its host.
    package var namesHostTokens: Bool { self >= .v11 }
    /// A page of an estimate may have no segments, and a cursor with a ticket.
    package var resumesEstimates: Bool { self >= .v11 }
    /// The slices of an export may have pages of Parquet.
    package var makesParquet: Bool { self >= .v11 }

    package static let newest = allCases[allCases.count - 1]
    /// What this release speaks.
    package static let spoken = allCases[0].rawValue...newest.rawValue

    /// What to do about a server that is older than the previous release. Its own log shows this too.
    package static let restartRemedy: String =
        "stop all servers, install the newer release on each, and start them"

    /// Whether a server whose highest protocol is `number` is too old to speak with this release.
    package static func isRetired(_ number: UInt64) -> Bool { number < spoken.lowerBound }

    /// What a connection to somebody speaks who knows `versions`; nil: nothing in common.
    package init?(common versions: ClosedRange<UInt16>) {
        guard versions.overlaps(Self.spoken) else { return nil }
        self.init(rawValue: min(versions.upperBound, Self.newest.rawValue))
    }

    package static func < (left: PeerVersion, right: PeerVersion) -> Bool {
        left.rawValue < right.rawValue
    }
}

/// The rules by which entries are applied: state of the log, that of the genesis until an UPGRADE
/// entry raises it. Older rules are kept here for the logs that have them.
///
/// Replicas compare state tables by digest, so a release that wrote one more byte would stop all older
/// nodes. Rejected:
/// - Raising to a release's own rules automatically: it prevents a downgrade without an administrator's
///   decision.
/// - A version in each entry: it does not say when a state table changes.
/// - One number for protocol and rules: every new frame would need a step that cannot be undone.
package enum LogRules: UInt32, CaseIterable, Comparable, Sendable {
    case v1 = 1
    /// State tables name the rules, and the entry since which they hold.
    case v2 = 2
    /// Release 0.2.0: owners, subscriptions, checkpoints of the tree.
    case v3 = 3
    /// Release 0.3.0: compressed segments, removal records, expiry, case holds, monitors.
    case v4 = 4
    /// Release 0.4.0: erasures in steps, quiet times, ping keys, stored targets, sign-in.
    case v5 = 5
    /// Release 0.5.0.
    case v6 = 6
    /// Release 0.6.0.
    case v7 = 7
    /// Release 0.7.0.
    case v8 = 8
    /// Release 0.8.0.
    case v9 = 9

    package static let newest = allCases[allCases.count - 1]
    /// The previous release's rules. A log with older ones is raised to them before it is served.
    package static let minimum: LogRules = .v8

    /// What everybody has to speak from then on. Whoever does knows the rules.
    package var spoken: PeerVersion {
        switch self {
        case .v1, .v2, .v3, .v4, .v5, .v6, .v7, .v8: .v10
        case .v9: .v11
        }
    }

    /// A store has the files of the tree over its events.
    package var hasTree: Bool { self >= .v3 }
    /// A store may have compressed segments and column files.
    package var hasCompactFiles: Bool { self >= .v4 }
    /// A compaction run can be stopped, and the log records its end with what it removed.
    package var recordsRunEnds: Bool { self >= .v8 }
    /// While the log's time is ahead, the leader records its clock, and durations go by that.
    package var recordsClock: Bool { self >= .v8 }
    /// A pinged run's end also ends the watches of the starts that it repeated.
    package var endsRetriedStarts: Bool { self >= .v8 }
    /// A monitor's rule says whether somebody chose to count all its runs as one job.
    package var storesChosenGrouping: Bool { self >= .v9 }
    /// `latest` spares unread revisions and may have a period, and each step counts what readers lose.
    package var compactsAroundReaders: Bool { self >= .v9 }
    /// An order of dates may be unset, and the store has a time zone of its own.
    package var hasDefaultTimes: Bool { self >= .v9 }
    /// Every leader knows a submitted record's `TimeCorrection`.
    package var correctsTimes: Bool { self >= .v9 }
    /// Gateways report the posts that they refuse, and the directory sums them up.
    package var recordsRefusedPosts: Bool { self >= .v9 }

    /// An acknowledgement counts without the lease, and that of a restart row moves a subscription to 0.
    package var acceptsAnyAcknowledgement: Bool { self >= .v9 }
    /// The log lists what wrong clocks have misdated, and sessions move with a step of the clock.
    package var recordsClockErrors: Bool { self >= .v9 }
    /// An administrator's token ends with the right of the user behind it.
    package var endsTokensWithMakers: Bool { self >= .v9 }
    /// A user may be limited to their own events, and a role to those who are assigned it.
    package var limitsClients: Bool { self >= .v9 }
    /// Every leader knows a submitted record's `RecoveredMark`.
    package var placesRecoveredRevisions: Bool { self >= .v9 }
    /// The directory has the writer and the position of each copy that follows the log.
    package var recordsCopies: Bool { self >= .v9 }

    package static func < (left: LogRules, right: LogRules) -> Bool {
        left.rawValue < right.rawValue
    }
}
