package import Bytes

/// A time in which a monitor holds its messages, or those about a host or script. From `LogRules.v5` on.
/// Only gateways read its names, cron expression and zone.
package struct QuietTime: Equatable, Sendable {
    /// Maintenance windows (`quiet_times`) of a cluster. Another one is refused, except within an application's
    /// reserve.
    package static let limit: Int = 5_000

    package struct Repetition: Equatable, Sendable {
        package let cron: String
        package let zone: String
        /// Elapsed time from each due time of `cron`.
        package let seconds: UInt32

        package init(cron: String, zone: String, seconds: UInt32) {
            self.cron = cron
            self.zone = zone
            self.seconds = seconds
        }

        init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
            cron = try cursor.text(bytes)
            zone = try cursor.text(bytes)
            seconds = try cursor.integer(bytes)
        }

        func append(to bytes: inout [UInt8]) {
            bytes.append(counted: cron)
            bytes.append(counted: zone)
            bytes.append(littleEndian: seconds)
        }
    }

    /// Compared byte for byte, like `scriptName`; empty for all.
    package var hostName: String = ""
    package var scriptName: String = ""
    /// nil for at once.
    package var from: Timestamp?
    /// nil for a repetition without an end.
    package var until: Timestamp?
    package var repetition: Repetition?

    package init() {}

    package init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        hostName = try cursor.text(bytes)
        scriptName = try cursor.text(bytes)
        from = try cursor.optionalTime(bytes)
        until = try cursor.optionalTime(bytes)
        if try cursor.flag(bytes) { repetition = try Repetition(&cursor, bytes) }
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.append(counted: hostName)
        bytes.append(counted: scriptName)
        bytes.append(optional: from)
        bytes.append(optional: until)
        bytes.append(repetition == nil ? 0 : 1)
        repetition?.append(to: &bytes)
    }

    package func isOver(at time: Timestamp) -> Bool { until.map { $0 <= time } ?? false }

    /// Checked by the leader before it proposes, and never when an entry is applied.
    package var isWithinLimits: Bool {
        hostName.utf8.count <= Limits.shortStringBytes
            && scriptName.utf8.count <= Limits.longStringBytes
            && repetition.map {
                max($0.cron.utf8.count, $0.zone.utf8.count) <= MonitorLimits.textBytes
            } ?? (until != nil)
    }
}
