internal import Glibc

/// A store that a repair or a restore kept instead of deleting it: a directory such as
/// `set-aside-2027-01-01T061500Z`, which `daybook restore` can read. Erasures do not change it, and
/// only the operator removes it.
package enum SetAsideStore {
    private static let prefix: String = "set-aside-"
    /// The UTC time in a name, with 0 for each digit.
    private static let timePattern: String = "0000-00-00T000000Z"

    /// The name for the current time, or for the first later second that is free in `directory`.
    package static func unusedName(in directory: String) -> String {
        var seconds = Int(Clock.wallMicroseconds() / 1_000_000)
        while SmallFile.exists("\(directory)/\(name(at: seconds))") { seconds += 1 }
        return name(at: seconds)
    }

    package static func isName(_ name: String) -> Bool {
        let digits = UInt8(ascii: "0")...UInt8(ascii: "9")
        return name.utf8.map { digits.contains($0) ? digits.lowerBound : $0 }
            .elementsEqual((prefix + timePattern).utf8)
    }

    /// The time in a store's name, as RFC 3339 with microseconds.
    package static func time(in name: String) -> String {
        let time = name.dropFirst(prefix.count).dropLast()
        return "\(time.prefix(13)):\(time.dropFirst(13).prefix(2)):\(time.dropFirst(15)).000000Z"
    }

    /// The names of the stores directly in `directory`, oldest first.
    package static func names(in directory: String) throws(SystemError) -> [String] {
        try SmallFile.names(in: directory).filter(isName)
    }

    private static func name(at seconds: Int) -> String {
        var time = time_t(seconds)
        var utc = unsafe tm()
        _ = unsafe gmtime_r(&time, &utc)
        let fields = unsafe [
            utc.tm_year + 1_900, utc.tm_mon + 1, utc.tm_mday, utc.tm_hour, utc.tm_min, utc.tm_sec,
        ]
        let texts = fields.map { $0 < 10 ? "0\($0)" : "\($0)" }
        return "\(prefix)\(texts[..<3].joined(separator: "-"))T\(texts[3...].joined())Z"
    }
}
