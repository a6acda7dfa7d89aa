/// How many pieces a backup asks for at once: enough to fill the line, and few enough that they do not
/// queue for long. Other clients' responses may wait in the same queue.
///
/// It grows while responses take little longer than the quickest did, and shrinks otherwise.
struct RequestWindow {
    /// Requests at once, each on a connection of its own: 4 MiB in flight.
    static let limit: Int = 64
    /// Waiting that is no sign of a full line, such as for a lost packet.
    private static let allowanceNanoseconds: UInt64 = 250_000_000
    /// Beyond it even two requests at once may time out.
    private static let slowNanoseconds: UInt64 = 2_000_000_000

    private(set) var size: Int = 2
    private var quickestNanoseconds: UInt64 = .max

    /// `isWarm`: its connection was used before, so the time includes no handshake and no slow start.
    mutating func completed(afterNanoseconds nanoseconds: UInt64, isWarm: Bool) {
        quickestNanoseconds = min(quickestNanoseconds, nanoseconds)
        let target: UInt64 = 2 * quickestNanoseconds + Self.allowanceNanoseconds
        if nanoseconds > Self.slowNanoseconds {
            size = max(size - 1, 1)
        } else if nanoseconds <= target {
            // A short line is full with few requests.
            let useful: Int = 4 + Int(quickestNanoseconds / 500_000)
            size = min(size + (nanoseconds <= target / 2 ? 2 : 1), useful, Self.limit)
        } else if isWarm, size > 2 {
            size -= 1
        }
    }
}
