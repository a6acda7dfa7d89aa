package import Bytes
private import CChecksum
private import COpenSSL

/// Hashes many independent messages, eight at a time where that is faster than OpenSSL.
package struct SHA256Batch: Sendable {
    enum Method: Sendable {
        case openSSL, avx2, avx512

        /// The methods that this processor can run.
        static var available: [Method] {
            let processor = daybook_processor()
            return [.openSSL] + (processor.has_avx2 ? [.avx2] : [])
                + (processor.has_avx512 ? [.avx512] : [])
        }

        static let fastest: Method =
            daybook_processor().has_sha ? .openSSL : available.last ?? .openSSL
    }

    /// The number of messages of one length that keep all lanes busy.
    package static let laneCount: Int = 8

    /// The messages, one after another. Callers append one, and then call `endMessage`.
    package var bytes: [UInt8] = []
    private var ends: [Int] = []
    private var longest: Int = 0

    package init() {}

    /// The number of ended messages.
    package var count: Int { ends.count }

    package mutating func endMessage() {
        let length = bytes.count - (ends.last ?? 0)
        precondition(length >= 0, "an ended message was cut")
        longest = max(longest, length)
        ends.append(bytes.count)
    }

    /// Returns the digests of all messages in their order, and empties the batch.
    package mutating func takeDigests() -> [Digest] {
        // Eight lanes take about as long as three single messages, even if most are idle.
        takeDigests(by: bytes.count > 3 * longest ? .fastest : .openSSL)
    }

    mutating func takeDigests(by method: Method) -> [Digest] {
        precondition(bytes.count == ends.last ?? 0, "a message was not ended")
        guard count > 0 else { return [] }
        // On a little-endian processor, a `Digest` has the layout of its bytes.
        let digests = unsafe [Digest](unsafeUninitializedCapacity: count) { buffer, written in
            guard let first = buffer.baseAddress else { return }
            written = count
            guard method == .openSSL else {
                return unsafe daybook_sha256_lanes(bytes, ends, count, method == .avx512, first)
            }
            for (index, end) in ends.enumerated() {
                let code = unsafe daybook_sha256(
                    bytes, index > 0 ? ends[index - 1] : 0, end, first + index)
                precondition(code == 1, "SHA-256 failed")
            }
        }
        bytes.removeAll(keepingCapacity: true)
        ends.removeAll(keepingCapacity: true)
        longest = 0
        return digests
    }
}
