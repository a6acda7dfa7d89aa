/// Durations as flags take them: `90s`, `15m`, `2h`, `7d`, or several of these, as in `1h30m`.
enum WrittenDuration {
    private static let units: [(letter: Character, seconds: UInt64)] = [
        ("d", 86_400), ("h", 3_600), ("m", 60), ("s", 1),
    ]

    /// At least 1, and small enough to be added to a time. `flag` is for the error.
    static func seconds(_ text: String, flag: String) throws(UsageError) -> UInt64 {
        var rest: Substring = text[...]
        var total: UInt64 = 0
        for (letter, seconds) in units {
            let digits: Substring = rest.prefix { $0.isASCII && $0.isNumber }
            guard rest.dropFirst(digits.count).first == letter, let count = UInt32(digits) else {
                continue
            }
            total += UInt64(count) * seconds
            rest = rest.dropFirst(digits.count + 1)
        }
        guard rest.isEmpty, (1...UInt64(UInt32.max)).contains(total) else {
            throw UsageError(
                "--\(flag) takes a duration such as 90s, 15m, 1h30m or 7d, not \"\(text)\"")
        }
        return total
    }

    /// The form that `seconds` reads.
    static func text(seconds total: UInt64) -> String {
        var rest: UInt64 = total
        var text: String = ""
        for (letter, seconds) in units where rest >= seconds {
            text += "\(rest / seconds)\(letter)"
            rest %= seconds
        }
        return text.isEmpty ? "0s" : text
    }
}
