import Bytes
import Crypto
import JSON
import Records

/// Recomputes the content digest of stored records (docs/reference/record-format.md#content-digest).
///
/// No leaf covers it, and a wrong one makes a node take a new revision for a repeated post.
struct ContentDigestCheck {
    private let hash: SHA256 = .init()
    private var document: JSONDocument = .init()
    private var content: [UInt8] = []

    /// Whether the stored digest follows from the signed fields. Only audit events have one.
    mutating func matches(_ record: RecordView, in bytes: Span<UInt8>) -> Bool {
        guard record.resource == .auditEvent else { return true }
        content.removeAll(keepingCapacity: true)
        append(record.uniqueID, of: bytes)
        append(record.scriptName, of: bytes)
        append(record.hostName, of: bytes)
        append(record.fileName, of: bytes)
        append(record.startTime, of: bytes)
        append(record.stopTime, of: bytes)
        if let range = record.notes {
            let notes: Span<UInt8> = bytes.extracting(range)
            do { try document.parse(notes) } catch { return false }
            let start: Int = content.count
            content.append(littleEndian: UInt32(0))
            document.appendCanonical(document.root, from: notes, to: &content)
            content.put(littleEndian: UInt32(content.count - start - 4), at: start)
        } else {
            append(nil, of: bytes)
        }
        append(record.updatedIn, of: bytes)
        return hash.hash(content) == bytes.copy(record.digest)
    }

    private mutating func append(_ field: Range<Int>?, of bytes: Span<UInt8>) {
        guard let field else { return content.append(littleEndian: UInt32.max) }
        content.append(littleEndian: UInt32(field.count))
        content.append(bytes.extracting(field))
    }
}
