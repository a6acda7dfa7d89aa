import Bytes
import CommandLine
import Diagnosis
import Enrolment
import Linux
import Records
import Restoration
import SegmentLog
import Server
import StoreCommands

/// The directories and buckets in which a host of `serve` keeps its backups. Backups beside an empty data directory
/// show that a store was lost or is not mounted, so such a host founds none.
struct HostBackups: Sendable {
    private typealias FoundBackup = (
        marker: BackupMarker, pieces: (nextSequence: UInt64, time: Timestamp)?
    )

    private static let standardDirectory: String = "/var/backups/daybook"
    /// Bytes of the timer's settings. A longer file is ignored.
    private static let settingsLimit: Int = 64 * 1_024

    private let root: String
    let places: [String]

    /// The directory of the package's timer.
    static var timerDirectory: String { timerVariables["BACKUP_DIRECTORY"] ?? standardDirectory }

    private static var timerVariables: [String: String] {
        let file = try? SmallFile.read("\(HostFiles.directory)/backup.conf", limit: settingsLimit)
        return ServiceSettings.variables(in: file ?? [])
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
        places = directories.filter { !$0.isEmpty }
    }

    /// The name of a place in messages. A bucket's URL as it was given may hold a password.
    static func title(of place: String) -> String {
        Bucket.isURL(place) ? (try? bucket(at: place).url) ?? "the bucket" : place
    }

    /// The backup that `restore` would take from a place, with its pieces; nil only if the place was read,
    /// and has no trace of one.
    static func copy(at place: String) -> LogCopy? {
        var copy = LogCopy(Bucket.isURL(place) ? .bucket : .directory, at: title(of: place))
        do {
            guard
                let (marker, pieces) = try copy.kind == .bucket
                    ? inBucket(place) : inDirectory(place)
            else { return nil }
            copy.cluster = marker.clusterID
            copy.nextSequence = pieces?.nextSequence ?? marker.nextSequence
            copy.time = pieces?.time ?? RFC3339.timestamp(marker.createdAt) ?? .absent
        } catch {
            copy.problem = "cannot be read (\(error))"
        }
        return copy
    }

    /// The credentials of the timer's bucket are among its settings, which the server's unit does not load.
    private static func bucket(at url: String) throws -> Bucket {
        let timer = timerVariables
        return try Bucket(url, variables: timer["BACKUP_DIRECTORY"] == url ? timer : [:])
    }

    private static func inBucket(_ url: String) throws -> FoundBackup? {
        let backups = try BucketBackups(bucket(at: url))
        guard !backups.isEmpty else { return nil }
        let chosen = try backups.chosen()
        return (chosen.marker, try backups.end(of: chosen))
    }

    private static func inDirectory(_ path: String) throws -> FoundBackup? {
        switch try StoreLayout(path) {
        case .new: return nil
        case .missing(let problem):
            throw NodeFailure(problem.isUnmounted ? "its disk is not mounted" : problem.text)
        case .found(let found):
            guard let marker = BackupMarker(in: found.disk.path) else {
                throw NodeFailure("its newest backup is incomplete")
            }
            let names = try SmallFile.names(in: found.disk.path).compactMap { PieceName($0) }
            guard let name = names.max() else { return (marker, nil) }
            let bytes = try SmallFile.read(found.file("\(name)"), limit: TailPiece.byteLimit)
            guard let last = try? TailPiece(bytes, named: name).last else {
                throw NodeFailure("its last piece is damaged")
            }
            return (marker, (last.nextSequence.value, last.timestamp))
        }
    }

    /// Throws, with the remedies, unless the host has no backups.
    func checkBeforeFounding() throws {
        guard let copy = places.compactMap(Self.copy).first else { return }
        let directory: String = copy.place
        guard copy.problem.isEmpty else {
            throw NodeFailure(
                "\(root) has no store, and none is created while this host may have backups of one: "
                    + "\(directory) \(copy.problem). Correct that, or name another place for the backups"
            )
        }
        let newest = " until \(RFC3339.text(copy.time).prefix(19))Z"
        let restore =
            "restore \(ShellWord.quoted(directory)) --data \(ShellWord.quoted(root)) "
            + "--replace --keep-tokens"
        let isContainer: Bool = Installation.local.isContainer
        throw NodeFailure(
            "\(root) has no store, but \(directory) has backups\(newest), so no new store is "
                + "created. If the store is on another disk or volume, mount that at \(root). "
                + "If it is lost, run `daybook \(restore)`"
                + (isContainer ? " in a container with the same volumes" : "")
                + ", unless other hosts of its cluster still run: then let this host join them again. "
                + "To start without the old events, move everything in \(directory) elsewhere"
                + (isContainer ? ", or mount a new volume there" : ""))
    }
}
