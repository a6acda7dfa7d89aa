import CommandLine
import ExportFormat
import Linux
import SegmentLog
import Tar

/// Reads the tar that `backup --pipe` writes.
///
/// Only regular files with a backup's own names are unpacked, and without their directories, so
/// no member can write anywhere else.
struct BackupTar: ~Copyable {
    private struct Member {
        let directory: String
        let name: String
        let byteCount: Int
        let kind: TarHeader.Kind

        var isOfBackup: Bool {
            kind == .file && BackupFiles.isOwn(name)
                && !directory.split(separator: "/").suffix(1).contains { $0.hasPrefix("@") }
        }
    }

    private static let bufferBytes = 1 << 20
    private static let salvage: String =
        "If no copy is intact, unpack it with `tar -xif`, and run `daybook doctor` on that directory"

    private let path: String
    private var input: InputFile
    private var malformed: ExitCode = .local

    private init(_ path: String) throws(SystemError) {
        self.path = path
        input = try InputFile(path)
    }

    /// Whether the file is a tar of a backup, rather than an export or anything else.
    static func isBackup(_ path: String) -> Bool {
        do {
            var tar = try BackupTar(path)
            guard tar.input.size != nil else { return false }
            // Standard input shares its offset with whoever reads it next.
            defer { try? tar.input.rewind() }
            while let member = try tar.next(), member.name != ProofArchive.proofName {
                if member.isOfBackup { return true }
                try tar.read(member) { _ in }
            }
        } catch {}
        return false
    }

    /// Unpacks into an empty directory. The files are not synced. Returns the number of members that
    /// are no part of a backup, and were skipped.
    static func unpack(_ path: String, into directory: String, malformed: ExitCode) throws -> Int {
        var tar = try BackupTar(path)
        tar.malformed = malformed
        var source: String?
        var foreignCount = 0
        while let member = try tar.next() {
            guard member.isOfBackup, member.name != BackupFiles.lock else {
                if try !tar.skipIsHarmless(member) { foreignCount += 1 }
                continue
            }
            let file = "\(directory)/\(member.name)"
            guard source ?? member.directory == member.directory, !SmallFile.exists(file) else {
                throw CommandFailure(
                    .local, "\(path) holds more than one backup: unpack it, and name one of them")
            }
            source = member.directory
            var output = try OutputFile(creating: file)
            try tar.read(member) { try output.write($0, 0..<$0.count) }
        }
        let required = [BackupMarker.name, FileName.manifest(0)]
        if let absent = required.first(where: { !SmallFile.exists("\(directory)/\($0)") }) {
            throw CommandFailure(
                malformed, "\(path) is not a backup: the tar file lacks `\(absent)`")
        }
        return foreignCount
    }

    /// Skips a member. Directories without contents are harmless, and pax headers that give no other name or size.
    private mutating func skipIsHarmless(_ member: Member) throws -> Bool {
        let isHeader: Bool = member.kind == .paxHeader && member.byteCount <= 4_096
        var text: [UInt8] = []
        try read(member) { if isHeader { text += $0 } }
        // `tar` reads the contents of a directory as further members.
        guard isHeader else {
            return member.byteCount == 0 && (member.isOfBackup || member.kind == .directory)
        }
        return !["path=", "size=", "sparse"].contains { word in
            text.indices.contains { text[$0...].starts(with: word.utf8) }
        }
    }

    /// The next header; nil at the end of the archive.
    private mutating func next() throws -> Member? {
        var header: [UInt8] = []
        while header.count < TarBlock.byteCount,
            try input.read(into: &header, limit: TarBlock.byteCount - header.count)
        {}
        if header.count == TarBlock.byteCount, header.allSatisfy({ $0 == 0 }) { return nil }
        guard let parsed = TarHeader(header) else {
            throw CommandFailure(
                malformed,
                "\(path) is neither a backup directory nor a complete tar file. If it is compressed or "
                    + "encrypted, undo that first. \(Self.salvage)")
        }
        let parts: [Substring] = parsed.path.split(separator: "/")
        return Member(
            directory: parts.dropLast().joined(separator: "/"), name: String(parts.last ?? ""),
            byteCount: parsed.byteCount, kind: parsed.kind)
    }

    /// Passes the member's contents to `consume` in pieces, and skips its padding.
    private mutating func read(_ member: Member, _ consume: ([UInt8]) throws -> Void) throws {
        try read(member.byteCount, consume)
        try read(TarBlock.paddingBytes(after: member.byteCount)) { _ in }
    }

    private mutating func read(_ byteCount: Int, _ consume: ([UInt8]) throws -> Void) throws {
        var remaining = byteCount
        var buffer: [UInt8] = []
        while remaining > 0 {
            buffer.removeAll(keepingCapacity: true)
            guard try input.read(into: &buffer, limit: min(remaining, Self.bufferBytes)) else {
                throw CommandFailure(
                    .refused, "\(path) is cut off: the copy is not complete. \(Self.salvage)")
            }
            remaining -= buffer.count
            try consume(buffer)
        }
    }
}
