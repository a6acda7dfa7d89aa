import CommandLine
import Linux
import Records

/// Keeps this host's keys and settings in a bucket, as the one object `keys/CLUSTER/HOST/NUMBER`.
final class KeySaver {
    /// A run that cannot see these files keeps the saved ones, which may be their last copy.
    private static let lasting: [String] = [
        KeyBundle.authorityKey, KeyBundle.authority, KeyBundle.targetKey, KeyBundle.variables,
    ]

    private let bucket: Bucket
    /// The host's files when the bucket was last found to have them.
    private var saved: (cluster: Identifier, bundle: KeyBundle)?
    private var warnings: Warnings = .init()

    init(_ bucket: Bucket) { self.bucket = bucket }

    /// Whether the bucket was found to have this host's key for stored secrets.
    var hasTargetKey: Bool { saved?.bundle.files[KeyBundle.targetKey] != nil }

    /// Saves each change for as long as the process runs. It has a thread of its own, so that it
    /// delays no piece, and a host that is not the writer saves its settings too.
    static func watch(_ url: String, cluster: Identifier, intervalNanoseconds: UInt64) throws {
        _ = try Thread.start(name: "keys") {
            // The thread that writes the pieces reports a bucket that cannot be used.
            guard let saver = try? KeySaver(Bucket(url)) else { return }
            var hasFailed: Bool = false
            while true {
                Thread.sleep(milliseconds: Int32(max(1_000, intervalNanoseconds / 1_000_000)))
                do {
                    try saver.save(cluster: cluster)
                    hasFailed = false
                } catch {
                    if !hasFailed { Warnings.print("daybook: warning: \(saver.failure(error))") }
                    hasFailed = true
                }
            }
        }
    }

    func failure(_ error: any Error) -> String {
        "the keys and settings are not saved in \(bucket.url): \(error)"
    }

    /// Uploads them unless the bucket has the same under the present secret. A repeated call makes
    /// no request while they are unchanged.
    func save(cluster: Identifier) throws {
        guard let secret = try KeySecret.forSaving() else {
            return warn("set \(KeySecret.variable) to have them encrypted and saved")
        }
        guard let present = try HostKeys.read(of: cluster) else {
            return warn(
                "\(HostKeys.dataDirectory) has no store of this cluster. Back up on a server's "
                    + "host, and set \(HostKeys.dataVariable) if its directory is another")
        }
        if let saved, saved.cluster == cluster, saved.bundle == present { return }
        for line in (present.files[KeyBundle.omissions] ?? []).split(separator: 0x0A) {
            let reason = String(decoding: line, as: UTF8.self)
            warnings.printOnce("a file of the settings is not saved: \(reason)")
        }
        try upload(present, under: secret, cluster: cluster)
        saved = (cluster, present)
    }

    private func upload(_ present: KeyBundle, under secret: KeySecret, cluster: Identifier) throws {
        let host = BackupRecorder.host
        var objects = try SavedKeys.list(in: bucket, of: cluster).filter { $0.host == host }
        let previous = try objects.last.flatMap { last in
            try last.bytes(in: bucket).flatMap {
                try? KeyBundle.open($0, as: last.key, with: [secret])
            }
        }
        var bundle = present
        for name in Self.lasting {
            bundle.files[name] = present.files[name] ?? previous?.files[name]
        }
        if bundle == previous {
            objects.removeLast()
        } else {
            let key = SavedKeys.key(cluster, host: host, number: (objects.last?.number ?? 0) + 1)
            // If the object exists, another process of this host has just saved the same files.
            guard try bucket.put(key, bundle.sealed(under: secret, as: key)) else { return }
        }
        // A secret that was replaced must open nothing any more.
        for old in objects { try bucket.delete(old.key) }
    }

    private func warn(_ text: String) {
        warnings.printOnce(
            "the keys and settings are not uploaded to \(bucket.url): \(text)")
    }
}
