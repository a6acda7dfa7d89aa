import Crypto
import Linux
import Records
import Restoration
import SegmentInspection
import SegmentLog

// Invariants:
// - a backup is only read, and nothing is taken from it that the store's manifest does not name, so
//   erased events cannot return
// - a file is replaced in one step, so a server may run meanwhile

/// Repairs a store's sealed segments and state tables from backups.
struct BackupRepair {
    /// A restore empties the record of backups, but the package's own directory still has the files.
    private static let packagedDirectory: String = "/var/backups/daybook"

    private let directory: StoreDirectory
    private let files: SegmentFiles
    /// The damaged files that a backup can have.
    private let names: [String]
    /// The directories with the files of single backups, the newest first.
    private let copies: [String]
    /// Backups on record that may have a damaged file, and that this host does not see.
    let elsewhere: [String]
    /// A backup that has a damaged segment's events as they were before a compaction or an erasure.
    let earlier: String?

    /// `given`: a backup, or a directory of dated ones, in place of those on record.
    init(
        _ directory: StoreDirectory, damaged: [FileReport], _ setup: StoredSetup?,
        given: String? = nil
    )
        throws(DiskError)
    {
        let files = try SegmentFiles(disk: directory.disk)
        let segments = damaged.compactMap { files.segment(named: $0.file)?.descriptor }
        let first = segments.map(\.firstSequence.value).min() ?? .max
        let recorded = setup?.backups.successes ?? []
        (self.directory, self.files) = (directory, files)
        names = Set(segments.map(\.file) + [setup?.loss?.lostState].compactMap(\.self)).sorted()
        let places =
            given.map { [$0] } ?? Set(recorded.map(\.directory) + [Self.packagedDirectory]).sorted()
        copies = names.isEmpty ? [] : places.flatMap(Self.backups)
        earlier = copies.first { path in
            guard let saved = Manifest(backup: path), saved.clusterID == files.manifest?.clusterID
            else { return false }
            return segments.contains { !saved.names($0) && $0.firstSequence < saved.nextSequence }
        }
        let isForgotten = setup?.backups.isForgotten == true && !names.isEmpty
        elsewhere =
            isForgotten
            ? ["a backup from before the restore"]
            : recorded.compactMap { report in
                guard let backup = report.success, backup.lastSequence >= first else { return nil }
                if Bucket.isURL(report.destination) {
                    return "\(report.destination) (`daybook repair --from` reads it)"
                }
                if backup.isUploaded { return "the upload of \(report.destination)" }
                return Self.backups(in: report.directory).isEmpty ? report.destination : nil
            }
    }

    private static func backups(in path: String) -> [String] {
        let dated = Generations.list(path).reversed().map { "\(path)/\($0.name)" }
        guard let named = try? StoreDirectory(path).disk.path, !dated.contains(named) else {
            return dated
        }
        return [named] + dated
    }

    var canHelp: Bool { names.contains { (try? repaired($0)) != nil } }

    /// Calls `report` for each file that it has replaced. Durable on return.
    func run(report: (_ name: String, _ isWhole: Bool, _ source: String) -> Void) throws {
        for name in names {
            guard let (bytes, isWhole, source) = try repaired(name) else { continue }
            if try install(bytes, as: name) { report(name, isWhole, source) }
        }
    }

    /// nil unless a backup adds something.
    private func repaired(_ name: String) throws -> (bytes: [UInt8], isWhole: Bool, source: String)?
    {
        let disks = copies.lazy.compactMap { try? DirectoryDisk(path: $0, isReadOnly: true) }
        if let segment = files.manifest?.segments.first(where: {
            FileName.state($0.lastIndex) == name
        }) {
            return disks.compactMap { disk in
                (try? StateTableFile.load(segment, from: disk, SHA256())).map {
                    ($0.bytes, true, disk.path)
                }
            }.first
        }
        guard let file = files.segment(named: name),
            var merge = try SegmentMerge(file, on: directory.disk)
        else { return nil }
        var source: String?
        for disk in disks where !merge.isWhole {
            merge.add(from: disk)
            if merge.hasGained { source = source ?? disk.path }
        }
        return source.map { (merge.bytes, merge.isWhole, $0) }
    }

    /// False if a compaction has replaced the segment meanwhile.
    private func install(_ bytes: [UInt8], as name: String) throws -> Bool {
        let disk = try DirectoryDisk(path: directory.disk.path)
        let segment = files.segment(named: name)?.descriptor
        // A node removes a file of this name that is left over.
        let temporary = name + (segment == nil ? FileName.newSuffix : FileName.fetchedSuffix)
        defer { try? disk.remove(temporary) }
        try disk.createAnew(temporary)
        try disk.write([bytes], to: temporary, at: 0)
        if let segment, directory.has(FileName.compressionMark) {
            _ = try SegmentCompression(of: segment, in: temporary, on: disk).run(isNode: false)
        }
        if SystemUser.isRoot {
            let model =
                directory.has(FileName.identity) ? directory.file(FileName.identity) : disk.path
            try FileOwner(of: model).take(file: directory.file(temporary))
        }
        try disk.rename(temporary, to: name)
        guard let segment, try Manifest.load(from: disk, SHA256())?.names(segment) == false else {
            return true
        }
        try disk.remove(name)
        return false
    }
}
