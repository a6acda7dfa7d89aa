private import CZstd

/// Decompresses a stream of Zstandard frames (RFC 8878) piece by piece.
@safe package final class ZstandardDecoder {
    /// A frame with a window above 8 MiB, the limit for HTTP (RFC 9659), is a defect.
    private static let windowLogLimit: Int32 = 23

    private let context: OpaquePointer? = unsafe ZSTD_createDCtx()
    private var input: ArraySlice<UInt8> = []
    private var consumedBytes: Int = 0
    /// Whether the last read filled its limit, so that libzstd may hold further bytes.
    private var mayHaveOutput: Bool = false
    /// Whether the stream may end here, because its last frame is complete.
    package private(set) var isAtEnd: Bool = false

    package init() {
        precondition(unsafe context != nil, "no memory for a zstd context")
        let result = unsafe ZSTD_DCtx_setParameter(
            context, ZSTD_d_windowLogMax, Self.windowLogLimit)
        precondition(ZSTD_isError(result) == 0, "zstd error \(result)")
    }

    deinit { unsafe ZSTD_freeDCtx(context) }

    /// Takes the next compressed bytes.
    package func append(_ bytes: ArraySlice<UInt8>) { input = (Array(input) + bytes)[...] }

    /// Appends at most `limit` bytes to `output`. Returns false if it needs more input first.
    package func read(limit: Int, into output: inout [UInt8]) throws(CompressionDefect) -> Bool {
        while true {
            let (used, made, result) = advance(limit, &output)
            guard ZSTD_isError(result) == 0 else { throw CompressionDefect(offset: consumedBytes) }
            guard used > 0 || made > 0 else { return false }
            input = input.dropFirst(used)
            consumedBytes += used
            isAtEnd = result == 0
            if made > 0 { return true }
        }
    }

    private func advance(_ limit: Int, _ output: inout [UInt8]) -> (Int, Int, Int) {
        // libzstd reports an error after several calls that make no progress.
        guard !input.isEmpty || mayHaveOutput else { return (0, 0, 0) }
        var (used, made, result) = (0, 0, 0)
        unsafe input.withUnsafeBytes { bytes in
            var source = unsafe ZSTD_inBuffer(src: bytes.baseAddress, size: bytes.count, pos: 0)
            output.append(addingCapacity: limit) { rest in
                unsafe rest.withUnsafeMutableBufferPointer { buffer, count in
                    var target = unsafe ZSTD_outBuffer(dst: buffer.baseAddress, size: limit, pos: 0)
                    result = unsafe ZSTD_decompressStream(context, &target, &source)
                    made = unsafe ZSTD_isError(result) == 0 ? target.pos : 0
                    count = made
                }
            }
            used = unsafe source.pos
        }
        mayHaveOutput = made == limit
        return (used, made, result)
    }
}
