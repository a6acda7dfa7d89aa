import Bytes
import Testing

@testable import Crypto

@Suite struct SHA256BatchTests {
    private func check(lengths: [Int], _ method: SHA256Batch.Method?, _ batch: inout SHA256Batch) {
        var expected: [Digest] = []
        for (offset, length) in lengths.enumerated() {
            let message = Array(Self.noise[offset..<(offset + length)])
            expected.append(Digest(SHA256().hash(message)))
            batch.bytes += message
            batch.endMessage()
        }
        let found = method.map { batch.takeDigests(by: $0) } ?? batch.takeDigests()
        #expect(found == expected, "\(lengths)")
    }

    private static let noise = {
        var random = RandomSource(seed: 1)
        return (0..<71_000).map { _ in UInt8(random.below(256)) }
    }()

    /// nil lets the batch choose.
    @Test(arguments: SHA256Batch.Method.available + [nil])
    func `each method agrees with OpenSSL on batches of mixed lengths`(method: SHA256Batch.Method?)
    {
        var batch = SHA256Batch()
        for lengths in [[], [0], [0, 0, 0], Array(0...300), Array(repeating: 65_537, count: 9)] {
            check(lengths: lengths, method, &batch)
        }
        var random = RandomSource(seed: 2)
        for _ in 0..<300 {
            let lengths = (0..<random.below(40)).map { _ in
                random.below([2, 130, 130, 700, 70_000][random.below(5)])
            }
            check(lengths: lengths, method, &batch)
        }
    }
}
