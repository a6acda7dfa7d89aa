import Bytes
import Linux
import Records
import SegmentInspection
import SegmentLog

/// `daybook verify PATH`: whether a backup, a node's directory or a proof is as it was written.
enum VerifyCommand {
    static func run(_ arguments: Arguments) throws -> ExitCode {
        let path = arguments.positional[0]
        if let code = try ProofCheck.run(path, arguments) { return code }
        if !BackupTar.isBackup(path), let code = try ExportCheck.run(path, arguments) {
            return code
        }
        let backup = try OpenedBackup(path)
        defer { backup.close() }
        let directory = backup.directory
        let isJSON = arguments.isSet("json")
        let marker = try marker(of: directory)
        var damaged: [FileReport] = []
        var count = 0
        let progress: ScanProgress
        do throws(DiskError) {
            (progress, damaged, count) = try verify(directory, isNode: marker == nil, isJSON)
        } catch { throw directory.failure(error) }
        if let marker, let report = try shortfall(of: directory, marker) {
            damaged.append(report)
            count += 1
        }
        for report in try TreeCheck.reports(of: directory) {
            count += 1
            if !report.damage.isEmpty { damaged.append(report) }
            if isJSON {
                StandardStream.output.write(
                    SegmentVerifyCommand.json(report, prefix: directory.prefix))
            }
        }
        for report in try contradictions(in: directory, isNode: marker == nil, besides: damaged) {
            damaged.append(report)
            if isJSON {
                StandardStream.output.write(
                    SegmentVerifyCommand.json(report, prefix: directory.prefix))
            }
        }
        if !isJSON {
            StandardStream.output.write(
                text(
                    backup, marker, damaged, count: count, speed: progress.speed()))
        }
        guard arguments.value("key") != nil else { return damaged.isEmpty ? .done : .refused }
        let code = try TreeCheck.run(directory, arguments)
        return damaged.isEmpty ? code : .refused
    }

    /// What is wrong with a backup, after every byte of it was read.
    static func damage(ofBackup path: String) throws -> [FileReport] {
        let directory = try InspectedDirectory(path)
        guard let marker = try marker(of: directory) else {
            throw CommandFailure(.local, "\(path) holds no backup")
        }
        var damaged: [FileReport] = []
        do throws(DiskError) {
            (_, damaged, _) = try verify(directory, isNode: false, false)
        } catch { throw directory.failure(error) }
        if let report = try shortfall(of: directory, marker) { damaged.append(report) }
        damaged += try TreeCheck.reports(of: directory).filter { !$0.damage.isEmpty }
        return damaged + (try contradictions(in: directory, isNode: false, besides: damaged))
    }

    /// Files whose events contradict the tree or the checkpoint, and are not among `damaged` yet.
    private static func contradictions(
        in directory: InspectedDirectory, isNode: Bool, besides damaged: [FileReport]
    ) throws(CommandFailure) -> [FileReport] {
        let validation: EventValidation
        do throws(DiskError) {
            validation = try EventValidation(directory.disk, isNode: isNode)
        } catch { throw directory.failure(error) }
        var reports = validation.reports
        if let error = validation.unreadable {
            reports.append(FileReport(error.file, 0, "segment", [Damage(0..<0, error.reason)]))
        }
        return reports.filter { report in !damaged.contains { $0.file == report.file } }
    }

    private enum Marker {
        case whole(BackupMarker)
        case damaged(Int)
    }

    /// nil for a node's directory.
    private static func marker(
        of directory: InspectedDirectory
    ) throws(CommandFailure) -> Marker? {
        do throws(DiskError) {
            guard try directory.disk.byteCount(of: FileName.identity) == nil,
                let bytes = try directory.disk.contents(of: BackupMarker.name)
            else { return nil }
            return BackupMarker(bytes).map { .whole($0) } ?? .damaged(bytes.count)
        } catch { throw directory.failure(error) }
    }

    private static func verify(
        _ directory: InspectedDirectory, isNode: Bool, _ isJSON: Bool
    ) throws(DiskError) -> (ScanProgress, [FileReport], Int) {
        var damaged: [FileReport] = []
        var count = 0
        let total = try SegmentFiles(disk: directory.disk).byteCount(on: directory.disk)
        var progress = ScanProgress("verifying", total: total)
        var verification = Verification(disk: directory.disk, isNode: isNode)
        try verification.run {
            progress.add($0)
        } report: { report in
            guard isNode || BackupFiles.isOwn(report.file) else { return }
            count += 1
            if !report.damage.isEmpty { damaged.append(report) }
            if isJSON {
                progress.clear()
                StandardStream.output.write(
                    SegmentVerifyCommand.json(report, prefix: directory.prefix))
            }
        }
        progress.clear()
        return (progress, damaged, count)
    }

    /// A backup must reach as far as its last run said.
    private static func shortfall(
        of directory: InspectedDirectory, _ marker: Marker
    ) throws(CommandFailure) -> FileReport? {
        guard case .whole(let marker) = marker else {
            return FileReport(
                BackupMarker.name, 0, "what the backup is", [Damage(0..<0, "not readable")])
        }
        do throws(DiskError) {
            let manifest = try SegmentFiles(disk: directory.disk).manifest
            let last = manifest?.lastIndex.value ?? 0
            if last >= marker.lastIndex, manifest?.clusterID == marker.clusterID { return nil }
            return FileReport(
                BackupMarker.name, 0, "what the backup is",
                [
                    Damage(
                        0..<0,
                        "made through entry \(marker.lastIndex) of cluster \(marker.clusterID), but "
                            + "the manifest ends with entry \(last)")
                ])
        } catch { throw directory.failure(error) }
    }

    private static func text(
        _ backup: OpenedBackup, _ marker: Marker?, _ damaged: [FileReport], count: Int,
        speed: String
    ) -> String {
        let directory = backup.directory
        var text = backup.name + ": "
        switch marker {
        case nil: text += "a node's directory\n"
        case .damaged: text += "a backup\n"
        case .whole(let marker):
            text +=
                "a backup of cluster \(marker.clusterID), made \(marker.createdAt): "
                + "\(marker.events)\n"
        }
        text += "\(Counted.text(count, "file")), \(speed)\n"
        guard !damaged.isEmpty else { return text + "All of it is as it was written.\n" }
        for report in damaged {
            text += "\nDAMAGED  \(directory.prefix)\(report.file), \(report.contents)\n"
            for damage in report.damage {
                text += "         \(SegmentVerifyCommand.text(damage))\n"
            }
        }
        let advice =
            marker == nil
            ? "The node's archive is the same on every node of its cluster; see "
                + "docs/guides/troubleshooting.md, \"A damaged segment\"."
            : "Run `daybook backup --verify` while the cluster is there: it copies damaged files anew."
        return text + "\n" + advice + "\n"
    }
}
