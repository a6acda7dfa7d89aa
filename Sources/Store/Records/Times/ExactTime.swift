import Bytes

/// Times that mean the same in every application, so that a verifier can recompute them.
package enum ExactTime {
    /// `0` stands for a digit, and `T` also for `t` and a space.
    private static let dateAndTime: [UInt8] = Array("0000-00-00T00:00:00".utf8)
    private static let offset: [UInt8] = Array("00:00".utf8)

    /// The moment of an RFC 3339 text with `Z` or an offset, cut to microseconds; nil for any other.
    package static func timestamp(_ text: [UInt8]) -> Timestamp? {
        guard matches(text.prefix(dateAndTime.count), dateAndTime) else { return nil }
        var zone: ArraySlice<UInt8> = text.dropFirst(dateAndTime.count)
        if zone.first == UInt8(ascii: ".") { zone = zone.dropFirst().drop(while: isDigit) }
        switch zone.popFirst() {
        case UInt8(ascii: "Z"), UInt8(ascii: "z"): guard zone.isEmpty else { return nil }
        case UInt8(ascii: "+"), UInt8(ascii: "-"): guard matches(zone, offset) else { return nil }
        default: return nil
        }
        guard let time = try? WrittenTime(text.span, 0..<text.count),
            let civil = try? time.civil(.yearFirst)
        else { return nil }
        let moment: Timestamp = civil.timestamp(secondsAhead: time.secondsAheadOfUTC ?? 0)
        return CivilTime.writable.contains(moment) ? moment : nil
    }

    /// Midnight in UTC of a date that is written `YYYY-MM-DD`; nil for any other text.
    package static func midnight(_ date: [UInt8]) -> Timestamp? {
        date.count == 10 ? timestamp(date + "T00:00:00Z".utf8) : nil
    }

    private static func matches(_ text: ArraySlice<UInt8>, _ pattern: [UInt8]) -> Bool {
        text.elementsEqual(pattern) { (byte: UInt8, expected: UInt8) -> Bool in
            switch expected {
            case UInt8(ascii: "0"): isDigit(byte)
            case UInt8(ascii: "T"): "Tt ".utf8.contains(byte)
            default: byte == expected
            }
        }
    }

    private static func isDigit(_ byte: UInt8) -> Bool { byte &- UInt8(ascii: "0") <= 9 }
}
