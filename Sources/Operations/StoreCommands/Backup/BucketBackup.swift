import Bytes
import CommandLine
import Crypto
import JSON
package import Records
import SegmentLog

/// The record of one dated backup in a bucket. docs/reference/backups.md describes its format.
package struct BucketBackup: Equatable, Sendable {
    /// A file of the backup, cut into parts. Each part is an object under its digest.
    struct File: Equatable, Sendable {
        /// Parts bound the memory of a transfer, and a file that grows keeps all but its last.
        static let partBytes: Int = 8 << 20

        let name: String
        var byteCount: Int = 0
        /// The SHA-256 of each part, in hexadecimal.
        var digests: [String] = []

        var parts: [(digest: String, byteCount: Int)] {
            digests.enumerated().map { ($1, min(Self.partBytes, byteCount - $0 * Self.partBytes)) }
        }

        /// Whether the file only says which log the backup has, and where it ends.
        var isDescriptive: Bool {
            [.manifest, .checkpoint, .publicKey].contains(StoredFile(named: name))
        }
    }

    /// Bytes of a backup's record in a bucket, enough for a million files. A longer one counts as damaged.
    static let limit: Int = 256 << 20

    package let name: String
    package let marker: BackupMarker
    /// All files but the marker.
    let files: [File]

    package var piecesPrefix: String { Self.piecesPrefix(cluster: marker.clusterID, name: name) }
    var generation: Generation { Generation(name: name, marker: marker) }
    var byteCount: Int { files.reduce(0) { $0 + $1.byteCount } }

    package static func piecesPrefix(cluster: Identifier, name: String) -> String {
        "pieces/\(cluster)/\(name)/"
    }

    static func digest(of bytes: [UInt8]) -> String { Digest(SHA256().hash(bytes)).description }

    var encoded: [UInt8] {
        let list: [JSONObject] = files.map {
            ["name": $0.name, "bytes": $0.byteCount, "parts": $0.digests]
        }
        let head: JSONObject = ["format": 1, "name": name, "files": list]
        let lines = head.jsonLine + marker.encoded
        return lines + Array("\(Self.digest(of: lines))\n".utf8)
    }
}

extension BucketBackup {
    /// nil if the bytes are damaged. Throws if a later release wrote them.
    init?(_ bytes: [UInt8]) throws(CommandFailure) {
        let body = Array(bytes.dropLast(2 * Digest.byteCount + 1))
        let lines = body.split(separator: 0x0A).map { Array($0) }
        guard bytes.dropFirst(body.count).elementsEqual("\(Self.digest(of: body))\n".utf8),
            let head = try? JSONAnswer(lines.first ?? [])
        else { return nil }
        let root = head.document.root
        guard head.text("format", root) == "1" else {
            throw CommandFailure(
                .refused, "a later release has written a backup into the bucket: use that release")
        }
        let files = head.elements("files", root).map {
            File(
                name: head.text("name", $0), byteCount: Int(head.text("bytes", $0)) ?? -1,
                digests: head.texts("parts", $0))
        }
        guard lines.count == 2, let marker = BackupMarker(lines[1]),
            files.allSatisfy(Self.isValid), Set(files.map(\.name)).count == files.count
        else { return nil }
        self.init(name: head.text("name", root), marker: marker, files: files)
    }

    /// Only a backup's own names pass, so that no record can make a reader write elsewhere.
    private static func isValid(_ file: File) -> Bool {
        let count = file.digests.count
        return BackupFiles.isOwn(file.name) && !file.name.utf8.contains(UInt8(ascii: "/"))
            && file.name != BackupMarker.name
            && (max(0, (count - 1) * File.partBytes + 1)...count * File.partBytes)
                .contains(file.byteCount)
    }
}
