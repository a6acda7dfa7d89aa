private import CZlib

/// Bytes that are no gzip.
package struct CompressionDefect: Error, Equatable, Sendable {
    /// How many bytes of the input were read before it showed.
    package let offset: Int
}

/// Unpacks gzip (RFC 1952) piece by piece; members one behind the other count as one.
@safe package final class Inflation {
    private static let stepBytes = 64 * 1_024

    /// zlib remembers where its stream is, so that it must not move.
    private let stream: UnsafeMutablePointer<z_stream>
    private var step = [UInt8](repeating: 0, count: Inflation.stepBytes)
    /// Whether a whole member was read, and nothing behind it: the input may end here.
    package private(set) var isAtEnd = false

    package init() {
        unsafe stream = .allocate(capacity: 1)
        unsafe stream.initialize(to: z_stream())
        let code = unsafe daybook_inflate_init(stream)
        precondition(code == Z_OK, "inflateInit2: \(code)")
    }

    deinit {
        unsafe inflateEnd(stream)
        unsafe stream.deallocate()
    }

    /// Unpacks `bytes` from `offset` on until they are used up, or until `limit` bytes were
    /// appended to `output`. `offset` is then behind what was read.
    package func unpack(
        _ bytes: Span<UInt8>, from offset: inout Int, limit: Int, to output: inout [UInt8]
    ) throws(CompressionDefect) {
        var left = limit
        while left > 0 {
            if isAtEnd {
                guard offset < bytes.count else { return }
                isAtEnd = false
                unsafe inflateReset(stream)
            }
            let (used, made, code) = advance(bytes, offset, min(left, step.count))
            offset += used
            left -= made
            output.append(contentsOf: step[..<made])
            switch code {
            case Z_STREAM_END: isAtEnd = true
            case Z_OK, Z_BUF_ERROR: if used == 0, made == 0 { return }
            case Z_MEM_ERROR: preconditionFailure("inflate: no memory")
            default: throw CompressionDefect(offset: offset)
            }
        }
    }

    private func advance(
        _ bytes: Span<UInt8>, _ offset: Int, _ room: Int
    ) -> (used: Int, made: Int, code: Int32) {
        // zlib counts in 32 bits.
        let end = min(bytes.count, offset + Int(Int32.max))
        return unsafe bytes.extracting(offset..<end).withUnsafeBufferPointer { input in
            unsafe step.withUnsafeMutableBufferPointer { output in
                unsafe stream.pointee.next_in = UnsafeMutablePointer(mutating: input.baseAddress)
                unsafe stream.pointee.avail_in = UInt32(input.count)
                unsafe stream.pointee.next_out = output.baseAddress
                unsafe stream.pointee.avail_out = UInt32(room)
                let code = unsafe inflate(stream, Z_NO_FLUSH)
                return unsafe (
                    input.count - Int(stream.pointee.avail_in),
                    room - Int(stream.pointee.avail_out), code
                )
            }
        }
    }
}
