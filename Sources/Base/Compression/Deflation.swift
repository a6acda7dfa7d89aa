private import CZlib

/// Packs bytes as gzip (RFC 1952) piece by piece.
@safe package final class Deflation: StreamCompressor {
    /// Bytes of room that a step has at least.
    private static let leastRoom = 4 * 1_024

    /// zlib remembers where its stream is, so that it must not move.
    private let stream: UnsafeMutablePointer<z_stream>
    /// Bytes of memory, by zlib's own formula (zconf.h).
    package let heldBytes: Int

    /// `level`: 1 is the fastest, 9 the smallest. A small packer holds 70 KB instead of 270 KB, and looks for
    /// repetitions in the last 8 KiB instead of 32 KiB.
    package init(level: Int = 6, isSmall: Bool = false) {
        precondition((1...9).contains(level), "level \(level)")
        let (window, memory) = isSmall ? (13, 6) : (15, 8)
        heldBytes = (1 << (window + 2)) + (1 << (memory + 9)) + 6 * 1_024
        unsafe stream = .allocate(capacity: 1)
        unsafe stream.initialize(to: z_stream())
        let code = unsafe daybook_deflate_init(stream, Int32(level), Int32(window), Int32(memory))
        precondition(code == Z_OK, "deflateInit2: \(code)")
    }

    deinit {
        unsafe deflateEnd(stream)
        unsafe stream.deallocate()
    }

    package var coding: String { "gzip" }

    package func pack(_ bytes: Span<UInt8>, flush: FlushMode, to output: inout [UInt8]) {
        var offset = 0
        while true {
            let room = max(Self.leastRoom, (bytes.count - offset) / 4)
            let (used, made, isOver) = advance(bytes, offset, flush, room, &output)
            offset += used
            // A step that was not filled had room for everything.
            if isOver || (offset == bytes.count && made < room) { return }
        }
    }

    private func advance(
        _ bytes: Span<UInt8>, _ offset: Int, _ flush: FlushMode, _ room: Int,
        _ output: inout [UInt8]
    ) -> (used: Int, made: Int, isOver: Bool) {
        // zlib counts in 32 bits.
        let end = min(bytes.count, offset + Int(Int32.max))
        let code = end == bytes.count ? flush.code : Z_NO_FLUSH
        let before = output.count
        let (left, isOver) = unsafe bytes.extracting(offset..<end).withUnsafeBufferPointer {
            input in
            unsafe stream.pointee.next_in = UnsafeMutablePointer(mutating: input.baseAddress)
            unsafe stream.pointee.avail_in = UInt32(input.count)
            var result = Z_OK
            output.append(addingCapacity: room) { rest in
                unsafe rest.withUnsafeMutableBufferPointer { buffer, count in
                    unsafe stream.pointee.next_out = buffer.baseAddress
                    unsafe stream.pointee.avail_out = UInt32(room)
                    result = unsafe deflate(stream, code)
                    count = unsafe room - Int(stream.pointee.avail_out)
                }
            }
            precondition(result != Z_STREAM_ERROR, "deflate behind its end")
            return unsafe (Int(stream.pointee.avail_in), result == Z_STREAM_END)
        }
        return (end - offset - left, output.count - before, isOver)
    }
}

extension FlushMode {
    fileprivate var code: Int32 {
        switch self {
        case .none: Z_NO_FLUSH
        case .all: Z_SYNC_FLUSH
        case .end: Z_FINISH
        }
    }
}
