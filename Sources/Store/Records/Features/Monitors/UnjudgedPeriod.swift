package import Bytes

/// A time in which a missing event does not show that a job is broken. Stored from `LogRules.v6` on.
package struct UnjudgedPeriod: Equatable, Sendable {
    /// The number is stored.
    package enum Cause: UInt8, CaseIterable, Sendable {
        /// Daybook took no events for some or all of it. It excuses no due time, but messages name it.
        case outage = 1
        /// A mute or a quiet time.
        case quiet = 2
        /// The monitor's runs may have expired. The period ends at the start of the last one.
        case expired = 3
    }

    package let cause: Cause
    package var from: Timestamp
    package var until: Timestamp
    /// The `NameHash` of the only host, and of the only script, that it covers; 0 for all.
    package var host: UInt64 = 0
    package var script: UInt64 = 0
    /// Limits the period to recurring windows.
    package var repetition: QuietTime.Repetition?

    package init(_ cause: Cause, from: Timestamp, until: Timestamp) {
        self.cause = cause
        self.from = from
        self.until = until
    }

    package init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        cause = try cursor.enumeration(bytes)
        from = Timestamp(microseconds: try cursor.integer(bytes))
        until = Timestamp(microseconds: try cursor.integer(bytes))
        host = try cursor.integer(bytes)
        script = try cursor.integer(bytes)
        if try cursor.flag(bytes) { repetition = try QuietTime.Repetition(&cursor, bytes) }
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.append(cause.rawValue)
        bytes.append(littleEndian: from.microseconds)
        bytes.append(littleEndian: until.microseconds)
        bytes.append(littleEndian: host)
        bytes.append(littleEndian: script)
        bytes.append(repetition == nil ? 0 : 1)
        repetition?.append(to: &bytes)
    }
}

/// Stands in for a name where no erasure would reach the text.
package enum NameHash {
    /// FNV-1a, and never 0.
    package static func of(_ name: Span<UInt8>) -> UInt64 {
        var hash: UInt64 = 0xCBF2_9CE4_8422_2325
        for offset in name.indices { hash = (hash ^ UInt64(name[offset])) &* 0x100_0000_01B3 }
        return max(hash, 1)
    }

    /// nil for an empty name.
    package static func of(_ name: String) -> UInt64? {
        let bytes = Array(name.utf8)
        return bytes.isEmpty ? nil : of(bytes.span)
    }
}
