/// Bytes that wait for a socket. Small pieces are gathered, and large ones are sent from the buffer
/// in which they were made.
package struct OutputQueue: Sendable {
    /// A shorter piece is copied, which costs less than a system call of its own.
    package static let largeBytes: Int = 96 * 1_024

    /// The end of the output, to which callers append.
    package var tail: [UInt8] = []
    /// The buffers before `tail`. None is empty.
    private var earlier: [[UInt8]] = []
    private var earlierCount: Int = 0
    /// The offset in `first` of the next byte to send.
    package private(set) var start: Int = 0

    package init() {}

    /// The buffer to send next.
    package var first: [UInt8] { earlier.first ?? tail }
    /// The bytes that are not sent yet.
    package var count: Int { earlierCount + tail.count - start }
    package var heldBytes: Int { earlier.reduce(tail.capacity) { $0 + $1.capacity } }

    package mutating func append(_ piece: [UInt8]) {
        // Limits count the bytes that wait, so a mostly empty buffer must not be kept.
        guard piece.count >= max(Self.largeBytes, piece.capacity / 2) else {
            return tail.append(contentsOf: piece)
        }
        if !tail.isEmpty { earlier.append(tail) }
        earlier.append(piece)
        earlierCount += tail.count + piece.count
        tail = []
    }

    /// Drops `count` bytes of `first`, which were sent. An empty queue keeps a buffer of at most
    /// `keptCapacity` bytes.
    package mutating func removeFirst(_ count: Int, keptCapacity: Int) {
        start += count
        let left = (earlier.first?.count ?? tail.count) - start
        precondition(left >= 0, "\(-left) bytes too many were sent")
        if !earlier.isEmpty {
            guard left == 0 else { return }
            earlierCount -= earlier.removeFirst().count
        } else if left == 0 {
            tail.removeAll(keepingCapacity: tail.capacity <= keptCapacity)
        } else {
            // Sent bytes must not pile up before a tail that keeps growing.
            guard start > left else { return }
            tail.removeFirst(start)
        }
        start = 0
    }
}
