import Bytes
import Crypto
import Linux
import Records
import Restoration
import RevisionTables
import SegmentInspection
import SegmentLog
import Transparency
import TreeFiles

/// Chooses the repair of damaged files that keeps the most events. A backup lacks the newest ones,
/// so restoring it comes last.
struct DamageAdvice {
    static let scrubbing: String =
        "To have that done now, restart it with its usual user and settings and the flag below; for "
        + "a service, put DAYBOOK_SCRUB_PERIOD_S=1 into its file in /etc/daybook. Remove the "
        + "setting when this check passes."

    private let directory: StoreDirectory
    private let checks: FileChecks
    private let files: SegmentFiles
    private let setup: StoredSetup?
    private let isInUse: Bool
    /// A backup that the user has named, which need not be on record.
    private let given: OpenedBackup?

    init(
        _ directory: StoreDirectory, _ checks: FileChecks, _ setup: StoredSetup?, isInUse: Bool,
        given: OpenedBackup?
    ) throws(DiskError) {
        self.given = given
        self.directory = directory
        self.checks = checks
        self.setup = setup
        self.isInUse = isInUse
        files = try SegmentFiles(disk: directory.disk)
    }

    static func replacement(of root: String, from source: String) -> String {
        "daybook restore \(ShellWord.quoted(source)) --data \(ShellWord.quoted(root)) --replace "
            + "--keep-tokens"
    }

    /// A command that makes a new file, off any bad block, for the owner of its directory.
    static func copy(_ source: String, to path: String) -> String {
        let target = ShellWord.quoted(path)
        return "install -m 600 \(ShellWord.quoted(source)) \(target) && chown "
            + "--reference=\(ShellWord.quoted(SmallFile.parent(of: path))) \(target)"
    }

    func problems() -> [StoreProblem] {
        let damaged = checks.damaged
        if directory.isBackup { return damaged.isEmpty ? [] : [forBackup(damaged)] }
        // A renamed segment also looks like a lost one, so nothing is given up before this is settled.
        if let stray = damaged.first(where: \.isStray) { return [forStray(stray.file)] }
        let groups = Dictionary(grouping: damaged, by: remedy)
        let (own, shared) = (groups[.refound] ?? [], groups[.fetch] ?? [])
        let genesis = KeyChecks(directory).genesisFault
        let minor = [
            forLastState ?? groups[.rebuild].map(forDerived),
            forLastState == nil ? groups[nil].map(forHarmless) : nil,
            groups[.copy].map(forManifest), forLeftover,
        ]
        .compactMap(\.self)
        guard genesis != nil || !own.isEmpty || !shared.isEmpty else { return minor }
        let members = setup?.members ?? []
        let problem = own.isEmpty && shared.isEmpty ? genesis ?? "" : describe(own + shared)
        let name =
            own.contains { $0.file == FileName.identity } ? "identity-missing" : "files-damaged"
        let advice: (meaning: String, command: String)
        var notes: [StoreProblem] = []
        if members.count > 1
            || members.isEmpty && (directory.serveRoot == nil || directory.memberRoot != nil)
        {
            if own.isEmpty, shared.isEmpty { return forMemberGenesis(problem) + minor }
            let peers = PeerAdvice(directory: directory, members: members)
            advice = own.isEmpty && !isEdited ? peers.fetch(isAtStart: !opens) : peers.rejoin
            if own.isEmpty, !isEdited { notes = forSharedDamage(shared, members) }
        } else {
            advice = preferringRepair(
                to: withoutPeers(shared, canRun: own.isEmpty && genesis == nil, members.first))
        }
        // Index and tree help to salvage damaged segments, so nobody is told to remove them now.
        return [
            StoreProblem(
                .failure, name: name, problem, meaning: advice.meaning, command: advice.command)
        ] + notes
    }

    /// False if recovery is known to stop.
    private var opens: Bool {
        if case .failure = checks.recovery { false } else { true }
    }

    /// Whether segments with valid checksums contradict the tree or the removal records.
    private var isEdited: Bool {
        guard let validation = checks.validation else { return false }
        return checks.damaged.contains(where: validation.reports.contains)
    }

