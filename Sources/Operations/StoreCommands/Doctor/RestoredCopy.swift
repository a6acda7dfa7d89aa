import Crypto
import Linux
package import Records
import SegmentLog

/// The folder that `restored.tar` unpacks beside a node's directory.
package enum RestoredCopy {
    package static let folder: String = "restored"

    /// The path of an archive that was unpacked again after the node's first start; nil if there is
    /// none. The log of another cluster, or a directory with an identity, is no leftover.
    package static func leftover(beside directory: String, of cluster: Identifier) -> String? {
        let resolved: String = (try? Paths.resolved(directory)) ?? directory
        return [directory, resolved].map { "\(SmallFile.parent(of: $0))/\(folder)" }.first { path in
            guard !SmallFile.exists("\(path)/\(FileName.identity)"),
                let disk = try? DirectoryDisk(path: path, isReadOnly: true),
                let manifest = try? Manifest.load(from: disk, SHA256())
            else { return false }
            return manifest.clusterID == cluster
        }
    }
}
