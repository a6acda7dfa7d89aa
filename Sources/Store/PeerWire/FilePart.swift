package import Bytes

/// A part of a file that is longer than a frame may be: what is asked for by `.manifestPart` and
/// `.stateTablePart`, from the offset on that the question names. How long it is, the sender decides.
package struct FilePart: Equatable, Sendable {
    /// Names the whole file, so that parts of two are not put together.
    package let digest: Digest
    /// The size of the whole file.
    package let byteCount: UInt64
    /// Empty where the file ends before the offset.
    package let bytes: [UInt8]

    package init(digest: Digest, byteCount: UInt64, bytes: [UInt8]) {
        self.digest = digest
        self.byteCount = byteCount
        self.bytes = bytes
    }

    package init(_ payload: Span<UInt8>) throws(ByteDefect) {
        var cursor = ByteCursor(0..<payload.count)
        digest = try Digest(&cursor, payload)
        byteCount = try cursor.integer(payload)
        bytes = payload.copy(try cursor.take(cursor.remaining))
    }

    package func append(to payload: inout [UInt8]) {
        digest.append(to: &payload)
        payload.append(littleEndian: byteCount)
        payload.append(contentsOf: bytes)
    }
}

/// Collects a file whose parts are requested in order, from one peer or several. The caller
/// verifies the complete file.
package struct GatheredFile: Sendable {
    package enum Progress: Equatable, Sendable {
        /// The part from `offset` on is to be asked for.
        case more
        case whole([UInt8])
        /// That is no part of a file.
        case wrong
    }

    private var digest: Digest?
    private var bytes: [UInt8] = []

    package init() {}

    /// Where the next part begins.
    package var offset: UInt64 { UInt64(bytes.count) }

    /// Takes the answer to a question for the part from `offset` on. Where another file lies by now, it
    /// begins anew with that.
    package mutating func take(_ answer: [UInt8]) -> Progress {
        guard let part = try? FilePart(answer.span) else { return .wrong }
        if part.digest != digest {
            let isFromMiddle = offset > 0
            self = GatheredFile()
            if isFromMiddle { return .more }
            digest = part.digest
        }
        guard UInt64(part.bytes.count) <= part.byteCount - min(offset, part.byteCount),
            !part.bytes.isEmpty || part.byteCount == offset
        else {
            self = GatheredFile()
            return .wrong
        }
        bytes += part.bytes
        guard offset == part.byteCount else { return .more }
        defer { self = GatheredFile() }
        return .whole(bytes)
    }
}