    /// nil if the node needs no help.
    private func remedy(for report: FileReport) -> StoredFile.Remedy? {
        if case .failure(.corrupt(report.file, _, _)) = checks.recovery { return .refound }
        if case .failure(.foreign) = checks.recovery { return .refound }
        // Recovery cuts off a write that was never acknowledged, and whatever follows it.
        if case .success = checks.recovery, !isEdited,
            files.segment(named: report.file)?.isLast == true
        {
            return nil
        }
        let remedy = StoredFile(named: report.file)?.remedy
        if StoredFile(named: report.file) == .state, !directory.has(report.file) { return nil }
        return remedy == .copy && files.manifest == nil ? .refound : remedy
    }

    private func describe(_ reports: [FileReport]) -> String {
        guard let first = reports.first else { return "" }
        let reason = first.damage.first.map { SegmentVerifyCommand.text($0) } ?? ""
        let count = Set(reports.map(\.file)).count
        return "\(directory.origin ?? directory.disk.path)/\(first.file) is "
            + (first.damage.first?.reason == LogDefect.missing.text
                ? "missing" : "damaged (\(reason))")
            + (count > 1 ? ", and \(count - 1) more." : ".")
    }

    private func words(_ names: [String]) -> String {
        names.map { ShellWord.quoted(directory.file($0)) }.joined(separator: " ")
    }

    // MARK: Files without events

    /// A separate node does not read the genesis.
    private func forMemberGenesis(_ fault: String) -> [StoreProblem] {
        guard let root = directory.memberRoot else { return [] }
        return [
            StoreProblem(
                .failure, fault,
                meaning:
                    "No event is affected. GENESIS stands for a copy of that file from another member.",
                command: Self.copy("GENESIS", to: "\(root)/\(StoredFile.genesisName)"))
        ]
    }

    private func forStray(_ name: String) -> StoreProblem {
        StoreProblem(
            .failure, "\(directory.file(name)) is not one of Daybook's files.",
            meaning:
                "Daybook does not start beside it. Move it out of the directory, or give it back "
                + "its name if it was renamed.",
            command: "ls -l \(ShellWord.quoted(directory.disk.path))")
    }

    /// A running node has the state in memory, and needs a table of it to start again.
    private var forLastState: StoreProblem? {
        let reports = checks.damaged.filter { StoredFile(named: $0.file) == .state }
        guard isInUse, !reports.isEmpty, let manifest = files.manifest,
            manifest.firstSegmentNeedingState != nil,
            manifest.segments.suffix(StateTableFile.keptCount).allSatisfy({
                (try? StateTableFile.load($0, from: directory.disk, SHA256())) == nil
            })
        else { return nil }
        return StoreProblem(
            .failure, describe(reports),
            meaning:
                "Do not stop Daybook: it cannot start without an intact .state file. A backup "
                + "makes it write a new one. BACKUP stands for a new directory.",
            command: "daybook backup BACKUP")
    }

    private func forHarmless(_ reports: [FileReport]) -> StoreProblem {
        StoreProblem(
            .note, describe(reports),
            meaning: "No acknowledged event is affected, and Daybook repairs this while it runs.",
            command: "")
    }

    private func forDerived(_ reports: [FileReport]) -> StoreProblem {
        let names = reports.map(\.file)
        // The head makes a node trust the tree's other files.
        let head = names.contains(where: FileName.isTree) ? [FileName.treeHead] : []
        return StoreProblem(
            .note, describe(reports),
            meaning:
                "No event is affected, and Daybook makes such files again. Stop Daybook, delete "
                + "them, and start it.", command: "rm -f \(words(Set(names + head).sorted()))")
    }

    private func forManifest(_ reports: [FileReport]) -> StoreProblem {
        let copy = reports.contains { $0.file == FileName.manifest(0) } ? 0 : 1
        return StoreProblem(
            .failure, describe(reports),
            meaning:
                "No event is affected. Stop Daybook, and replace the file with its other copy.",
            command: Self.copy(
                directory.file(FileName.manifest(1 - copy)),
                to: directory.file(FileName.manifest(copy))))
    }

    /// An older generation of an archived segment. A running node removes its own.
    private var forLeftover: StoreProblem? {
        let old = files.others.filter { name in
            guard let place = FileName.segment(named: name) else { return false }
            let current = files.segments.last { $0.firstIndex <= place.firstIndex }
            return place.generation < current?.generation ?? 0
        }
        guard !isInUse, let first = old.first else { return nil }
        return StoreProblem(
            .note, "\(directory.file(first)) was replaced by a compaction or an erasure.",
            meaning: "It is no part of the log, and may hold erased text.",
            command: "rm \(words(old))")
    }

