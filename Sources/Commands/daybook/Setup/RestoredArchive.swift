import Bytes
import Crypto
import Linux
import Records
import SegmentInspection
import SegmentLog
import Server
import StoreCommands
import Tar

/// `restored.tar`, which brings the log of `daybook setup --restore` to every host.
///
/// It unpacks beside the node's directory and never into it, so unpacking it again cannot harm a
/// node. It has no identity: the first start gives it one, and the name of the node's directory.
enum RestoredArchive {
    static let folder: String = RestoredCopy.folder
    static let fileName: String = "restored.tar"
    private static let pieceBytes: Int = 1_024 * 1_024

    /// Moves the files of `directory/restored` into the archive beside it. Durable on return.
    static func pack(in directory: String) throws {
        let path: String = "\(directory)/\(folder)"
        let disk = try DirectoryFiles(path: path)
        let tar = TarWriter(
            modifiedSeconds: Clock.wallMicroseconds() / 1_000_000, owner: HostFiles.user)
        var output = try OutputFile(finishing: "\(directory)/\(fileName)")
        func write(_ bytes: [UInt8]) throws(SystemError) {
            try output.write(bytes, 0..<bytes.count)
        }
        try write(tar.header("\(folder)/", byteCount: 0, mode: 0o700))
        do {
            for name in try disk.list() {
                let size: Int = try disk.byteCount(of: name) ?? 0
                try write(tar.header("\(folder)/\(name)", byteCount: size, mode: 0o600))
                for offset in stride(from: 0, to: size, by: pieceBytes) {
                    try write(disk.read(name, at: offset, count: min(pieceBytes, size - offset)))
                }
                try write(TarWriter.padding(after: size))
                // At once, so that the disk needs room for the log only once.
                try disk.remove(name)
            }
        } catch let error as DiskError { throw SystemError(error, in: path) }
        try write(TarWriter.end)
        try output.finish()
        try Links.removeTree(path)
    }

    /// Verifies the unpacked archive and makes it the node's `directory`. May be run again if it was
    /// interrupted. Durable on return.
    static func install(
        as directory: String, node: NodeID, _ genesis: GenesisFile, at genesisPath: String
    ) throws {
        let parent: String = SmallFile.parent(of: directory)
        let path: String = "\(parent)/\(folder)"
        let unpack: String = "tar -xf \(fileName) -C \(ShellWord.quoted(parent))"
        guard SmallFile.exists(path) else {
            throw NodeFailure(
                "\(genesisPath) belongs to a restore \(genesis.restore ?? ""), and this host does "
                    + "not have its log. Unpack it, and start the node again: \(unpack)")
        }
        do {
            let disk = try DirectoryDisk(path: path)
            let manifest: Manifest = try verify(disk, against: genesis)
            try disk.sync(disk.list())
            try LogKeyFile.copy(beside: genesisPath, to: path)
            try identify(disk, as: node, manifest)
        } catch {
            let cause: any Error = (error as? DiskError).map { SystemError($0, in: path) } ?? error
            throw NodeFailure(
                "\(path) cannot be used: \(cause). Move it away, and unpack it again: \(unpack)")
        }
        do throws(SystemError) { try Links.rename(path, to: directory) } catch {
            throw NodeFailure(
                "\(error). \(directory) must be absent or empty, and not a mount point. If a disk "
                    + "is mounted there, move the files of \(path) into it")
        }
    }

    private static func verify(
        _ disk: DirectoryDisk, against genesis: GenesisFile
    ) throws -> Manifest {
        guard let manifest = try Manifest.load(from: disk, SHA256()) else {
            throw NodeFailure("it has no manifest")
        }
        guard genesis.names(manifest) else {
            throw NodeFailure("it comes from a different restore than the genesis file")
        }
        var damaged: String?
        var verification: Verification<DirectoryDisk> = Verification(disk: disk, isNode: false)
        try verification.run { _ in
        } report: { report in
            if !report.damage.isEmpty { damaged = damaged ?? report.file }
        }
        if let damaged { throw NodeFailure("\(damaged) is missing or damaged") }
        return manifest
    }

    private static func identify(
        _ disk: DirectoryDisk, as node: NodeID, _ manifest: Manifest
    ) throws {
        if let bytes = try disk.contents(of: FileName.identity) {
            guard NodeFiles.identity(bytes)?.nodeID == node else {
                throw NodeFailure("it belongs to another node")
            }
            return
        }
        // An interrupted start may have left these. Without an identity nobody has voted.
        let leftovers: [String] = [FileName.vote, FileName.persist]
        try disk.remove(
            disk.list().filter { leftovers.contains($0) || $0.hasPrefix(FileName.identity) })
        try RestoreSource.identify(disk, as: node, manifest)
    }
}

extension SystemError {
    fileprivate init(_ error: DiskError, in directory: String) {
        self.init(call: "\(error.operation) \(directory)/\(error.file)", code: error.code)
    }
}
