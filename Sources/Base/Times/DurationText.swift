/// Durations as people type and read them. `parse` reads everything that `text` writes.
package enum DurationText {
    package enum Defect: Error { case malformed, tooLarge }

    private struct Unit {
        let microseconds: UInt64
        /// The first is the one that is written.
        let names: [String]
    }

    private static let second: UInt64 = 1_000_000
    /// Largest first.
    private static let units: [Unit] = [
        Unit(microseconds: 86_400 * second, names: ["d", "day", "days"]),
        Unit(microseconds: 3_600 * second, names: ["h", "hr", "hour", "hours"]),
        Unit(microseconds: 60 * second, names: ["min", "m", "mins", "minute", "minutes"]),
        Unit(microseconds: second, names: ["s", "sec", "secs", "second", "seconds"]),
        Unit(microseconds: 1_000, names: ["ms"]),
    ]

    /// The microseconds of `90s`, `10min`, `1.5h` or `1 h 30 min`, rounded down. They fit an `Int64`.
    /// Larger units come first, and none twice.
    package static func parse(_ text: String) throws(Defect) -> UInt64 {
        var rest = Array(text.utf8)[...]
        var allowed = units[...]
        var total: UInt64 = 0
        repeat {
            let number = rest.prefix { $0 &- 0x30 <= 9 || $0 == UInt8(ascii: ".") }
            rest = rest.dropFirst(number.count).drop { $0 == 0x20 }
            let name = rest.prefix { $0 &- 0x61 < 26 }
            rest = rest.dropFirst(name.count).drop { $0 == 0x20 }
            let spelling = String(decoding: name, as: UTF8.self)
            guard let index = allowed.firstIndex(where: { $0.names.contains(spelling) }) else {
                throw .malformed
            }
            total += try multiply(number, by: units[index].microseconds)
            guard total <= UInt64(Int64.max) else { throw .tooLarge }
            allowed = units[(index + 1)...]
        } while !rest.isEmpty
        return total
    }

    private static func multiply(_ number: ArraySlice<UInt8>, by unit: UInt64) throws(Defect)
        -> UInt64
    {
        let pieces = number.split(separator: UInt8(ascii: "."), omittingEmptySubsequences: false)
        guard pieces.count <= 2, !pieces.contains(where: \.isEmpty) else { throw .malformed }
        var fraction: UInt64 = 0
        for digit in pieces.dropFirst().joined().reversed() {
            fraction = (fraction + UInt64(digit - 0x30) * unit) / 10
        }
        guard let whole = UInt64(String(decoding: pieces[0], as: UTF8.self)),
            whole < UInt64(Int64.max) / unit
        else { throw .tooLarge }
        return whole * unit + fraction
    }

    /// A measured duration: "250 ms", "4.5 s", "3 min 20 s", "3 d 4 h". What is left out is cut off.
    package static func text(microseconds: UInt64) -> String {
        let tenths = microseconds / 100_000 % 10
        switch microseconds {
        case 1..<1_000: return "under 1 ms"
        case 1_000..<second: return "\(microseconds / 1_000) ms"
        case second..<10 * second where tenths > 0: return "\(microseconds / second).\(tenths) s"
        default: return text(seconds: microseconds / second, unitCount: 2)
        }
    }

    package static func text(milliseconds: UInt64) -> String {
        text(microseconds: min(milliseconds, .max / 1_000) * 1_000)
    }

    /// The same of a number in a response; nil if it is no duration.
    package static func text(measured seconds: Double) -> String? {
        UInt64(exactly: (seconds * 1e6).rounded()).map(text(microseconds:))
    }

    /// A duration that somebody has set is written exactly, in as many units as that takes.
    package static func text(seconds: UInt64, unitCount: Int = 4) -> String {
        var rest = seconds
        var parts: [String] = []
        let sizes = units.dropLast().map { (seconds: $0.microseconds / second, name: $0.names[0]) }
        for unit in sizes.drop(while: { $0.seconds > seconds }).prefix(unitCount)
        where rest >= unit.seconds {
            parts.append("\(rest / unit.seconds) \(unit.name)")
            rest %= unit.seconds
        }
        return parts.isEmpty ? "0 s" : parts.joined(separator: " ")
    }
}