    // MARK: Events without another copy

    /// How many events a restore would lose, and the flag that it needs; nil if it cannot work.
    private var loss: (text: String, flag: String)? {
        guard let loss = setup?.loss else { return nil }
        guard !loss.isEmpty else {
            let isEndUnknown = checks.damaged.contains { $0.file == FileName.persist }
            return (
                isEndUnknown
                    ? "The stored events are readable, but nothing proves that none is missing at the end."
                    : "All events are readable.", ""
            )
        }
        return ("\(loss.summary).", " --drop-damaged")
    }

    private func forSharedDamage(_ reports: [FileReport], _ members: [Member]) -> [StoreProblem] {
        guard reports.contains(where: { files.segment(named: $0.file)?.isArchived == true }),
            loss?.flag != "",
            let repair = try? BackupRepair(directory, damaged: checks.damaged, setup)
        else { return [] }
        let advice = SharedDamageAdvice(
            directory: directory, members: members, repair: repair, earlier: earlierBackup(repair))
        return [advice.problem]
    }

    /// A backup from before the damaged segment was rewritten: one on record, or else the given one.
    private func earlierBackup(_ recorded: BackupRepair) -> String? {
        guard recorded.earlier == nil, let given else { return recorded.earlier }
        let repair = try? BackupRepair(
            directory, damaged: checks.damaged, setup, given: given.directory.path)
        return repair?.earlier.map { given.directory.origin ?? $0 }
    }

    /// No command gives events up while a backup has them, or may.
    private func preferringRepair(
        to last: (meaning: String, command: String)
    ) -> (meaning: String, command: String) {
        guard !isEdited, let repair = try? BackupRepair(directory, damaged: checks.damaged, setup)
        else { return last }
        if repair.canHelp {
            return (
                (loss?.text ?? "The file may have been edited, so keep a copy as evidence.")
                    + " The command repairs it from a backup, and gives nothing up"
                    + (loss?.flag.isEmpty == false ? ", unlike drop-damaged." : "."), repairCommand
            )
        }
        if let backup = earlierBackup(repair), let loss, !loss.flag.isEmpty {
            let restore = Self.replacement(of: directory.serveRoot ?? directory.home, from: backup)
            return (
                "\(loss.text) A backup from before the file's last compaction or erasure has its events under "
                    + "another name. To keep them, stop Daybook, run `\(restore)`, and then the "
                    + "`daybook recover` that it prints. Otherwise give them up. That last resort is `\(last.command)`.",
                ""
            )
        }
        guard !repair.elsewhere.isEmpty, loss?.flag != "" else { return last }
        return (
            "Mount or fetch \(repair.elsewhere.joined(separator: " or ")), which may have the file. "
                + "\(last.meaning) That last resort is `\(last.command)`.", ""
        )
    }

    private var repairCommand: String {
        RepairCommand.text(for: directory.serveRoot ?? directory.disk.path)
    }

    private func withoutPeers(
        _ segments: [FileReport], canRun: Bool, _ member: Member?
    ) -> (meaning: String, command: String) {
        let root = directory.serveRoot ?? directory.home
        guard !isEdited, let loss else {
            return (
                (isEdited ? "Its checksums are valid, so it may have been edited. " : "")
                    + "Stop Daybook, and restore your newest backup, with its path in place of "
                    + "BACKUP. The present files are moved aside.",
                Self.replacement(of: root, from: "BACKUP")
            )
        }
        let archived = segments.compactMap { files.segment(named: $0.file)?.descriptor }
        if canRun, loss.flag.isEmpty, segments.allSatisfy(hasOnlyTableDamage) {
            let server =
                directory.serveRoot.map { "serve --data \(ShellWord.quoted($0))" }
                ?? "node --data \(ShellWord.quoted(directory.disk.path))"
            return (
                "\(loss.text) Daybook repairs the file within a week. \(Self.scrubbing)",
                "daybook \(server) --scrub-period-s 1"
            )
        }
        var meaning = loss.text
        if let search = backupSearch {
            meaning += " \(search)"
            if archived.contains(where: { $0.generation > 0 }) {
                meaning +=
                    " A backup from before its last compaction or erasure has the events under "
                    + "another name: restore that one with --replace, and recover the newer events."
            }
            meaning += " Without the file,"
        } else if KeyChecks(directory).genesisFault != nil {
            meaning += " Put a copy of the genesis back if you have one. Otherwise"
        } else {
            meaning += memoryRescue + " To go on,"
        }
        var command = Self.replacement(of: root, from: root) + loss.flag
        if canRun, archived.count == segments.count, isInUse || starts(without: archived) {
            let token = ShellWord.quoted("\(root)/\(StoredFile.tokenName)")
            return (
                meaning + " give up the unreadable part for good, while Daybook runs. If it does "
                    + "not start, use `\(command)` instead.",
                "daybook compact --policy drop-damaged --wait"
                    + (directory.serveRoot == nil ? "" : " --token-file \(token)")
            )
        }
        meaning +=
            " stop Daybook, copy the readable events to a new log, and start it. The present files "
            + "are moved aside, and the new log has a new signing key."
        if directory.serveRoot == nil, let member {
            meaning += " The node then needs --data \(root)/node, and gateways \(root)/genesis."
            command += " --members \(ShellWord.quoted("1=\(member.address)"))"
        }
        return (meaning, command)
    }

