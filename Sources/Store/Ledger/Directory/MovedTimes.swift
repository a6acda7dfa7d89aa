import Bytes
import Records

/// The stored times that were moved back to a clock, so that the move can be undone if that clock was
/// wrong. They keep their order, a microsecond apart, and the last becomes `end`.
struct MovedTimes: Equatable, Sendable {
    private var end: Timestamp = .absent
    /// In ascending order.
    private var originals: [Timestamp] = []

    init() {}

    init(_ times: Set<Timestamp>, to end: Timestamp) {
        self.end = end
        originals = times.filter { $0 > end }.sorted()
    }

    func moved(_ time: Timestamp) -> Timestamp {
        guard time > end else { return time }
        return end.advanced(
            byMicroseconds: originals.partitionPoint { $0 <= time } - originals.count)
    }

    func original(_ time: Timestamp) -> Timestamp {
        let distance = time.microseconds(until: end)
        return originals.indices.contains(distance)
            ? originals[originals.count - 1 - distance] : time
    }

    func append(to bytes: inout [UInt8]) {
        bytes.append(littleEndian: end.microseconds)
        bytes.append(littleEndian: UInt32(originals.count))
        for time in originals { bytes.append(littleEndian: time.microseconds) }
    }

    init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        end = Timestamp(microseconds: try cursor.integer(bytes))
        for _ in 0..<(try cursor.integer(bytes, as: UInt32.self)) {
            originals.append(try cursor.time(bytes))
        }
    }
}
