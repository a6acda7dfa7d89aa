/// The `Date` of answers (RFC 9110 sections 5.6.7 and 6.6.1), written anew once a second.
package struct HTTPDate: Sendable {
    private static let days = ["Thu", "Fri", "Sat", "Sun", "Mon", "Tue", "Wed"]
    private static let months = [
        "Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec",
    ]

    private var second: Int64?
    /// Such as `Sun, 06 Nov 1994 08:49:37 GMT`; empty before it was written.
    package private(set) var text = ""

    package init() {}

    /// Reads a date of the form of `text`; nil for anything else, the two obsolete forms included.
    package static func timestamp(_ text: String) -> Timestamp? {
        let parts: [Substring] = text.split(separator: " ")
        guard parts.count == 6, parts[5] == "GMT",
            let month = months.firstIndex(of: String(parts[2]))
        else { return nil }
        let number: Substring = "\(month + 101)".dropFirst()
        return RFC3339.timestamp("\(parts[3])-\(number)-\(parts[1])T\(parts[4]).000000Z")
    }

    package mutating func advance(to time: Timestamp) {
        let second = time.microseconds / 1_000_000
        guard second != self.second, second >= 0 else { return }
        self.second = second
        // YYYY-MM-DDTHH:MM:SS
        let parts = RFC3339.text(time).prefix(19).split { "-T".contains($0) }
        let month = Int(parts[1]).map { Self.months[$0 - 1] } ?? ""
        let day = Self.days[Int(second / 86_400 % 7)]
        text = "\(day), \(parts[2]) \(month) \(parts[0]) \(parts[3]) GMT"
    }
}