    /// A running server reads its newest entries from memory. Empty, or begins with a space.
    private var memoryRescue: String {
        guard isInUse, let first = setup?.loss?.gaps.first?.sequences.lowerBound else { return "" }
        return
            " The running server may still have them in memory, so first try `daybook replay --from "
            + "\(first) --out rescued.ndjson`. After the salvage, `daybook append rescued.ndjson --copy "
            + "--no-alerts` with the administrator's token brings them back."
    }

    /// Sealed segments and state tables are the same in every copy of a log.
    private var backupSearch: String? {
        let segments = checks.damaged.map(\.file).filter {
            files.segment(named: $0)?.isArchived == true
        }
        let names = Set(segments + [setup?.loss?.lostState].compactMap(\.self)).sorted()
        guard !names.isEmpty else { return nil }
        return "First look for \(names.prefix(5).joined(separator: ", "))"
            + "\(names.count > 5 ? " and the others" : "") in your backups: an intact file of that name "
            + "brings its content back. "
            + (directory.isBackup
                ? "Copy it here, and check again."
                : "`\(repairCommand) --from BACKUP` takes it from there.")
    }

    /// A compressed segment has its header and its table of chunks twice.
    private func hasOnlyTableDamage(_ report: FileReport) -> Bool {
        report.damage.count == 1 && (try? directory.disk.tableDamage(of: report.file)) != nil
    }

    /// Whether state, index and tree cover the segments, so that a start need not read them.
    private func starts(without segments: [SegmentDescriptor]) -> Bool {
        guard case .success(let recovered) = checks.recovery, let state = recovered.state,
            !checks.damaged.contains(where: { remedy(for: $0) == .rebuild }), setup != nil
        else { return false }
        let hashed = (try? EventHashes.storedRoot(on: directory.disk))?.size ?? 0
        let indexed = ((try? directory.disk.list()) ?? []).compactMap { TableName($0)?.sequences }
        return segments.allSatisfy { segment in
            segment.lastIndex <= state.seal && segment.nextSequence.value <= hashed
                && indexed.contains { $0.contains(segment.firstSequence) }
        }
    }

    private func forBackup(_ reports: [FileReport]) -> StoreProblem {
        let parent = SmallFile.parent(of: directory.disk.path)
        var cure = "copy the damaged files again"
        var renewal =
            Generations.newest(in: parent) == nil
            ? "\(directory.origin == nil ? ShellWord.quoted(directory.path) : "BACKUP") --verify"
            : "\(ShellWord.quoted(parent)) --keep \(Generations.list(parent).count + 1)"
        if let url = directory.origin, Bucket.isURL(url), let slash = url.lastIndex(of: "/") {
            (cure, renewal) = ("make a new backup", ShellWord.quoted(String(url[..<slash])))
        }
        let restore = (isEdited ? nil : loss).map {
            "\($0.text) \(backupSearch.map { $0 + " " } ?? "")If the server is lost, restore with "
                + "`\(Self.replacement(of: "DIR", from: directory.name))\($0.flag)`."
        }
        return StoreProblem(
            .failure, describe(reports),
            meaning: (restore ?? "If the server is lost, restore another backup.")
                + " If it runs, \(cure).", command: "daybook backup \(renewal)"
        )
    }
}
