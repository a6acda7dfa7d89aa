import Bytes
import Records

/// When all monitors are loaded again, because events have gone from the log or were renamed.
struct ReloadSchedule: Sendable {
    private static let erasure: [UInt8] = Array(RemovalRecord.erasureAction.utf8)
    private static let removal: [UInt8] = Array(RemovalRecord.action.utf8)
    /// A compaction writes its record before the nodes replace their files, and has many steps.
    private static let removalDelayNanoseconds: UInt64 = 15_000_000_000
    /// After a reload it pauses for so many times its duration, so a series of erasures costs little.
    private static let pauseFactor: UInt64 = 4

    /// Loads show what the records before it have removed.
    private var reflected: Sequence
    private var dueAt: Instant?
    /// The same for the newest removal, which an earlier reload may miss.
    private var repeatAt: Instant?
    private var startedAt: Instant?
    private var pausedUntil: Instant = .zero

    init(reflected: Sequence) { self.reflected = reflected }

    /// Takes in an administrative event. Returns whether it records a new removal.
    mutating func note(_ item: SliceRecords.Item, in bytes: Span<UInt8>, now: Instant) -> Bool {
        guard item.sequence >= reflected else { return false }
        reflected = item.sequence.advanced(by: 1)
        let action: [UInt8] = bytes.copy(item.record.uniqueID)
        if action == Self.erasure {
            dueAt = now
        } else if action == Self.removal {
            let time: Instant = now.advanced(byNanoseconds: Self.removalDelayNanoseconds)
            (dueAt, repeatAt) = (dueAt ?? time, time)
        }
        return action == Self.removal
    }

    static func isRemoval(_ item: SliceRecords.Item, in bytes: Span<UInt8>) -> Bool {
        [erasure, removal].contains(bytes.copy(item.record.uniqueID))
    }

    mutating func requireReload() { dueAt = .zero }

    /// Whether to begin a reload. Call it only while nothing is being loaded.
    mutating func takeDue(now: Instant) -> Bool {
        if let start = startedAt.take() {
            pausedUntil = now.advanced(
                byNanoseconds: Self.pauseFactor * now.nanoseconds(since: start))
        }
        guard let due = dueAt, max(due, pausedUntil) <= now else { return false }
        dueAt = repeatAt.take().flatMap { $0 > now ? $0 : nil }
        startedAt = now
        return true
    }
}
