package import Bytes
import Crypto
import JSON
package import Records
import SegmentLog

/// Committed entries that follow a dated backup: one line of JSON, and then the entries as the nodes
/// store them. docs/reference/backups.md describes the format.
package struct TailPiece: Sendable {
    /// Why bytes are not the piece that their name promises.
    package enum Defect: Error, Equatable, Sendable {
        case changed
        case malformed
        case newer

        package var text: String {
            switch self {
            case .changed: "its bytes do not have the digest in its name"
            case .malformed: "it is not a piece of this log at this place"
            case .newer: "a later release wrote it"
            }
        }
    }

    /// A signed note, and the log's key at that time. The backup of an empty log has neither.
    package struct SignedCheckpoint: Equatable, Sendable {
        package let note: String
        package let key: String

        package init(note: String, key: String) { (self.note, self.key) = (note, key) }
    }

    private static let format: UInt64 = 1
    /// Bytes of the longest piece of `backup --follow` that is read. A longer one counts as damaged.
    package static let byteLimit: Int = 64 << 20

    package let name: PieceName
    package let bytes: [UInt8]
    package let clusterID: Identifier
    /// At least one, without a gap. Their bytes end the piece.
    package let entries: [EntryHeader]
    /// The log's newest signed checkpoint, if the piece reaches that far.
    package let checkpoint: SignedCheckpoint?

    package var last: EntryHeader { entries[entries.count - 1] }
    /// The offset of the first entry in `bytes`.
    var bodyOffset: Int { bytes.count - entries.reduce(0) { $0 + $1.byteCount } }

    /// Makes the piece after `previous`. `body` has at least one entry.
    package init(
        of body: [UInt8], in clusterID: Identifier, after previous: Digest,
        checkpoint: SignedCheckpoint?
    )
        throws(Defect)
    {
        let entries = try Self.entries(in: body, from: 0)
        guard let first = entries.first, let last = entries.last else { throw .malformed }
        let line: JSONObject = [
            "format": Self.format, "cluster_id": "\(clusterID)", "first_index": first.index.value,
            "last_index": last.index.value, "next_sequence": last.nextSequence.value,
            "previous": "\(previous)", "checkpoint": checkpoint?.note, "key": checkpoint?.key,
        ]
        let bytes = line.jsonLine + body
        name = PieceName(
            lastIndex: last.index.value, previous: previous, digest: Digest(SHA256().hash(bytes)))
        (self.bytes, self.clusterID) = (bytes, clusterID)
        (self.entries, self.checkpoint) = (entries, checkpoint)
    }

    /// Reads a stored piece, and checks it against its name.
    package init(_ bytes: [UInt8], named name: PieceName) throws(Defect) {
        guard Digest(SHA256().hash(bytes)) == name.digest else { throw .changed }
        guard let end = bytes.firstIndex(of: 0x0A),
            let line = try? JSONAnswer(parsing: Array(bytes[..<end])),
            case let root = line.document.root, let format = UInt64(line.text("format", root))
        else { throw .malformed }
        guard format <= Self.format else { throw .newer }
        let entries = try Self.entries(in: bytes, from: end + 1)
        guard format == Self.format, let first = entries.first, let last = entries.last,
            let clusterID = Identifier(line.text("cluster_id", root)),
            UInt64(line.text("first_index", root)) == first.index.value,
            UInt64(line.text("last_index", root)) == last.index.value,
            UInt64(line.text("next_sequence", root)) == last.nextSequence.value,
            line.text("previous", root) == "\(name.previous)", name.lastIndex == last.index.value
        else { throw .malformed }
        (self.name, self.bytes, self.clusterID, self.entries) = (name, bytes, clusterID, entries)
        checkpoint = line.optionalText("checkpoint", root).map {
            SignedCheckpoint(note: $0, key: line.text("key", root))
        }
    }

    /// The entries from `start` to the end of `bytes`. Each has its checksum, and follows the one before.
    package static func entries(in bytes: [UInt8], from start: Int) throws(Defect) -> [EntryHeader]
    {
        var entries: [EntryHeader] = []
        var offset = start
        while offset < bytes.count {
            guard let entry = try? EntryHeader(verifying: bytes.span, at: offset),
                entry.kind != .pruned, entries.isEmpty || entry.follows(entries.last)
            else { throw .malformed }
            entries.append(entry)
            offset += entry.byteCount
        }
        return entries
    }
}
