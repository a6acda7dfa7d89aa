import Bytes
import Testing

@testable import Ledger

@Suite struct RetentionStateTests {
    /// One of 32 bits, then four of 64.
    @Test(arguments: [(0, 4), (4, 8), (12, 8), (20, 8), (28, 8)])
    func `forged counters are refused`(offset: Int, byteCount: Int) {
        var bytes: [UInt8] = []
        Retention().append(to: &bytes)
        bytes[offset + byteCount - 1] = 0x40
        var cursor = ByteCursor(0..<bytes.count)
        #expect(throws: ByteDefect(offset: offset)) { try Retention(&cursor, bytes.span) }
    }
}
