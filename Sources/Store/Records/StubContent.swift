package import Bytes
package import Crypto

/// The part of a compacted stub that recognises a repeated post.
package enum StubContent: Equatable, Sendable {
    case digest(Digest)
    /// From rules 6 on: the first 8 bytes of the content digest, which the index needs, and of
    /// SHA-256(leaf entry ‖ content digest). The leaf entry is salted, so nobody can prepare two
    /// contents that agree in all 128 bits.
    case short(prefix: UInt64, check: UInt64)

    static let shortByteCount: Int = 16

    package init(shortening digest: Digest, leafEntry: [UInt8], _ hash: SHA256) {
        var input = leafEntry
        digest.append(to: &input)
        self.init(shortening: input.span, at: 0, hash)
    }

    /// `offset` is that of a leaf entry, which the whole content digest follows.
    init(shortening bytes: Span<UInt8>, at offset: Int, _ hash: SHA256) {
        let digest = offset + Leaf.entryByteCount
        hash.begin()
        hash.update(bytes, in: offset..<(digest + Digest.byteCount))
        self = .short(prefix: bytes.littleEndian(at: digest), check: hash.finishDigest().prefix)
    }

    /// The content digest's `prefix`.
    package var prefix: UInt64 {
        switch self {
        case .digest(let digest): digest.prefix
        case .short(let prefix, _): prefix
        }
    }

    /// Whether the record with this leaf entry had the content digest `digest`.
    package func matches(_ digest: Digest, leafEntry: [UInt8], _ hash: SHA256) -> Bool {
        switch self {
        case .digest(let own): own == digest
        case .short: self == StubContent(shortening: digest, leafEntry: leafEntry, hash)
        }
    }

    /// Appends it to the stub that begins at `start`, and sets that stub's flag.
    func append(toStubAt start: Int, in output: inout [UInt8]) {
        switch self {
        case .digest(let digest): digest.append(to: &output)
        case .short(let prefix, let check):
            output[start + RecordLayout.flagsOffset] |= RecordLayout.shortStubFlag
            output.append(littleEndian: prefix)
            output.append(littleEndian: check)
        }
    }
}

extension Digest {
    /// The first 8 bytes, little-endian.
    package var prefix: UInt64 { start.0 }
}
