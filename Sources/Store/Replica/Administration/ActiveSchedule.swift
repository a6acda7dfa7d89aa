import Ledger
import PeerWire
import Records

/// The schedule that a leader follows: the cluster's setting, or else its own flags.
struct ActiveSchedule {
    let order: CompactionOrder
    let periodMicroseconds: UInt64
    /// Runs before this entry do not count as the schedule's.
    var since: LogIndex = .zero
    /// When an administrator confirmed the setting, and with it the clock; nil for flags.
    var setAt: Timestamp?
    var suspension: RetentionStatus.Schedule.Suspension?
}

extension ReplicatedLog {
    var activeSchedule: ActiveSchedule? {
        if let state = ledger.retentionSetting {
            return ActiveSchedule(
                order: state.setting.order, periodMicroseconds: state.setting.intervalMicroseconds,
                since: state.index, setAt: state.setAt,
                suspension: state.isSuspended
                    ? .restore : ledger.needsUpgrade(for: state.setting.order) ? .upgrade : nil)
        }
        guard let flags = settings.compactionSchedule else { return nil }
        return ActiveSchedule(
            order: flags.order, periodMicroseconds: flags.periodMicroseconds,
            suspension: ledger.needsUpgrade(for: flags.order) ? .upgrade : nil)
    }

    /// The schedule of this node's flags, if the cluster's setting overrides it.
    var ignoredFlags: RetentionStatus.Schedule? {
        guard ledger.retentionSetting != nil, let flags = settings.compactionSchedule else {
            return nil
        }
        return RetentionStatus.Schedule(
            order: flags.order, periodMicroseconds: flags.periodMicroseconds)
    }
}
