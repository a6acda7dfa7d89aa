package import Bytes
import JSON
import Ledger
package import Records
import Replica
package import SegmentLog
import Transparency

/// A description of a restored log.
package struct Restored: Equatable, Sendable {
    /// The action of the new cluster's first event, and the member by which it says that no token was kept.
    static let action: String = "cluster-restored"
    static let withoutTokens: String = #""tokens_kept":false"#

    package let manifest: Manifest
    package let parent: Parent
    package let losses: Losses
    /// Events of the parent that were taken over: those below this sequence.
    package var size: Sequence { parent.size }
    /// When the last entry of the source was recorded.
    package let lastRecordedAt: Timestamp?
    /// The time at which the kept part of the source ends; nil if no entry was kept. Earlier than
    /// `lastRecordedAt` if `until` left events out.
    package let lastKeptAt: Timestamp?
    /// Where the log of a node ended with a write that was never acknowledged.
    package let tornWrite: String?
    /// Whether the state was rebuilt across gaps or stubs.
    package let isStateSalvaged: Bool

    /// A description of the entries left out because of damage; nil if the log was whole.
    package var cut: String? { parent.loss.isEmpty ? tornWrite : parent.loss.summary }

    /// The log that was backed up.
    package struct Parent: Equatable, Sendable {
        package let clusterID: Identifier
        /// SHA-256 of its state table.
        package let state: Digest
        /// The events that were taken over, and the root of their tree in Base64.
        package let size: Sequence
        /// nil if hashes are lost: the restored tree is then not the parent's.
        package let root: String?
        package let loss: LogLoss
        /// Events of the source that `until` left out.
        package let droppedEvents: UInt64
        /// The size and root of its newest checkpoint; nil if it has signed none.
        let checkpoint: TreeRoot?

        init(_ log: ClosedLog, size: Sequence, root: Digest, loss: LogLoss) {
            self.loss = loss
            clusterID = log.manifest.clusterID
            state = log.stateDigest
            self.size = size
            self.root = loss.firstLostHash == nil ? Self.base64(root) : nil
            droppedEvents = log.manifest.nextSequence.value - size.value
            checkpoint = log.ledger.checkpoint
        }

        /// The origin line of its checkpoints.
        package var logName: String { clusterID.logName }

        /// The details of the event `cluster-restored`, as JSON.
        func details(keepsTokens: Bool) -> JSONObject {
            let signed: JSONObject? = checkpoint.map {
                ["size": $0.size, "root": Self.base64($0.hash)]
            }
            var details: JSONObject = [
                "parent_cluster": "\(clusterID.publicName)", "parent_size": size.value,
                "parent_state_sha256": "\(state)", "tokens_kept": keepsTokens,
                "parent_log": logName, "parent_root": root.orNull,
                "parent_checkpoint": signed.orNull, "dropped_events": droppedEvents,
            ]
            if !loss.isEmpty || loss.mayIncludeCommands {
                details += [
                    "lost_events": loss.eventCount, "loss_is_exact": loss.isExact,
                    "commands_may_be_lost": loss.mayIncludeCommands,
                    "hashes_lost_from": loss.firstLostHash.map(\.value).orNull,
                ]
            }
            return details
        }

        private static func base64(_ digest: Digest) -> String {
            var bytes: [UInt8] = []
            digest.append(to: &bytes)
            return Base64.encode(bytes)
        }
    }

    /// The parts of the parent's state that the new cluster lacks or has changed.
    package struct Losses: Equatable, Sendable {
        /// Sinks and subscriptions whose position was beyond the restored end, as they were.
        package let rewound: [SubscriptionRow]
        /// The names of the sinks whose secrets are not in the log.
        package let sinks: [String]
        /// The names of the sinks that get removals.
        package let pausedSinks: [String]
        /// The names of the chat targets of alert rules and monitors whose secrets are not in the log.
        package let targets: [String]
        /// The targets whose secrets are in the log, without their key.
        package let storedTargets: [TargetRow]
        /// Its client secret is in the log, likewise.
        package let provider: IdentityProvider?
        /// Its password is in the log, likewise.
        package let mailServer: MailServer?
        /// Tokens that were valid and are void now.
        package let voidedTokens: Int
        /// Mail that was owed, and will not be sent.
        package let droppedMails: Int
        /// Running events that a `no stop_time` rule waited for, and that will raise no alert.
        package let droppedWatches: Int
        /// The policy of the retention setting, which is suspended now.
        package let suspendedPolicy: String?
        /// Compacted revisions that are their event's newest, because `until` left out the later ones.
        package let compacted: [Sequence]
        /// Kept sequences whose events had expired in the source.
        package let expiredEvents: UInt64
        /// The destinations of regular backups, which the new cluster does not know.
        package let backupDestinations: [String]
        /// Whether the source has the permissions of release 0.1.0, which the new cluster's rules change.
        package let changesPermissions: Bool

        /// Whether the log has secrets under the target key.
        package var needsTargetKey: Bool {
            !storedTargets.isEmpty || provider != nil || mailServer?.login != nil
        }

        init(
            of ledger: Ledger, end: Sequence, keepsTokens: Bool, compacted: [Sequence],
            expiredEvents: UInt64
        ) {
            self.expiredEvents = expiredEvents
            let directory: Directory = ledger.directory
            changesPermissions = !directory.knowsOwners
            droppedWatches = ledger.watchCount
            suspendedPolicy = ledger.retentionSetting?.setting.order.policyText
            self.compacted = compacted
            rewound = directory.subscriptions.filter { $0.position > end }
            pausedSinks = directory.sinks.filter(\.wantsRemovals).map(\.name)
            storedTargets = directory.targets.rows
            provider = directory.provider
            mailServer = directory.mailServer
            backupDestinations = directory.backups.rows.filter(\.isRegular).map(\.last.destination)
            sinks = directory.sinks.filter {
                directory.targets.row(named: $0.name)?.kind != $0.sink?.kind
            }.map(\.name).sorted()
            let recipients: [String] =
                directory.mail.rules.alerts.flatMap(\.recipients)
                + directory.monitors.monitors.flatMap(\.definition.delivery.targets)
            targets = Set(recipients.compactMap { ChatTarget($0)?.name })
                .subtracting(storedTargets.map(\.name)).sorted()
            voidedTokens = keepsTokens ? 0 : directory.tokens.count { $0.revokedAt == nil }
            droppedMails = directory.mail.owed.count
        }
    }
}
