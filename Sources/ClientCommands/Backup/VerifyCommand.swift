import Bytes
import Linux
import Records
import SegmentInspection
import SegmentLog
import Transparency
import TreeFiles

/// `daybook verify PATH`: whether a backup, a node's directory or a proof is as it was written.
package enum VerifyCommand {
    package static let commands: [Command] = [
        Command(
            words: ["verify"], operands: "PATH", operandCount: 1,
            summary: "check that a backup, a data directory, an export or a proof is intact",
            details: """
                Needs no server and changes nothing. Exits with 1 if the check fails.
                Without --key it finds damage. With --key it also finds deliberate changes, by comparing
                the events with what Daybook signed. Exports (.tar) and proofs always need --key.
                To get the key: curl -H "Authorization: Bearer TOKEN" -o log.vkey ADDRESS/tlog/vkey
                """,
            flags: [
                .json,
                .value("key", "KEY", "Daybook's public key; a server shows it at /tlog/vkey"),
                .value(
                    "checkpoint", "FILE",
                    "signed summary of the events to compare with (default: the backup's)"),
                .value(
                    "tree", "DIR", "compare with what was signed in this backup (default: PATH)"),
            ] + VerifyFlags.all,
            examples: [
                "daybook verify /backup/daybook", "daybook verify /var/lib/daybook/1",
                "daybook verify /var/lib/daybook/1 --tree /backup/daybook --key \"$(cat log.vkey)\"",
                "daybook verify event.tlog-proof --key \"$(cat log.vkey)\"",
                "daybook verify november.tar --key \"$(cat log.vkey)\" --strict",
            ],
            run: run)
    ]

    static func run(_ arguments: Arguments) throws -> ExitCode {
        let path = arguments.positional[0]
        if let code = try FileVerification.run(path, arguments) { return code }
        try VerifyFlags.refusePeriod(arguments)
        let hasKeys = arguments.value("key") != nil || !arguments.all("witness").isEmpty
        if !hasKeys { try VerifyFlags.refuseCheckpointWithoutKey(arguments) }
        let keys = hasKeys ? try VerifyFlags.keys(arguments) : nil
        let backup = try open(path)
        defer { backup.close() }
        let other = keys == nil ? nil : try arguments.value("tree").map(open)
        defer { other?.close() }
        var verified: TrustedKeys.Verified?
        var change: String?
        if let keys {
            let note = try TreeCheck.note(arguments, of: other ?? backup)
            do throws(ProofError) { verified = try keys.verify(note: note.bytes) } catch {
                let log = TrustedKeys(log: keys.log)
                let isSigned = (try? log.verify(note: note.bytes)) != nil
                change = "\(isSigned ? "UNWITNESSED" : "CHANGED")  \(note.name): \(error.reason)"
            }
        }
        let root = verified?.checkpoint.root
        let isJSON = arguments.isSet("json")
        let found = try examine(backup.directory, trusted: root, isJSON: isJSON)
        if !isJSON { StandardStream.output.write(text(backup, found)) }
        if let root, found.validation.audit.contradicted.contains(root) {
            let end = found.damaged.isEmpty ? found.validation.audit.nextSequence : nil
            change = try TreeCheck.differences(
                of: backup.directory, end: end, from: root, tree: other ?? backup)
        }
        if let change { StandardStream.output.write("\(change)\n") }
        guard change == nil, found.damaged.isEmpty else { return .refused }
        return conclude(found.validation, verified, foreignCount: backup.foreignCount, arguments)
    }

    /// What is wrong with a backup, after every byte of it was read.
    static func damage(ofBackup path: String) throws -> [FileReport] {
        let directory = try InspectedDirectory(path)
        guard try marker(of: directory) != nil else {
            throw CommandFailure(.local, "\(path) holds no backup")
        }
        return try examine(directory, trusted: nil, isJSON: false).damaged
    }

    /// A tar that is no backup is a wrong file, and no error of the caller's machine.
    private static func open(_ path: String) throws -> OpenedBackup {
        try OpenedBackup(path, malformed: .refused)
    }

    /// Prints what is proven about a store without damage.
    private static func conclude(
        _ validation: EventValidation, _ verified: TrustedKeys.Verified?, foreignCount: Int,
        _ arguments: Arguments
    ) -> ExitCode {
        var signature: StoreVerdict.Signature =
            validation.ownRoot.map { .ownKey(size: $0.size) } ?? .missing
        if let root = verified?.checkpoint.root ?? validation.ownRoot,
            validation.audit.isUnchecked(root)
        {
            signature = .expired(size: root.size)
        } else if let verified {
            let size = verified.checkpoint.root.size
            signature = .trusted(size: size)
            StandardStream.output.write(
                "The first \(Counted.text(Int(clamping: size), "event")) are those that "
                    + "\(verified.checkpoint.origin) signed.\n"
                    + verified.witnesses.map { "witness: \($0)\n" }.joined())
        }
        let verdict = StoreVerdict(
            validation.audit, signature, otherSignatureCount: verified?.otherSignatureCount ?? 0,
            foreignCount: foreignCount)
        let isStrict = arguments.isSet("strict")
        let fails = isStrict && !verdict.gaps.isEmpty
        let text = verdict.text + (fails ? "It fails --strict: not all of it is proven.\n" : "")
        if !arguments.isSet("json") {
            StandardStream.output.write(text)
        } else if isStrict || verified != nil {
            StandardStream.error.write(text)
        }
        return fails ? .refused : .done
    }

    private struct Examination {
        let marker: Marker?
        let validation: EventValidation
        let damaged: [FileReport]
        let fileCount: Int
        let speed: String
    }

    /// Reads every file, and then every event. `isJSON` prints a line for each file.
    private static func examine(
        _ directory: InspectedDirectory, trusted: TreeRoot?, isJSON: Bool
    ) throws -> Examination {
        let marker = try marker(of: directory)
        var damaged: [FileReport]
        var count: Int
        let progress: ScanProgress
        let validation: EventValidation
        do throws(DiskError) {
            (progress, damaged, count) = try verify(directory, isNode: marker == nil, isJSON)
            validation = try EventValidation(
                directory.disk, isNode: marker == nil, trusted: trusted)
        } catch { throw directory.failure(error) }
        func add(_ report: FileReport) {
            if !report.damage.isEmpty { damaged.append(report) }
            guard isJSON else { return }
            StandardStream.output.write(SegmentVerifyCommand.json(report, prefix: directory.prefix))
        }
        let short = try marker.flatMap { try shortfall(of: directory, $0) }
        for report in (short.map { [$0] } ?? []) + (try TreeCheck.reports(of: directory)) {
            count += 1
            add(report)
        }
        let unreadable = validation.audit.unreadable.map { [$0.report] } ?? []
        for report in validation.reports + unreadable {
            if !damaged.contains(where: { $0.file == report.file }) { add(report) }
        }
        return Examination(
            marker: marker, validation: validation, damaged: damaged, fileCount: count,
            speed: progress.speed())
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
                let bytes = try directory.disk.smallFile(BackupMarker.name)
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
            let next = manifest?.nextSequence.value ?? 0
            if last >= marker.lastIndex, next >= marker.nextSequence,
                manifest?.clusterID == marker.clusterID
            {
                return nil
            }
            return FileReport(
                BackupMarker.name, 0, "what the backup is",
                [
                    Damage(
                        0..<0,
                        "made through entry \(marker.lastIndex) of cluster \(marker.clusterID), but "
                            + "the manifest ends with entry \(last), before sequence \(next)")
                ])
        } catch { throw directory.failure(error) }
    }

    private static func text(_ backup: OpenedBackup, _ found: Examination) -> String {
        let (directory, marker, damaged) = (backup.directory, found.marker, found.damaged)
        var text = backup.name + ": "
        switch marker {
        case nil: text += "a node's directory\n"
        case .damaged: text += "a backup\n"
        case .whole(let marker):
            text +=
                "a backup of cluster \(marker.clusterID), made \(marker.createdAt): "
                + "\(marker.events)\n"
        }
        text += "\(Counted.text(found.fileCount, "file")), \(found.speed)\n"
        guard !damaged.isEmpty else { return text + "No file is damaged.\n" }
        for report in damaged {
            let file = Printable.text(directory.prefix + report.file)
            text += "\nDAMAGED  \(file), \(report.contents)\n"
            for damage in report.damage {
                text += "         \(SegmentVerifyCommand.text(damage))\n"
            }
        }
        return text + "\n" + advice(found, directory) + "\n"
    }

    /// What to do about the damaged files.
    private static func advice(_ found: Examination, _ directory: InspectedDirectory) -> String {
        guard found.marker == nil else {
            return "Run `daybook backup --verify` while the cluster is running to copy the damaged "
                + "files again."
        }
        // A tree that intact segments contradict is evidence, and must not be deleted.
        let hasBrokenSegment: Bool = found.damaged.contains {
            FileName.segment(named: $0.file) != nil && !found.validation.reports.contains($0)
        }
        guard hasBrokenSegment || found.validation.audit.contradicted.isEmpty else {
            return "Keep a copy of this directory. Then let the node join its cluster again, or "
                + "`daybook restore` a backup."
        }
        if found.damaged.contains(where: \.isStray) {
            return "Daybook gives no file a name like those marked “stranger”. If one was renamed, "
                + "give it back its name. Move the others out of the directory, and verify again."
        }
        let others: [String] = found.damaged.map(\.file).filter { !isDerived($0) }
        // A start does without a state file if it can, by an older one or by reading the log.
        guard others.allSatisfy({ FileName.state(named: $0) != nil }) else {
            return "Keep a copy of this directory. "
                + DamageAdvice.text(
                    for: others, in: directory.disk.path, on: directory.disk,
                    withPeers: "Let a node with peers join its cluster again.")
        }
        return others.isEmpty
            ? "The damaged files hold no events, and Daybook makes them again. Stop Daybook, "
                + "delete them, and start it."
            : "The damaged files hold no events. Keep a copy of this directory, and restart "
                + "Daybook: it says what to do if it cannot do without them."
    }

    /// Whether a node can always rebuild the file from its segments.
    private static func isDerived(_ file: String) -> Bool {
        file.hasSuffix(".index") || file.hasSuffix(".places") || FileName.isTree(file)
    }
}
