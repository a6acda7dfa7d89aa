import CommandLine
import JSON
import Records
import Restoration
import SegmentLog

/// The consent that a restore needs to leave out what is damaged.
enum DamagedSource {
    static let flag: Flag = Flag.toggle(
        "drop-damaged", "give up unreadable events, and all after a missing piece of a copy"
    ).withoutVariable

    /// Throws what the restoration would throw without the flag, before any file is made.
    static func refuse(_ disk: some Disk, isNode: Bool, until: UInt64?) throws(RestorationFailure) {
        let loss = try ClosedLog(on: disk, isNode: isNode).loss.before(until.map { Sequence($0) })
        guard loss.isEmpty else { throw .lost(loss) }
    }

    static func refusal(_ loss: LogLoss, in source: String) -> String {
        "in \(source), \(loss.summary). Nothing was restored. Use an intact copy, `daybook repair` a server's directory first, or add "
            + "--drop-damaged to restore without those events"
    }
}

extension LogLoss {
    var json: JSONObject {
        [
            "lost_events": eventCount, "loss_is_exact": isExact,
            "commands_may_be_lost": mayIncludeCommands, "hashes_lost_from": firstLostHash?.value,
        ]
    }
}
