import Bytes
import Linux
import Records
import SegmentInspection
import SegmentLog
import Transparency
import TreeFiles

/// `daybook verify DIR --key KEY`: whether a log still has the events that it signed once.
enum TreeCheck {
    /// Where a backup keeps the newest checkpoint that it covers.
    static let checkpointName = "checkpoint"
    /// And the key that it is signed with. Whoever checks a log uses a copy from elsewhere.
    static let keyName = "log.vkey"
    private static let shownRanges = 20

    /// What the files of the tree, and a backup's checkpoint, say of each other.
    static func reports(of directory: InspectedDirectory) throws -> [FileReport] {
        let check: TreeFileCheck
        var names: [String: [UInt8]] = [:]
        do throws(DiskError) {
            check = try TreeFileCheck(on: directory.disk)
            for name in [checkpointName, keyName] {
                names[name] = try directory.disk.contents(of: name)
            }
        } catch { throw directory.failure(error) }
        var reports = check.files.map { file in
            let isDamaged = check.damaged.contains(file.name)
            return FileReport(
                file.name, file.byteCount, "the tree over all events",
                isDamaged ? [Damage(0..<0, "not what the tree's other files say")] : [])
        }
        guard let note = names[checkpointName] else { return reports }
        guard let key = names[keyName] else {
            return reports + [FileReport(keyName, 0, "the log's key", [Damage(0..<0, "missing")])]
        }
        let known = LogKey(String(String(decoding: key, as: UTF8.self).prefix { $0 != "\n" }))
        let isGood = known.map { key in
            (try? Checkpoint(note: String(decoding: note, as: UTF8.self), signedBy: key)) != nil
        }
        reports.append(
            FileReport(
                keyName, key.count, "the log's key",
                isGood == nil ? [Damage(0..<key.count, "no key")] : []))
        reports.append(
            FileReport(
                checkpointName, note.count, "what was signed",
                isGood == false ? [Damage(0..<note.count, "not signed with \(keyName)")] : []))
        return reports
    }

    static func run(
        _ directory: InspectedDirectory, _ arguments: Arguments
    ) throws -> ExitCode {
        let key = try LogKey(flag: arguments.value("key") ?? "")
        let other = try arguments.value("tree").map { try OpenedBackup($0) }
        defer { other?.close() }
        let tree = other?.directory ?? directory
        let path =
            arguments.value("checkpoint") ?? "\(tree.path)/\(tree.prefix)\(checkpointName)"
        let note = try SmallFile.read(path, limit: Checkpoint.longestNote)
        let checkpoint: Checkpoint
        do throws(Checkpoint.Defect) {
            checkpoint = try Checkpoint(note: String(decoding: note, as: UTF8.self), signedBy: key)
        } catch {
            return refuse("\(path): \(InclusionProof.Defect.checkpoint(error).reason)")
        }
        let hashes = StoredHashes(tree.disk)
        var hash = TreeHash()
        guard
            let root = try? hashes.root(size: checkpoint.root.size, &hash),
            root == checkpoint.root.hash
        else { return refuse("the tree in \(tree.path) is not the one that was signed") }
        var comparison = TreeComparison(size: checkpoint.root.size, hashes: hashes)
        do throws(DiskError) {
            for segment in try SegmentFiles(disk: directory.disk).segments {
                let bytes = try directory.disk.contents(of: segment.name) ?? []
                do throws(ReadFailure) {
                    try comparison.compare(bytes.span, from: segment.headerByteCount)
                } catch {
                    return refuse("the tree in \(tree.path) cannot be read: \(error)")
                }
            }
        } catch { throw directory.failure(error) }
        comparison.finish()
        let events = Counted.text(Int(clamping: checkpoint.root.size), "event")
        guard !comparison.changed.isEmpty else {
            StandardStream.output.write(
                "The first \(events) are those that \(checkpoint.origin) signed.\n")
            return .done
        }
        return refuse(
            "of the first \(events) these are not those that were signed:\n"
                + text(comparison.changed))
    }

    private static func text(_ changed: [Range<UInt64>]) -> String {
        list(changed).map { "  " + $0 }.joined(separator: "\n")
    }

    /// The first of these ranges of sequences in words, and how many follow.
    static func list(_ changed: [Range<UInt64>]) -> [String] {
        let shown = changed.prefix(shownRanges).map { range in
            range.count == 1
                ? "\(range.lowerBound)" : "\(range.lowerBound) to \(range.upperBound - 1)"
        }
        let left = changed.count - shown.count
        return shown + (left > 0 ? ["and \(left) more places"] : [])
    }

    private static func refuse(_ reason: String) -> ExitCode {
        StandardStream.output.write("CHANGED  \(reason)\n")
        return .refused
    }
}

extension LogKey {
    /// The value of `--key`.
    init(flag text: String) throws(UsageError) {
        guard let key = LogKey(text) else {
            throw UsageError("--key takes a key as /tlog/vkey says it, not \"\(text)\"")
        }
        self = key
    }
}
