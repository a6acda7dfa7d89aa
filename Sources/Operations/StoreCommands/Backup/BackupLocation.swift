import Bytes
import CommandLine
import Linux
import Records

/// Keeps a backup or a new store off the disk that lies under a missing mount.
package enum BackupLocation {
    /// Bytes of a mount table. A longer one is not consulted.
    private static let tableLimit = 16 << 20

    /// The beginning of a URL, such as `ftp://`; nil for a path.
    static func scheme(of path: String) -> String? {
        let first = path.prefix { $0 != "/" }
        guard first.count > 1, first.hasSuffix(":"), path.dropFirst(first.count).hasPrefix("//")
        else { return nil }
        return first + "//"
    }

    /// Refuses a destination that does not mean what its user would expect. `dataDirectory` is one
    /// that has no store yet.
    package static func refuseUnusable(_ path: String, dataDirectory: String? = nil) throws {
        if Bucket.isURL(path) {
            _ = try Bucket(path)
        } else if let scheme = scheme(of: path) {
            throw UsageError(
                "Daybook cannot back up to \(scheme): name a directory, or s3://BUCKET/PREFIX")
        } else if path == "-" {
            throw UsageError(
                "a backup is not written to standard output: name a directory, and add --pipe COMMAND"
            )
        } else if let store = store(around: path, planned: dataDirectory.map(absolute)) {
            throw UsageError(
                "\(path) is inside the data directory \(store), and would be lost with it: back up "
                    + "to a directory outside it, or to s3://BUCKET/PREFIX")
        }
    }

    /// The data directory that holds `path`. A disk that is mounted inside it is not part of it.
    private static func store(around path: String, planned: String?) -> String? {
        var place = absolute(path)
        if place == planned { return place }
        while place != "/", !isMountPoint(place) {
            place = SmallFile.parent(of: place)
            if place == planned { return place }
            guard let found = try? StoreDirectory(place), found.identity != nil else { continue }
            if found.prefix.isEmpty || found.serveRoot == place { return place }
        }
        return nil
    }

    /// The path from the root, without the symbolic links of its existing part.
    private static func absolute(_ path: String) -> String {
        let (existing, missing) = split(path)
        let names = ((try? Paths.resolved(existing)) ?? existing).split(separator: "/")
        return "/" + (names.map(String.init) + missing).joined(separator: "/")
    }

    /// Refuses `path` if it is unusable, or its disk seems not to be mounted.
    ///
    /// `metrics` remember whether an earlier run made a backup there.
    static func validate(_ path: String, metrics: BackupMetrics?) throws {
        try refuseUnusable(path)
        if Bucket.isURL(path) { return }
        if let absent = absentMount(for: path) {
            throw CommandFailure(
                .local,
                "\(path) is below \(absent), which is in /etc/fstab but not mounted. No backup was "
                    + "made: mount it first")
        }
        let (existing, missing) = split(path)
        let isEmpty = (try? SmallFile.names(in: existing))?.isEmpty ?? false
        let resolved = (try? Paths.resolved(existing)) ?? existing
        let advice =
            "Is its disk mounted? No backup was made. To start a new backup there, create the "
            + "directory: sudo install -d -m 700 -o \(SystemUser.effectiveID) "
            + ShellWord.quoted(path)
        if metrics?.previousSuccess != nil, !missing.isEmpty {
            throw CommandFailure(.local, "\(path) held a backup before, and is gone. \(advice)")
        }
        if let metrics, isUnderMount(path, metrics) {
            throw CommandFailure(
                .local,
                "\(path) lacks the last backup that was made there. Is its disk mounted? No backup "
                    + "was made. To use the directory as it is, run: touch \(ShellWord.quoted(path))"
            )
        }
        let holdsMounts =
            ["/mnt", "/media"].contains(resolved)
            || ["/media", "/run/media"].contains(SmallFile.parent(of: resolved))
        if missing.count > 1, existing != ".", isEmpty || holdsMounts, !isMountPoint(existing) {
            throw CommandFailure(
                .local,
                "\(SmallFile.parent(of: path)) does not exist, and \(existing) looks like a mount "
                    + "point. \(advice)")
        }
    }

    /// Whether `path` is a directory on the system's disk that the last backup never reached. Disks
    /// that take turns at one mount point lack that backup too, but are other devices.
    private static func isUnderMount(_ path: String, _ metrics: BackupMetrics) -> Bool {
        guard let last = metrics.previousSuccess, last <= Timestamp.now.microseconds / 1_000_000,
            let status = PathStatus(path), status.modifiedSeconds < last,
            ["/", metrics.file].contains(where: { PathStatus($0)?.device == status.device })
        else { return false }
        // The last one made need not sort last: a lost host's backups may have been copied here.
        let markers = Generations.list(path).map(\.marker) + [BackupMarker(in: path)]
        return markers.allSatisfy { $0?.createdSeconds ?? 0 < last }
    }

    package static func isMountPoint(_ path: String) -> Bool {
        mountPoints(in: "/proc/self/mounts").contains((try? Paths.resolved(path)) ?? path)
    }

    /// The longest part of the path that exists, and the names after it.
    private static func split(_ path: String) -> (existing: String, missing: [String]) {
        var existing = path
        var missing: [String] = []
        while !SmallFile.exists(existing), existing != SmallFile.parent(of: existing) {
            missing.insert(String(existing.split(separator: "/").last ?? ""), at: 0)
            existing = SmallFile.parent(of: existing)
        }
        return (existing, missing)
    }

    /// The innermost mount point of /etc/fstab that holds the path, unless something is mounted there.
    static func absentMount(for path: String) -> String? {
        // Listing the directory triggers an automount, so it comes before the table is read.
        _ = try? SmallFile.names(in: split(path).existing)
        let mounted = mountPoints(in: "/proc/self/mounts")
        guard !mounted.isEmpty else { return nil }
        let full = absolute(path) + "/"
        let holders =
            (mountPoints(in: "/etc/fstab").map { (try? Paths.resolved($0)) ?? $0 } + mounted)
            .filter { $0 != "/" && full.hasPrefix($0 + "/") }
        return holders.max { $0.count < $1.count }.flatMap { mounted.contains($0) ? nil : $0 }
    }

    /// The second column of a table in the format of fstab(5).
    private static func mountPoints(in file: String) -> [String] {
        let bytes = (try? SmallFile.read(file, limit: tableLimit)) ?? []
        return bytes.split(separator: 0x0A).compactMap { line in
            let fields = line.split { $0 == 0x20 || $0 == 0x09 }
            guard fields.count > 2, fields[0].first != UInt8(ascii: "#"),
                fields[1].first == UInt8(ascii: "/")
            else { return nil }
            let parts = String(decoding: unescaped(fields[1]), as: UTF8.self).split(separator: "/")
            return "/" + parts.joined(separator: "/")
        }
    }

    /// Replaces octal escapes, such as `\040` for a space.
    private static func unescaped(_ field: ArraySlice<UInt8>) -> [UInt8] {
        var bytes: [UInt8] = []
        var rest = field
        while let byte = rest.popFirst() {
            if byte == UInt8(ascii: "\\"),
                let value = UInt8(String(decoding: rest.prefix(3), as: UTF8.self), radix: 8)
            {
                bytes.append(value)
                rest = rest.dropFirst(3)
            } else {
                bytes.append(byte)
            }
        }
        return bytes
    }
}
