import Bytes
import Testing

@testable import Ledger

struct TreeAnchorsTests {
    @Test func `an anchor only rises, and a full table drops the smallest`() throws {
        var anchors = TreeAnchors()
        var bytes: [UInt8] = []
        anchors.appendSection(to: &bytes)
        #expect(bytes.isEmpty)
        for size: UInt64 in [5, 9, 7] { anchors.raise(1, to: size) }
        anchors.appendSection(to: &bytes)
        #expect(Hex.encode(bytes) == "280101000000000000000900000000000000")
        for holder in 2...UInt64(TreeAnchors.limit) { anchors.raise(holder, to: 100 - holder) }
        anchors.raise(1_000, to: 3)
        #expect(anchors.size(of: 1) == 0 && anchors.size(of: 1_000) == 3)
        #expect(anchors.sizes.count == TreeAnchors.limit)
        bytes = []
        anchors.appendSection(to: &bytes)
        var read = TreeAnchors()
        var cursor = ByteCursor(0..<bytes.count)
        try read.readSection(&cursor, bytes.span)
        #expect(read == anchors && cursor.remaining == 0)
    }
}
