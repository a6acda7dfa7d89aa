private import CZstd

/// Compresses a stream into one Zstandard frame (RFC 8878) with a checksum.
@safe package final class ZstandardStream: StreamCompressor {
    private let context: OpaquePointer? = unsafe ZSTD_createCCtx()

    package init() {
        precondition(unsafe context != nil, "no memory for a zstd context")
        // A window of 32 KiB keeps a stream's memory near 250 KB.
        let parameters: [(ZSTD_cParameter, Int32)] = [
            (ZSTD_c_compressionLevel, 1), (ZSTD_c_windowLog, 15), (ZSTD_c_hashLog, 13),
            (ZSTD_c_checksumFlag, 1),
        ]
        for (name, value) in parameters {
            Self.check(unsafe ZSTD_CCtx_setParameter(context, name, value))
        }
        // The first call allocates the buffers, which `heldBytes` must count from the start.
        var (input, output) = unsafe (ZSTD_inBuffer(), ZSTD_outBuffer())
        Self.check(unsafe ZSTD_compressStream2(context, &output, &input, ZSTD_e_continue))
    }

    deinit { unsafe ZSTD_freeCCtx(context) }

    package var coding: String { "zstd" }
    package var heldBytes: Int { unsafe ZSTD_sizeof_CCtx(context) }

    package func pack(_ bytes: Span<UInt8>, flush: FlushMode, to output: inout [UInt8]) {
        let directive =
            switch flush {
            case .none: ZSTD_e_continue
            case .all: ZSTD_e_flush
            case .end: ZSTD_e_end
            }
        let room = max(4_096, bytes.count / 4)
        unsafe bytes.withUnsafeBytes { source in
            var input = unsafe ZSTD_inBuffer(src: source.baseAddress, size: source.count, pos: 0)
            var unflushed = 0
            repeat {
                output.append(addingCapacity: room) { rest in
                    unsafe rest.withUnsafeMutableBufferPointer { buffer, count in
                        var written = unsafe ZSTD_outBuffer(
                            dst: buffer.baseAddress, size: room, pos: 0)
                        unflushed = unsafe ZSTD_compressStream2(
                            context, &written, &input, directive)
                        count = unsafe written.pos
                    }
                }
                Self.check(unflushed)
            } while unsafe input.pos < input.size || flush != .none && unflushed > 0
        }
    }

    private static func check(_ result: Int) {
        precondition(ZSTD_isError(result) == 0, "zstd error \(result)")
    }
}
