package import Bytes
import CommandLine
package import Linux
package import Records
package import SegmentLog

/// A genesis file: the genesis entry and, if a restore made the cluster, one line that names it.
///
/// With that line, founders can only be restored from the same backup with the same options. None
/// can be founded empty.
package struct GenesisFile {
    private static let limit: Int = 1_024 * 1_024
    /// Stands in the file while the restore runs.
    package static let unfinishedRestore: String = "that did not finish"

    package let entry: Entry
    package let genesis: Genesis
    /// The text after the word "restore"; nil for a cluster that may begin empty.
    package let restore: String?
    /// The line then begins with "rehearsal". Earlier releases would send, and refuse such a file.
    package var isRehearsal: Bool = false

    private static func prefix(isRehearsal: Bool) -> String {
        isRehearsal ? "\nrehearsal " : "\nrestore "
    }

    package init(_ entry: Entry, restore: String?) throws(ByteDefect) {
        self.entry = entry
        genesis = try Genesis(entry)
        self.restore = restore
    }

    package init(reading path: String) throws {
        let bytes: [UInt8] = try SmallFile.read(path, limit: Self.limit)
        let invalid = CommandFailure(
            .local, "\(path) is not a genesis file: create one with `daybook init cluster`")
        guard let header = try? EntryHeader(verifying: bytes.span, at: 0),
            let entry = try? Entry(verifying: Array(bytes.prefix(header.byteCount)))
        else { throw invalid }
        let rest: ArraySlice<UInt8> = bytes.dropFirst(header.byteCount)
        let isRehearsal = rest.starts(with: Self.prefix(isRehearsal: true).utf8)
        let prefix = Self.prefix(isRehearsal: isRehearsal)
        let line: ArraySlice<UInt8> = rest.dropFirst(prefix.utf8.count).dropLast()
        let isLine: Bool =
            rest.starts(with: prefix.utf8) && rest.last == 0x0A
            && line.allSatisfy { (0x20..<0x7F).contains($0) }
        let restore: String? = isLine ? String(decoding: line, as: UTF8.self) : nil
        guard rest.isEmpty || isLine, let file = try? GenesisFile(entry, restore: restore) else {
            throw invalid
        }
        self = file
        self.isRehearsal = isRehearsal
    }

    package var bytes: [UInt8] {
        entry.bytes
            + (restore.map { Array("\(Self.prefix(isRehearsal: isRehearsal))\($0)\n".utf8) } ?? [])
    }

    /// Durable on return.
    package func write(to path: String) throws(SystemError) {
        try SmallFile.writeDurably(path, bytes, mode: 0o600)
    }

    /// The name of a restore. Its digest covers the backup, the genesis and the options.
    package static func name(size: Sequence, parent: String, _ manifest: Manifest) -> String {
        "of \(Counted.text(size, "event")) of \(parent)" + suffix(of: manifest)
    }

    /// Whether the file names the restore that made this log.
    package func names(_ manifest: Manifest) -> Bool {
        restore?.hasSuffix(Self.suffix(of: manifest)) ?? false
    }

    private static func suffix(of manifest: Manifest) -> String {
        ", digest \(manifest.restoreDigest)"
    }

    /// Throws if a founder of this cluster must not begin with an empty log.
    package func requireEmptyStart(_ path: String) throws {
        guard let restore else { return }
        throw CommandFailure(
            .local,
            "\(path) belongs to a restore \(restore), so a founding node cannot start with an "
                + "empty directory. Restore the node with `daybook restore`, or add it with "
                + "`daybook init node --join`")
    }
}

extension Manifest {
    /// The digest of the segment that records the restore. Valid only right after a restore.
    package var restoreDigest: Digest { segments.last?.digest ?? .zero }
}
