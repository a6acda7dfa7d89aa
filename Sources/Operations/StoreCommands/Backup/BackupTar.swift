import CommandLine
import ExportFormat
import Linux
import SegmentLog
import Tar

/// Reads the tar that `backup --pipe` writes.
///
/// Only regular files with a backup's own names are unpacked, and without their directories, so
/// no member can write anywhere else.
struct BackupTar {
    private struct Member {
        let directory: String
        let name: String
        let header: TarHeader

        var isOfBackup: Bool {
            header.kind == .file && BackupFiles.isOwn(name)
                && !directory.split(separator: "/").suffix(1).contains { $0.hasPrefix("@") }
        }
    }

    private static let salvage: String =
        "If no copy is intact, unpack it with `tar -xif`, and run `daybook doctor` on that directory"

    private let path: String
    private let scanner: TarScanner<any Error>
    private let malformed: ExitCode

    /// Whether the file is a tar of a backup, rather than an export or anything else.
    static func isBackup(_ path: String) -> Bool {
        do {
            var input = try InputFile(path)
            guard input.size != nil else { return false }
            // Standard input shares its offset with whoever reads it next.
            defer { try? input.rewind() }
            let scanner = TarScanner<any Error> { try input.read(into: &$0, limit: $1) }
            let tar = BackupTar(path: path, scanner: scanner, malformed: .local)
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
        var input = try InputFile(path)
        let scanner = TarScanner<any Error> { try input.read(into: &$0, limit: $1) }
        let tar = BackupTar(path: path, scanner: scanner, malformed: malformed)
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
    private func skipIsHarmless(_ member: Member) throws -> Bool {
        let isHeader: Bool = member.header.kind == .paxHeader && member.header.byteCount <= 4_096
        var text: [UInt8] = []
        try read(member) { if isHeader { text += $0 } }
        // `tar` reads the contents of a directory as further members.
        guard isHeader else {
            return member.header.byteCount == 0
                && (member.isOfBackup || member.header.kind == .directory)
        }
        return !["path=", "size=", "sparse"].contains { word in
            text.indices.contains { text[$0...].starts(with: word.utf8) }
        }
    }

    /// The next header; nil at the end of the archive.
    private func next() throws -> Member? {
        let block = try scanner.next()
        if case .zeros = block { return nil }
        guard case .header(let header) = block else {
            throw CommandFailure(
                malformed,
                "\(path) is neither a backup directory nor a complete tar file. If it is compressed or "
                    + "encrypted, undo that first. \(Self.salvage)")
        }
        let parts = header.path.split(separator: "/")
        return Member(
            directory: parts.dropLast().joined(separator: "/"), name: String(parts.last ?? ""),
            header: header)
    }

    /// Passes the member's contents to `consume` in pieces, and skips its padding.
    private func read(_ member: Member, _ consume: ([UInt8]) throws -> Void) throws {
        guard try scanner.readContents(of: member.header, consume) != .cutOff else {
            throw CommandFailure(
                .refused, "\(path) is cut off: the copy is not complete. \(Self.salvage)")
        }
    }
}
