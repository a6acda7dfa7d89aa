private import CZstd

/// Compresses and decompresses single Zstandard frames (RFC 8878). One instance belongs to one thread.
@safe package final class Zstandard {
    /// Higher levels gain nothing on segments, whose salts and digests are random.
    private static let level: Int32 = 1

    /// Made on first use: most instances need one of them, or none.
    private var compressor: OpaquePointer? = nil
    private var decompressor: OpaquePointer? = nil

    package init() {}

    deinit {
        unsafe ZSTD_freeCCtx(compressor)
        unsafe ZSTD_freeDCtx(decompressor)
    }

    /// One frame. Its bytes depend on the library's version.
    package func compress(_ bytes: [UInt8]) -> [UInt8] {
        if unsafe compressor == nil { unsafe compressor = ZSTD_createCCtx() }
        precondition(unsafe compressor != nil, "no memory for a zstd context")
        let capacity: Int = ZSTD_compressBound(bytes.count)
        return unsafe [UInt8](unsafeUninitializedCapacity: capacity) { buffer, count in
            let result: Int = unsafe ZSTD_compressCCtx(
                compressor, buffer.baseAddress, capacity, bytes, bytes.count, Self.level)
            precondition(ZSTD_isError(result) == 0, "zstd error \(result) on \(bytes.count) bytes")
            count = result
        }
    }

    /// The content of `frame`; nil unless it is valid and has exactly `byteCount` bytes. No more
    /// than that is allocated or written, whatever the frame claims.
    package func decompress(_ frame: [UInt8], byteCount: Int) -> [UInt8]? {
        if unsafe decompressor == nil { unsafe decompressor = ZSTD_createDCtx() }
        precondition(unsafe decompressor != nil, "no memory for a zstd context")
        var isValid: Bool = false
        let bytes = unsafe [UInt8](unsafeUninitializedCapacity: byteCount) {
            buffer, count in
            let result: Int = unsafe ZSTD_decompressDCtx(
                decompressor, buffer.baseAddress, byteCount, frame, frame.count)
            isValid = ZSTD_isError(result) == 0 && result == byteCount
            count = isValid ? result : 0
        }
        return isValid ? bytes : nil
    }
}
