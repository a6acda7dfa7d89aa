import Bytes
package import Records

// The store's own time zone, and orders of dates that nobody has chosen. From `LogRules.v9` on.

extension Directory {
    /// How an application's times are read; without an application, as those of a new one.
    package func times(of slug: String) -> TimeConventions {
        application(slug)?.times ?? defaultTimes
    }

    /// The log begins in this zone.
    mutating func begin(inZone zone: String) {
        defaultTimes.timeZone = zone
        for place in applications.indices { applications[place].times.timeZone = zone }
        unsetDateOrders()
    }

    /// Earlier rules store month first whether or not somebody chose it.
    mutating func unsetDateOrders() {
        defaultTimes.dateOrder = nil
        for place in applications.indices where applications[place].times.dateOrder == .monthFirst {
            applications[place].times.dateOrder = nil
        }
    }

    func appendDefaultTimes(to bytes: inout [UInt8]) {
        guard defaultTimes != TimeConventions() else { return }
        bytes.append(StateSection.defaultTimes.rawValue)
        defaultTimes.append(to: &bytes)
    }

    mutating func readDefaultTimes(
        _ cursor: inout ByteCursor, _ bytes: Span<UInt8>
    ) throws(ByteDefect) {
        guard cursor.remaining > 0, bytes[cursor.offset] == StateSection.defaultTimes.rawValue
        else { return }
        _ = try cursor.take(1)
        defaultTimes = try TimeConventions(&cursor, bytes)
    }
}
