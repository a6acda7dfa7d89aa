import Bytes
package import Records

/// The entries and state that damage has cost a backup or the log of a stopped node.
///
/// | lost | taken from | needs `--drop-damaged` |
/// |---|---|---|
/// | a segment's header or SEAL | the manifest, or the neighbouring segment | no |
/// | both manifests | the segments | no |
/// | a write after the last durable entry | nothing: it was never acknowledged | no |
/// | the newest state table | the older one or the genesis, and the commands since | if an expiry, an erasure of records or an earlier restore took some of them away |
/// | entries | the tree files, which have their hashes | yes, unless `--until` leaves them out |
/// | the log's end | `persist` has the last entry, and the tree files a lower bound of the events | yes |
package struct LogLoss: Equatable, Sendable {
    /// Consecutive entries that were durable and cannot be read.
    package struct Gap: Equatable, Sendable {
        package let file: String
        package let sequences: Range<Sequence>
        /// Less than the number of `sequences` if some had expired.
        let eventCount: Int
        let lastIndex: LogIndex
        /// The first event whose hash is not in the tree files either.
        let firstLostHash: Sequence?
        /// The gap ends the log, so it may have had more events than `sequences`.
        var isOpenEnded: Bool = false
    }

    /// In log order.
    package internal(set) var gaps: [Gap] = []
    /// The lost state table, if the log no longer has everything that was in it.
    package internal(set) var lostState: String?
    /// Whether a revocation, an erasure or another command may be missing from the state.
    package internal(set) var mayIncludeCommands: Bool = false
    /// Intact commands that do not fit the state, such as a change of a user whose creation is lost.
    package internal(set) var skippedCommands: Int = 0

    init() {}

    /// Whether the whole log can be restored without `--drop-damaged`.
    package var isEmpty: Bool { gaps.isEmpty && lostState == nil && skippedCommands == 0 }

    /// The lost events, including administrative ones and stubs.
    package var eventCount: UInt64 { UInt64(gaps.reduce(0) { $0 + $1.eventCount }) }

    /// false if more may be lost than `eventCount` says.
    package var isExact: Bool { lostState == nil && !gaps.contains(where: \.isOpenEnded) }

    /// From this sequence on, the restored tree differs from the parent's.
    package var firstLostHash: Sequence? { gaps.compactMap(\.firstLostHash).first }

    /// The damaged files and the count, for messages.
    package var summary: String {
        let files = Set(gaps.map(\.file)).sorted()
        var parts: [String] = []
        if let first = files.first {
            let others = Counted.text(files.count - 1, "other segment")
            let isOpenEnded = gaps.contains(where: \.isOpenEnded)
            let count = (isOpenEnded ? "at least " : "") + Counted.text(eventCount, "event")
            let events = isOpenEnded && eventCount == 0 ? "an unknown number of events" : count
            parts.append(
                "\(first) \(files.count > 1 ? "and \(others) are" : "is") missing or damaged: "
                    + "entries with \(events) cannot be read")
        }
        if let lostState {
            parts.append("\(lostState) is missing or damaged, and can be rebuilt only in part")
        }
        if skippedCommands > 0 {
            parts.append("\(Counted.text(skippedCommands, "intact command")) cannot be applied")
        }
        return parts.joined(separator: "; ")
    }

    /// The loss of a restore that leaves out the events from `until` on.
    package func before(_ until: Sequence?) -> LogLoss {
        guard let until else { return self }
        var loss = self
        loss.gaps.removeAll { $0.sequences.lowerBound >= until }
        if loss.gaps.isEmpty, !gaps.isEmpty { loss.skippedCommands = 0 }
        return loss
    }
}
