import Bytes
import CommandLine
import Diagnosis
import Linux
import Server
import StoreCommands

/// The directories in which a host of `serve` keeps its backups. Backups beside an empty data directory
/// show that a store was lost or is not mounted, so such a host founds none.
struct HostBackups {
    private static let standardDirectory: String = "/var/backups/daybook"
    /// Bytes of the timer's settings. A longer file is ignored.
    private static let settingsLimit: Int = 64 * 1_024

    private let root: String
    private let directories: [String]

    /// The directory of the package's timer.
    static var timerDirectory: String {
        let file = try? SmallFile.read("\(HostFiles.directory)/backup.conf", limit: settingsLimit)
        return ServiceSettings.variables(in: file ?? [])["BACKUP_DIRECTORY"] ?? standardDirectory
    }

    init(root: String, _ arguments: Arguments) {
        self.root = root
        var directories: [String] = arguments.value(NightlyBackup.flag.name).map { [$0] } ?? []
        let standard: String = Self.standardDirectory
        if Installation.local.isContainer {
            // Only the image's user can read the image's own, empty directory.
            if BackupLocation.isMountPoint(standard) || (try? SmallFile.names(in: standard)) != nil
            {
                directories.append(standard)
            }
        } else if Environment.value(UnitChoice.variable) != nil || root == HostFiles.data
            || Links.areSame(root, HostFiles.data)
        {
            directories += [Self.timerDirectory, standard]
        }
        self.directories = directories.filter { !$0.isEmpty }
    }

    /// The first directory that has backups, or whose disk is not mounted; nil if there is none.
    /// Throws if one cannot be read.
    func find() throws -> String? {
        try directories.first { directory in
            guard let layout = try? StoreLayout(directory) else {
                throw unknown("\(directory) cannot be read. Let the server's user read it")
            }
            if case .new = layout { return false }
            return true
        }
    }

    /// Throws, with the remedies, unless the host has no backups.
    func checkBeforeFounding() throws {
        guard let directory = try find() else { return }
        if case .missing(let problem) = try StoreLayout(directory), problem.isUnmounted {
            throw unknown("the disk of \(directory) is not mounted. Mount it")
        }
        let newest = NightlyBackup.newest(in: directory).map {
            " until \($0.createdAt.prefix(19))Z"
        }
        let restore =
            "restore \(ShellWord.quoted(directory)) --data \(ShellWord.quoted(root)) "
            + "--replace --keep-tokens"
        let isContainer: Bool = Installation.local.isContainer
        throw NodeFailure(
            "\(root) has no store, but \(directory) has backups\(newest ?? ""), so no new store is "
                + "created. If the store is on another disk or volume, mount that at \(root). "
                + "If it is lost, run `daybook \(restore)`"
                + (isContainer ? " in a container with the same volumes" : "")
                + ", unless other hosts of its cluster still run: then let this host join them again. "
                + "To start without the old events, move everything in \(directory) elsewhere"
                + (isContainer ? ", or mount a new volume there" : ""))
    }

    private func unknown(_ cause: String) -> NodeFailure {
        NodeFailure(
            "\(root) has no store, and none is created while this host may have backups of one: "
                + "\(cause), or name another directory for the backups")
    }
}
