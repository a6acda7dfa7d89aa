import Bytes
import Compression
import HTTPWire

/// A request's gzip body on its way to what it says, piece by piece.
package final class BodyDecompression {
    package enum Progress: Equatable, Sendable {
        /// There is more to do.
        case unfinished
        /// `takeBuffer` has the body.
        case whole
        /// It unpacks to more than the request may have.
        case tooLarge
        /// It is no gzip, or not all of it.
        case malformed
    }

    /// Bytes that one step reads and makes at most.
    private static let stepBytes = (packed: 8 * 1_024, unpacked: 32 * 1_024)

    /// The API surface of the request's route.
    package let surface: Route.Surface
    private let inflation = Inflation()
    /// The request's bytes before the body, followed by the decompressed body.
    private var buffer: [UInt8]
    /// Bytes of `buffer` at most.
    private let limit: Int
    /// How much of the body was read.
    private var offset = 0

    init(_ http: borrowing HTTPConnection, on surface: Route.Surface, limit: Int) {
        self.surface = surface
        buffer = http.bytesBeforeBody
        self.limit = buffer.count + limit
        // Gzip ends with the count of its unpacked bytes (RFC 1952 section 2.3.1): a hint.
        let body = http.body
        guard body.count >= 4 else { return }
        let count = http.bytes.span.littleEndian(UInt32.self, at: body.upperBound - 4)
        buffer.reserveCapacity(buffer.count + min(Int(count), limit) + 1)
    }

    /// The refusal of a body that is not the gzip that it claims to be.
    package static let malformed: Refusal = .init(
        .invalidEncodedParams, "The body is not whole gzip, as its Content-Encoding says it is.")

    /// Bytes of memory.
    package var heldBytes: Int { buffer.capacity }

    /// Unpacks a bounded piece of `body`, which is in `bytes` and has not changed meanwhile.
    package func advance(_ bytes: Span<UInt8>, _ body: Range<Int>) -> Progress {
        let end = min(body.count, offset + Self.stepBytes.packed)
        let piece = bytes.extracting(body.lowerBound..<(body.lowerBound + end))
        let room = min(Self.stepBytes.unpacked, limit + 1 - buffer.count)
        let before = buffer.count
        do throws(CompressionDefect) {
            try inflation.unpack(piece, from: &offset, limit: room, to: &buffer)
        } catch {
            return .malformed
        }
        if buffer.count > limit { return .tooLarge }
        // A full step may have left something.
        if buffer.count - before == room || offset < body.count { return .unfinished }
        return inflation.isAtEnd ? .whole : .malformed
    }

    /// The buffer for `HTTPConnection.replaceBody`.
    package func takeBuffer() -> [UInt8] {
        var taken: [UInt8] = []
        swap(&taken, &buffer)
        return taken
    }
}
