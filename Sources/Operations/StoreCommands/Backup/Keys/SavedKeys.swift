import CommandLine
import Diagnosis
import Linux
package import Records

/// A bucket's keys are damaged, or encrypted under another secret.
package struct KeysUnreadable: Error, CustomStringConvertible {
    package let description: String
}

/// The keys and settings that a bucket has for one cluster.
package struct SavedKeys {
    /// One upload of one host.
    struct Object {
        let key: String
        let host: String
        let number: UInt32
        let savedAt: Timestamp

        /// nil if its host has just replaced it.
        func bytes(in bucket: Bucket) throws -> [UInt8]? {
            try bucket.get(key, limit: KeyBundle.byteLimit)
        }
    }

    /// The newest upload that the secret opens. All hosts have the same keys.
    package let keys: KeyBundle
    package let savedAt: Timestamp
    /// The upload of a host with this one's name, or else `keys`.
    package let settings: KeyBundle
    package let settingsHost: String

    static func key(_ cluster: Identifier, host: String, number: UInt32) -> String {
        "keys/\(cluster)/\(host)/\(number)"
    }

    /// Each host's objects are in the order of their upload.
    static func list(in bucket: Bucket, of cluster: Identifier) throws -> [Object] {
        try bucket.list("keys/\(cluster)/").compactMap { object -> Object? in
            let parts = object.key.split(separator: "/")
            guard parts.count == 4, let number = UInt32(parts[3]), number < .max else { return nil }
            return Object(
                key: object.key, host: String(parts[2]), number: number, savedAt: object.modifiedAt)
        }.sorted { ($0.host, $0.number) < ($1.host, $1.number) }
    }

    private static func newestFirst(in bucket: Bucket, of cluster: Identifier) throws -> [Object] {
        try list(in: bucket, of: cluster)
            .sorted { ($0.savedAt, $0.host, $0.number) > ($1.savedAt, $1.host, $1.number) }
    }

    /// Opens the keys that belong to the backup at `url`; nil if the bucket has none. Throws if it
    /// has some, and none can be opened.
    package static func open(at url: String) throws -> SavedKeys? {
        let backups = try BucketBackups(url)
        return try open(in: backups.bucket, of: try backups.chosen().marker.clusterID)
    }

    private static func open(in bucket: Bucket, of cluster: Identifier) throws -> SavedKeys? {
        let (secrets, ownHost) = (try KeySecret.all(), BackupRecorder.host)
        var opened: [(object: Object, bundle: KeyBundle)] = []
        var problems: [String] = []
        for object in try newestFirst(in: bucket, of: cluster)
        where opened.isEmpty || object.host == ownHost && opened.last?.object.host != ownHost {
            let bytes = try object.bytes(in: bucket) ?? []
            do {
                opened.append((object, try KeyBundle.open(bytes, as: object.key, with: secrets)))
            } catch let defect as KeyBundle.Defect {
                problems.append(text(defect, of: object, in: bucket, secrets))
            }
        }
        guard let newest = opened.first, let own = opened.last else {
            guard let problem = problems.first else { return nil }
            throw KeysUnreadable(description: problem)
        }
        for problem in problems { Warnings.print("daybook: warning: \(problem)") }
        return SavedKeys(
            keys: newest.bundle, savedAt: newest.object.savedAt, settings: own.bundle,
            settingsHost: own.object.host)
    }

    /// Checks every object, and returns a line for `verify` and `doctor`; nil if there is none.
    /// Throws if one is damaged, or if this process has a secret that opens none.
    private static func check(in bucket: Bucket, of cluster: Identifier) throws -> String? {
        let (objects, secrets) = (try newestFirst(in: bucket, of: cluster), try KeySecret.all())
        guard let newest = objects.first else { return nil }
        var (good, closed) = ([Object](), [String]())
        for object in objects {
            // Its host has just replaced an object that is gone.
            guard let bytes = try object.bytes(in: bucket) else { continue }
            do {
                _ = try KeyBundle.open(bytes, as: object.key, with: secrets)
                good.append(object)
            } catch KeyBundle.Defect.otherSecret {
                if secrets.isEmpty { good.append(object) } else { closed.append(object.key) }
            } catch let defect as KeyBundle.Defect {
                throw KeysUnreadable(description: text(defect, of: object, in: bucket, secrets))
            }
        }
        guard let last = good.first else {
            guard !closed.isEmpty else {
                throw CommandFailure(
                    .notReady, "the keys in \(bucket.url) changed while they were read: try again")
            }
            throw KeysUnreadable(description: text(.otherSecret, of: newest, in: bucket, secrets))
        }
        let hosts = Set(good.map(\.host)).sorted().joined(separator: ", ")
        return "the keys and settings of \(hosts), last saved at \(RFC3339.text(last.savedAt)), "
            + (secrets.isEmpty
                ? "not opened without \(KeySecret.variable)" : "which the secret opens")
            + (closed.isEmpty ? "" : ", and under another secret \(closed.joined(separator: ", "))")
    }

    private static func text(
        _ defect: KeyBundle.Defect, of object: Object, in bucket: Bucket, _ secrets: [KeySecret]
    ) -> String {
        let place = "\(bucket.url)/\(object.key)"
        let remedy =
            "Set \(KeySecret.variable) to the secret that \(object.host) had at "
            + "\(RFC3339.text(object.savedAt)), or to its cluster's secret if it had none"
        switch defect {
        case .damaged: return "the keys in \(place) are damaged"
        case .newer: return "a later release wrote the keys in \(place)"
        case .otherSecret where secrets.isEmpty:
            return "the keys in \(place) are encrypted, and no secret is set. \(remedy)"
        case .otherSecret:
            let tried = secrets.map(\.source).joined(separator: " or ")
            return "wrong secret: the keys in \(place) are not encrypted under \(tried). \(remedy)"
        }
    }
}

extension SavedKeys {
    /// The line of `verify` about a backup's keys; nil unless the backup is in a bucket.
    static func verify(_ backup: OpenedBackup) throws -> String? {
        guard let remote = backup.remote else { return nil }
        do {
            let found = try check(in: remote.backups.bucket, of: remote.backup.marker.clusterID)
            return "The bucket has \(found ?? "no keys and settings for this backup").\n"
        } catch let error as KeysUnreadable {
            throw CommandFailure(.refused, "\(error)")
        }
    }

    static func report(in bucket: Bucket, of cluster: Identifier) throws -> DoctorReport {
        let problem: String
        do {
            if let found = try check(in: bucket, of: cluster) {
                return DoctorReport(lookedAt: [found])
            }
            problem = "\(bucket.url) has no keys and settings."
        } catch let error as KeysUnreadable {
            problem = "\(bucket.url) cannot give its keys back: \(error)."
        }
        let finding = Finding(
            name: "keys-unsaved", problem: problem,
            meaning:
                "After a restore, clients would need a new ca.pem, and stored secrets could not be "
                + "read. A backup on a server's host uploads them if \(KeySecret.variable) is set.",
            command: "")
        return DoctorReport(findings: [finding])
    }
}
