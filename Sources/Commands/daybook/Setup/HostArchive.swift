import CommandLine
import Linux
import Tar

/// The tar that a host unpacks into `/etc/daybook`.
struct HostArchive {
    private let writer: TarWriter = .init(
        modifiedSeconds: Clock.wallMicroseconds() / 1_000_000, owner: "root")
    private var members: [UInt8] = []

    /// The archive as a file.
    var bytes: [UInt8] { members + TarWriter.end }

    /// Adds a file that only root and its group may read.
    mutating func append(_ name: String, _ contents: [UInt8]) {
        writer.append(contents, named: name, mode: 0o640, to: &members)
    }

    /// One with the authority's certificate and the pairs in `folder`.
    static func certificates(in folder: String, authority: [UInt8]) throws -> HostArchive {
        var archive = HostArchive()
        archive.append("ca.pem", authority)
        for name in try memberNames(in: folder) {
            archive.append(
                name, try SmallFile.read("\(folder)/\(name)", limit: TLSCommand.limit))
        }
        return archive
    }

    /// A larger archive is refused.
    static let byteLimit = 16 << 20

    /// The files of the archive at `path`, by name; `-` is standard input.
    static func files(at path: String) throws -> [String: [UInt8]] {
        let bytes =
            try path == "-"
            ? StandardStream.input.readAll(limit: byteLimit)
            : SmallFile.read(path, limit: byteLimit)
        guard let files = PlainTar.files(in: bytes),
            !files.keys.contains(where: { $0.utf8.contains(UInt8(ascii: "/")) })
        else {
            throw CommandFailure(.local, "\(path) is incomplete, or not a host's archive")
        }
        return files
    }

    /// The certificates and keys in `folder`. Fails if an archive has no room for a name.
    static func memberNames(in folder: String) throws -> [String] {
        let names = try SmallFile.names(in: folder).filter {
            $0.hasSuffix(".pem") || $0.hasSuffix(".key")
        }
        if let name = names.first(where: { $0.utf8.count > TarWriter.nameBytes }) {
            throw CommandFailure(
                .local,
                "\(folder)/\(name) does not fit into the host's archive, where names are limited "
                    + "to \(TarWriter.nameBytes) bytes: rename it and run the command again")
        }
        return names
    }
}
