import Bytes
package import CommandLine
import Linux
import Records
import Restoration
import SegmentInspection
import Transparency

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
        let inspection = try StoreInspection(backup.directory, .full, trusted: root) {
            guard isJSON else { return }
            StandardStream.output.write(
                SegmentVerifyCommand.json($0, prefix: backup.directory.prefix))
        }
        let found = try inspection.requireFiles()
        guard let validation = found.validation else { preconditionFailure("events were not read") }
        if !isJSON { StandardStream.output.write(text(backup, found, fails: inspection.fails)) }
        (isJSON ? StandardStream.error : .output).write(advice(inspection))
        if let root, validation.audit.contradicted.contains(root) {
            let end = found.damaged.isEmpty ? validation.audit.nextSequence : nil
            change = try TreeCheck.differences(
                of: backup.directory, end: end, from: root, tree: other ?? backup)
        }
        if let change { StandardStream.output.write("\(change)\n") }
        guard change == nil, !inspection.fails else { return .refused }
        if let line = try SavedKeys.verify(backup) {
            (isJSON ? StandardStream.error : .output).write(line)
        }
        return conclude(validation, verified, of: backup, arguments)
    }

    /// A tar that is no backup is a wrong file, and no error of the caller's machine.
    private static func open(_ path: String) throws -> OpenedBackup {
        try OpenedBackup(path, malformed: .refused)
    }

    /// Prints what is proven about a store without damage.
    private static func conclude(
        _ validation: EventValidation, _ verified: TrustedKeys.Verified?, of store: OpenedBackup,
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
            signature = store.directory.isBackup ? .trusted(size: size) : .ofBackup(size: size)
            StandardStream.output.write(
                "The first \(Counted.text(Int(clamping: size), "event")) are those that "
                    + "\(verified.checkpoint.origin) signed.\n"
                    + verified.witnesses.map { "witness: \($0)\n" }.joined())
        }
        let verdict = StoreVerdict(
            validation.audit, signature, otherSignatureCount: verified?.otherSignatureCount ?? 0,
            foreignCount: store.foreignCount)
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

    private static func text(_ backup: OpenedBackup, _ found: FileChecks, fails: Bool) -> String {
        var text = backup.name + (backup.directory.isBackup ? ": a backup" : ": a node's directory")
        if backup.directory.isBackup, let marker = backup.marker {
            text += " of cluster \(marker.clusterID), made \(marker.createdAt): \(marker.events)"
        }
        if let pieces = found.validation?.pieces, pieces.count > 0 {
            text += "\n\(pieces.summary)"
        }
        text += "\n\(Counted.text(found.fileCount, "file")), \(found.speed)\n"
        if found.damaged.isEmpty, !fails { text += "No file is damaged.\n" }
        for report in found.damaged {
            let file = Printable.text(backup.directory.prefix + report.file)
            text += "\nDAMAGED  \(file), \(report.contents)\n"
            for damage in report.damage {
                text += "         \(SegmentVerifyCommand.text(damage))\n"
            }
        }
        return text
    }

    private static func advice(_ inspection: StoreInspection) -> String {
        inspection.problems.map {
            "\n\($0.severity < .failure ? "Note: " : "")\(Printable.text($0.text))\n"
        }.joined() + inspection.unchecked.map { "not checked: \(Printable.text($0))\n" }.joined()
    }
}
