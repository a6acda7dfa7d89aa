package import Bytes
private import COpenSSL

/// SHA-256 (FIPS 180-4) by OpenSSL, with one context used again for every digest.
///
/// Not Sendable: one instance for each thread that hashes.
@safe package final class SHA256 {
    /// Bytes in a digest.
    package static let digestSize = 32

    private let state: UnsafeMutableRawPointer
    private var digest = [UInt8](repeating: 0, count: SHA256.digestSize)

    package init() {
        unsafe state = .allocate(byteCount: daybook_sha256_state_bytes(), alignment: 16)
        begin()
    }

    deinit { unsafe state.deallocate() }

    /// Begins a digest, dropping what was hashed before.
    package func begin() {
        let code = unsafe daybook_sha256_begin(state)
        precondition(code == 1, "SHA256_Init failed")
    }

    /// Hashes the bytes of `range` in `bytes`.
    package func update(_ bytes: Span<UInt8>, in range: Range<Int>) {
        unsafe bytes.extracting(range).withUnsafeBytes { buffer in
            let code = unsafe daybook_sha256_update(state, buffer.baseAddress, buffer.count)
            precondition(code == 1, "SHA256_Update failed")
        }
    }

    /// Hashes all of `bytes`.
    package func update(_ bytes: [UInt8]) {
        update(bytes.span, in: 0..<bytes.count)
    }

    /// Ends the digest and writes its 32 bytes over `buffer` at `offset`.
    package func finish(into buffer: inout [UInt8], at offset: Int) {
        precondition(offset >= 0 && offset + Self.digestSize <= buffer.count, "no room")
        unsafe buffer.withUnsafeMutableBufferPointer { pointer in
            guard let base = pointer.baseAddress else { return }
            let code = unsafe daybook_sha256_finish(state, base + offset)
            precondition(code == 1, "SHA256_Final failed")
        }
    }

    /// Ends the digest and returns its 32 bytes.
    package func finish() -> [UInt8] {
        finish(into: &digest, at: 0)
        return digest
    }

    /// Ends the digest and returns it as a value that needs no memory of its own.
    package func finishDigest() -> Digest {
        finish(into: &digest, at: 0)
        let bytes = digest
        return Digest(bytes.span, at: 0)
    }

    /// The digest of `bytes` alone.
    package func hash(_ bytes: [UInt8]) -> [UInt8] {
        begin()
        update(bytes)
        return finish()
    }
}
