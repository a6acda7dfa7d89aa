import Bytes
package import CommandLine
import Linux
import Restoration
import SegmentInspection
import SegmentLog
import Transparency

// Invariants:
// - nothing is written, and a server may run meanwhile
// - the depth decides which damage is found, and never what is advised about it

/// The one inspection of a data directory or a backup, for the start, `doctor`, `verify` and `backup`.
package struct StoreInspection {
    package enum Depth {
        /// Owners, genesis and keys. The start's own recovery checks the log.
        case start
        /// Everything in a store of up to `quickBytes`. In a larger one: small files, the log's
        /// end, and the headers and sizes of segments, and the rest only if those show damage.
        case quick
        /// Every byte, but no comparison of the events with the tree, and no advice on damage.
        case files
        /// Every byte and every event.
        case full
    }

    /// Bytes of segments that take a few seconds to check in full.
    static let quickBytes: Int = 256 << 20

    /// The most severe first.
    package private(set) var problems: [StoreProblem] = []
    /// nil if the log's files were not read.
    private(set) var files: FileChecks?
    private(set) var setup: StoredSetup?
    /// The parts of the store that were not checked.
    private(set) var unchecked: [String] = []
    /// The command that reads what a quick inspection left out; nil if that read everything.
    package private(set) var unreadHint: String?
    let isInUse: Bool
    private let backup: OpenedBackup?

    var fails: Bool { problems.contains { $0.severity >= .failure } }

    /// `backup`: one that the advice considers beside those on record.
    package init(_ directory: StoreDirectory, _ depth: Depth, backup: OpenedBackup? = nil)
        throws(CommandFailure)
    {
        try self.init(directory, depth, trusted: nil, backup: backup) { _ in }
    }

    /// `trusted`: the root of the caller's own checkpoint. `report` is shown every file that is read.
    /// `intact`: segments that an earlier inspection found to have their digests.
    init(
        _ directory: StoreDirectory, _ depth: Depth, trusted: TreeRoot?,
        backup: OpenedBackup? = nil, intact: [String: FileReport] = [:],
        report: (FileReport) -> Void
    ) throws(CommandFailure) {
        self.backup = backup
        isInUse = directory.isInUse
        let host = try HostChecks(directory, isInUse: isInUse)
        problems = host.problems
        if let first = host.unknown.first {
            let count = Counted.text(host.unknown.count, "file")
            unchecked.append("\(count) that Daybook does not know, such as \(first)")
        }
        if directory.isBackup, Generations.list(directory.path).count > 1 {
            unchecked.append("the older backups. To check one, name its folder")
        }
        if host.isReadable {
            if !directory.isBackup { problems += KeyChecks(directory).problems }
            do throws(DiskError) {
                try read(directory, depth, trusted: trusted, intact: intact, report: report)
            } catch { throw directory.failure(error) }
        } else {
            unchecked.append("the content of the files, which this user cannot read")
        }
        problems.sort { $0.severity > $1.severity }
    }

    /// Fails with the problem that kept the files from being read.
    func requireFiles() throws(CommandFailure) -> FileChecks {
        guard let files else { throw CommandFailure(.local, problems.first?.text ?? "") }
        return files
    }

    private mutating func read(
        _ directory: StoreDirectory, _ depth: Depth, trusted: TreeRoot?,
        intact: [String: FileReport] = [:], report: (FileReport) -> Void
    ) throws(DiskError) {
        let keys = KeyChecks(directory)
        guard depth != .start else { return }
        let byteCount = try SegmentFiles(disk: directory.disk).byteCount(on: directory.disk)
        let isFull = depth != .quick || byteCount <= Self.quickBytes
        var files = FileChecks(directory, byteCount: byteCount, intact: intact)
        try files.run(
            isFull: isFull, checksEvents: isFull && depth != .files, isInUse: isInUse,
            trusted: trusted, report: report)
        if !isFull {
            // The right remedy depends on all of the damage.
            if !files.damaged.isEmpty {
                return try read(directory, .full, trusted: trusted, report: report)
            }
            let hint = "`daybook verify \(ShellWord.quoted(directory.path))` checks every byte"
            unchecked.append("the events in sealed segments. \(hint)")
            unreadHint = hint
        }
        self.files = files
        let readsLog =
            !files.damaged.isEmpty || keys.genesisFault != nil
            || directory.serveRoot != nil && byteCount <= Self.quickBytes
        setup =
            (readsLog
                ? StoredSetup(
                    readingLogOn: directory.disk, isNode: !directory.isBackup,
                    intact: Set(files.intact.keys)) : nil)
            ?? StoredSetup(readingStateOn: directory.disk)
        guard depth != .files else { return }
        problems += try DamageAdvice(directory, files, setup, isInUse: isInUse, given: backup)
            .problems()
        problems += setup.map(keys.unreadableSecrets) ?? []
    }
}
