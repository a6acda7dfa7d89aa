import Bytes
package import Records

// Invariants:
// - nothing is added to a state table while there is no setting, so older logs keep their digests
// - every application with a period exists: the leader refuses to delete it

/// The retention setting in force, and when an administrator confirmed it.
package struct RetentionSettingState: Equatable, Sendable {
    private static let sectionTag: UInt8 = StateSection.retentionSetting.rawValue

    package let setting: RetentionSetting
    /// The entry of the command.
    package let index: LogIndex
    package let setAt: Timestamp
    /// After a restore no run begins until the setting is confirmed again: an old backup would lose
    /// the events that it was restored for, and it lacks the holds that were added since.
    package let isSuspended: Bool

    /// The state in a restored log that ends with the entry `last`.
    func restored(through last: LogIndex) -> RetentionSettingState {
        RetentionSettingState(
            setting: setting, index: min(index, last), setAt: setAt, isSuspended: true)
    }

    /// nil if the state table has no such section at the cursor.
    static func read(
        _ cursor: inout ByteCursor, _ bytes: Span<UInt8>
    ) throws(ByteDefect) -> RetentionSettingState? {
        guard cursor.remaining > 0, bytes[cursor.offset] == sectionTag else { return nil }
        _ = try cursor.take(1)
        return RetentionSettingState(
            setting: try RetentionSetting(&cursor, bytes),
            index: LogIndex(try cursor.counter(bytes)), setAt: try cursor.time(bytes),
            isSuspended: try cursor.flag(bytes))
    }

    func append(to bytes: inout [UInt8]) {
        bytes.append(Self.sectionTag)
        setting.append(to: &bytes)
        bytes.append(littleEndian: index.value)
        bytes.append(littleEndian: setAt.microseconds)
        bytes.append(isSuspended ? 1 : 0)
    }
}

extension Ledger {
    package func hasRetentionPeriod(application slug: String) -> Bool {
        retentionSetting?.setting.order.applications.contains { $0.slug == slug } ?? false
    }

    /// Whether the directory has every application of the order, under the same number.
    package func knowsApplications(of order: CompactionOrder) -> Bool {
        order.applications.allSatisfy { directory.application($0.slug)?.number == $0.number }
    }

    mutating func setRetention(
        _ setting: RetentionSetting?, request: Identifier, at header: EntryHeader
    ) {
        retentionSetting = setting.map {
            RetentionSettingState(
                setting: $0, index: header.index, setAt: header.timestamp, isSuspended: false)
        }
        answers.remember(request, .changed, at: header.index)
    }
}
