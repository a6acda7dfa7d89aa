import Linux
import Records
import Restoration
import SegmentInspection
import SegmentLog
import Transparency

/// Runs the checks that `StoredFile` lists for a log's files, and collects the damage.
struct FileChecks {
    /// Recovery loads each unarchived segment whole, so it is not tried beside a larger one.
    private static let recoveryBytes: Int = 256 << 20

    private let directory: StoreDirectory
    private var progress: ScanProgress
    private(set) var damaged: [FileReport] = []
    private(set) var fileCount: Int = 0
    /// The reports of archived segments that have their digests, by name.
    private(set) var intact: [String: FileReport]
    /// nil unless every event was read.
    private(set) var validation: EventValidation?
    /// The result of recovery, as a start would get it; nil for a backup, and beside a running node.
    private(set) var recovery: Result<Recovered, RecoveryFailure>?

    var speed: String { progress.speed() }

    init(_ directory: StoreDirectory, byteCount: Int, intact: [String: FileReport]) {
        self.intact = intact
        self.directory = directory
        progress = ScanProgress("verifying", total: byteCount)
    }

    mutating func run(
        isFull: Bool, checksEvents: Bool, isInUse: Bool, trusted: TreeRoot?,
        report: (FileReport) -> Void
    ) throws(DiskError) {
        let place: StoredFile.Place = directory.isBackup ? .backup : .node
        let due = StoredFile.allCases.filter { $0.belongs(in: place) }.map(\.check)
        var reports: [FileReport] = []
        for check in StoredFile.Check.allCases where due.contains(check) {
            switch check {
            case .log: reports += try logReports(isFull: isFull)
            case .tree: if checksEvents { reports += try TreeCheck.treeReports(on: directory.disk) }
            case .backup: reports += try markerReports() + TreeCheck.noteReports(on: directory.disk)
            case .keys: break
            }
        }
        fileCount = reports.count
        damaged = reports.filter { !$0.damage.isEmpty }
        var further = directory.isBackup || isInUse ? [] : try recoveryReports()
        if checksEvents {
            let events = try EventValidation(
                directory.disk, isNode: !directory.isBackup, trusted: trusted)
            further += events.reports + [events.audit.unreadable?.report].compactMap(\.self)
            if let defect = events.pieces?.defect {
                let reason = defect.cause?.text ?? LogDefect.missing.text
                further.append(FileReport(defect.file, 0, "piece", [Damage(0..<0, reason)]))
            }
            fileCount += events.pieces?.count ?? 0
            validation = events
        }
        for found in further where !damaged.contains(where: { $0.file == found.file }) {
            damaged.append(found)
            reports.append(found)
        }
        reports.forEach(report)
    }

    private mutating func logReports(isFull: Bool) throws(DiskError) -> [FileReport] {
        defer { progress.clear() }
        var reports: [FileReport] = []
        var verification = Verification(
            disk: directory.disk, isNode: !directory.isBackup, intact: intact)
        defer { intact = verification.intact }
        if isFull {
            try verification.run(progress: { progress.add($0) }, report: { reports.append($0) })
        } else {
            try verification.runQuickly { reports.append($0) }
        }
        return directory.isBackup ? reports.filter { BackupFiles.isOwn($0.file) } : reports
    }

    /// The file at which a start would stop.
    private mutating func recoveryReports() throws(DiskError) -> [FileReport] {
        for file in try SegmentFiles(disk: directory.disk).segments where !file.isArchived {
            if try directory.disk.byteCount(of: file.name) ?? 0 > Self.recoveryBytes { return [] }
        }
        func report(_ file: String, _ reason: String) -> [FileReport] {
            [FileReport(file, 0, "needed for a start", [Damage(0..<0, reason)])]
        }
        do throws(RecoveryFailure) {
            let recovered = try LogDirectory.inspect(disk: directory.disk)
            if let tail = recovered.faulty { throw .faulty(tail) }
            recovery = .success(recovered)
            return []
        } catch {
            recovery = .failure(error)
            switch error {
            case .disk(let error): throw error
            case .notInitialized: return report(FileName.identity, LogDefect.missing.text)
            case .foreign: return report(FileName.identity, "the log is another cluster's")
            case .corrupt(let file, _, let defect): return report(file, defect.text)
            case .faulty(let tail): return report(tail.file, tail.defect.text)
            }
        }
    }

    /// A backup must reach as far as its last run said.
    private func markerReports() throws(DiskError) -> [FileReport] {
        func report(_ reason: String) -> [FileReport] {
            [FileReport(BackupMarker.name, 0, "what the backup is", [Damage(0..<0, reason)])]
        }
        guard let bytes = try directory.disk.smallFile(BackupMarker.name) else {
            return report(LogDefect.missing.text)
        }
        guard let marker = BackupMarker(bytes) else { return report("not readable") }
        let manifest = try SegmentFiles(disk: directory.disk).manifest
        let (last, next) = (manifest?.lastIndex.value ?? 0, manifest?.nextSequence.value ?? 0)
        if last >= marker.lastIndex, next >= marker.nextSequence,
            manifest?.clusterID == marker.clusterID
        {
            return []
        }
        return report(
            "made through entry \(marker.lastIndex) of cluster \(marker.clusterID), but the "
                + "manifest ends with entry \(last), before sequence \(next)")
    }
}
