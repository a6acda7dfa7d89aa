import Bytes
import CommandLine
import Diagnosis
import Linux
import Records
import SegmentLog

/// Reads the keys and settings of the server on this host.
///
/// The peers' authority and the log's signing key are left out: a restored cluster has its own.
package enum HostKeys {
    /// The variables by which `serve` tells its backup where its keys are, and what its settings are.
    package static let dataVariable: String = "DAYBOOK_DATA"
    package static let targetKeyVariable: String = "DAYBOOK_TARGET_KEY"
    package static let settingsVariable: String = "DAYBOOK_SERVE_SETTINGS"
    /// Bytes of a file of keys or settings that goes to a bucket. A larger one is left out, and named in the
    /// bundle.
    private static let fileBytes: Int = 1 << 20

    static var dataDirectory: String {
        [dataVariable, ImageDefaults.dataVariable].compactMap(Environment.value)
            .first { !$0.isEmpty } ?? Installation.serve.dataDirectory
    }

    /// nil if this host has no store of `cluster`.
    static func read(of cluster: Identifier) throws -> KeyBundle? {
        let data = dataDirectory
        guard case .found(let store) = try StoreLayout(data), store.identity?.clusterID == cluster
        else { return nil }
        // Root reads as the service, whose links then lead nowhere else.
        guard SystemUser.isRoot, let owner = SystemUser(id: try SmallFile.owner(of: data)) else {
            return try read(in: data)
        }
        return try owner.impersonate { Result { try read(in: data) } }.get()
    }

    private static func read(in data: String) throws -> KeyBundle {
        let settings = Installation.settingsDirectory
        let isPackaged =
            !Installation.local.isContainer && SmallFile.exists(settings)
            && Links.areSame(data, Installation.serve.dataDirectory)
        let targetKeys =
            [Environment.value(targetKeyVariable)].compactMap(\.self)
            + ([data] + (isPackaged ? [settings] : [])).map {
                TargetKeyPath.standard(genesis: "\($0)/\(StoredFile.genesisName)")
            }
        var bundle = KeyBundle()
        for (name, paths) in [
            (KeyBundle.authorityKey, ["\(data)/\(KeyBundle.authorityKey)"]),
            (KeyBundle.authority, ["\(data)/\(KeyBundle.authority)"]),
            (KeyBundle.targetKey, targetKeys),
        ] {
            guard let path = paths.first(where: SmallFile.exists) else { continue }
            bundle.files[name] = try SmallFile.read(path, limit: fileBytes)
        }
        bundle.files[KeyBundle.variables] = Environment.value(settingsVariable).map {
            Array($0.utf8)
        }
        if isPackaged {
            add(settings, as: String(KeyBundle.settingsPrefix.dropLast()), to: &bundle)
        }
        return bundle
    }

    /// Adds a file, or all below a folder. One stray file must not keep the others out of the bucket.
    private static func add(_ path: String, as name: String, to bundle: inout KeyBundle) {
        do {
            guard KeyBundle.isName(name) else {
                throw UsageError("\(path) has a space in its name, or too long a name")
            }
            guard SmallFile.exists(path + "/.") else {
                bundle.files[name] = try SmallFile.read(path, limit: fileBytes)
                return
            }
            for child in try SmallFile.names(in: path) {
                add("\(path)/\(child)", as: "\(name)/\(child)", to: &bundle)
            }
        } catch {
            bundle.files[KeyBundle.omissions, default: []] += "\(Printable.text("\(error)"))\n".utf8
        }
    }
}
