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

    /// Whether the key for stored secrets is in the bucket. A process that has saved nothing relies
    /// on the keys that a server has saved there.
    func hasTargetKey(of cluster: Identifier) -> Bool {
        if let saved { return saved.bundle.files[KeyBundle.targetKey] != nil }
        return (try? SavedKeys.list(in: bucket, of: cluster))?.isEmpty == false
    }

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
        let objects = try SavedKeys.list(in: bucket, of: cluster).filter { $0.host == host }
        var opened: [(key: String, bundle: KeyBundle)] = []
        var others: [String] = []
        for object in objects {
            guard let bytes = try object.bytes(in: bucket) else { continue }
            if let bundle = try? KeyBundle.open(bytes, as: object.key, with: [secret]) {
                opened.append((object.key, bundle))
            } else {
                others.append(object.key)
            }
        }
        var bundle = present
        for name in Self.lasting {
            bundle.files[name] = present.files[name] ?? opened.last?.bundle.files[name]
        }
        if bundle == opened.last?.bundle {
            opened.removeLast()
        } else {
            let key = SavedKeys.key(cluster, host: host, number: (objects.last?.number ?? 0) + 1)
            // If the object exists, another process of this host has just saved the same files.
            guard try bucket.put(key, bundle.sealed(under: secret, as: key)) else { return }
        }
        for old in opened { try bucket.delete(old.key) }
        // A run by hand may have a mistyped secret, so only the service ends another one's objects.
        for key in others {
            if BackupRecorder.isService { try bucket.delete(key) }
            warnings.printOnce(
                "\(secret.source) does not open \(bucket.url)/\(key), which "
                    + (BackupRecorder.isService
                        ? "is now replaced. A restore needs the present secret"
                        : "stays. Check the secret, or delete that object if its secret is no longer used")
            )
        }
    }

    private func warn(_ text: String) {
        warnings.printOnce(
            "this process uploads no keys and settings to \(bucket.url), and any that are there stay: \(text)"
        )
    }
}
