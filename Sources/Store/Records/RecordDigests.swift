package import Bytes
package import Crypto
import JSON

/// Recomputes the content digest of stored records (docs/reference/record-format.md#content-digest).
///
/// From rules 6 on a compaction replaces it by zeros in the records that stay, because it does not compress.
package struct RecordDigests {
    private let hash: SHA256
    private var document: JSONDocument = .init()
    private var content: [UInt8] = []

    package init() { self.init(hash: SHA256()) }

    package init(hash: SHA256) { self.hash = hash }

    /// Whether `record` is an audit event with zeros in place of its digest.
    package static func isOmitted(from record: RecordView, in bytes: Span<UInt8>) -> Bool {
        record.resource == .auditEvent && Digest(bytes, at: record.digest.lowerBound) == .zero
    }

    /// The content digest of an audit event, whether it is stored or omitted.
    package mutating func digest(of record: RecordView, in bytes: Span<UInt8>) -> Digest {
        let stored = Digest(bytes, at: record.digest.lowerBound)
        return stored == .zero ? compute(record, in: bytes) ?? stored : stored
    }

    /// A copy of the stored record, with its digest if that was omitted.
    package mutating func restored(_ record: RecordView, in bytes: Span<UInt8>) -> [UInt8] {
        guard Self.isOmitted(from: record, in: bytes) else { return bytes.copy(record.range) }
        var copy = bytes.copy(record.range.lowerBound..<record.digest.lowerBound)
        digest(of: record, in: bytes).append(to: &copy)
        copy.append(bytes.extracting(record.digest.upperBound..<record.range.upperBound))
        return copy
    }

    /// Appends an audit event with its digest omitted. A digest that cannot be recomputed stays.
    package mutating func append(
        omittingDigestOf record: RecordView, in bytes: Span<UInt8>, to output: inout [UInt8]
    ) {
        precondition(record.resource == .auditEvent, "the digest of \(record.resource)")
        guard !Self.isOmitted(from: record, in: bytes), matches(record, in: bytes) else {
            return output.append(bytes.extracting(record.range))
        }
        output.append(bytes.extracting(record.range.lowerBound..<record.digest.lowerBound))
        Digest.zero.append(to: &output)
        output.append(bytes.extracting(record.digest.upperBound..<record.range.upperBound))
    }

    /// Whether the stored digest follows from the signed fields. Only audit events have one.
    /// No leaf covers it, and a wrong one makes a node take a new revision for a repeated post.
    package mutating func matches(_ record: RecordView, in bytes: Span<UInt8>) -> Bool {
        guard record.resource == .auditEvent else { return true }
        return compute(record, in: bytes) == Digest(bytes, at: record.digest.lowerBound)
    }

    /// Returns nil if the notes are not JSON.
    private mutating func compute(_ record: RecordView, in bytes: Span<UInt8>) -> Digest? {
        content.removeAll(keepingCapacity: true)
        append(record.uniqueID, of: bytes)
        append(record.scriptName, of: bytes)
        append(record.hostName, of: bytes)
        append(record.fileName, of: bytes)
        append(record.startTime, of: bytes)
        append(record.stopTime, of: bytes)
        if let range = record.notes {
            let notes: Span<UInt8> = bytes.extracting(range)
            do { try document.parse(notes) } catch { return nil }
            let start: Int = content.count
            content.append(littleEndian: UInt32(0))
            document.appendCanonical(document.root, from: notes, to: &content)
            content.put(littleEndian: UInt32(content.count - start - 4), at: start)
        } else {
            append(nil, of: bytes)
        }
        append(record.updatedIn, of: bytes)
        hash.begin()
        hash.update(content)
        return hash.finishDigest()
    }

    private mutating func append(_ field: Range<Int>?, of bytes: Span<UInt8>) {
        guard let field else { return content.append(littleEndian: UInt32.max) }
        content.append(littleEndian: UInt32(field.count))
        content.append(bytes.extracting(field))
    }
}
