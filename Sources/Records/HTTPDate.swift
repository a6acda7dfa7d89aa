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
