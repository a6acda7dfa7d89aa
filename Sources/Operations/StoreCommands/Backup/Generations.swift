import Bytes
import CommandLine
import Crypto
import Linux
import Records
import SegmentLog

/// Which dated backups stay: `7` for the newest seven and the last of each of seven days, or `30d`
/// for all of the last 30 days.
enum Keeping: Equatable, Sendable {
    /// The largest number for `backup --keep`.
    static let limit = 10_000
    private static let standardCount: Int = 14
    case newest(Int)
    case days(Int)

    init(_ text: String) throws(UsageError) {
        let isDays = text.hasSuffix("d")
        guard let number = Int(isDays ? text.dropLast() : text[...]),
            (1...Self.limit).contains(number)
        else {
            throw UsageError(
                "--keep takes 1 to \(Self.limit) backups (such as 14) or days (such as 30d), not "
                    + "\"\(text)\"")
        }
        self = isDays ? .days(number) : .newest(number)
    }

    /// The rule for a run without `--keep`: that of the last run, but no fewer than the standard number.
    init(continuing generations: [Generation], in name: String) throws(CommandFailure) {
        switch generations.last.map(\.marker.keeping) ?? .newest(Self.standardCount) {
        case .newest(let count): self = .newest(max(count, Self.standardCount))
        case .days(let count): self = .days(count)
        case nil:
            throw CommandFailure(
                .local, "\(name) holds dated backups of an earlier release: add --keep once")
        }
    }

    var text: String {
        switch self {
        case .newest(let count): "\(count)"
        case .days(let count): "\(count)d"
        }
    }

    /// Which of these go, the oldest first in `generations`. The newest always stays.
    func superfluous(_ generations: [Generation], now: Timestamp) -> [Generation] {
        switch self {
        case .newest(let count):
            let days = generations.map { $0.marker.createdAt.prefix(10) }
            let lastOfDay = Dictionary(zip(days, days.indices)) { _, later in later }
            let daily = Set(lastOfDay.values.sorted().suffix(count))
            return generations.indices.dropLast(count).filter { !daily.contains($0) }
                .map { generations[$0] }
        case .days(let count):
            let end = RFC3339.text(
                now.advanced(byMicroseconds: -count * 86_400 * 1_000_000))
            // A backup is at least as old as those that continue it, whatever the clock said then.
            let last = generations.lastIndex { $0.marker.createdAt < end }
            return Array(generations.dropLast().prefix(last.map { $0 + 1 } ?? 0))
        }
    }

    /// Those of `superfluous` that are also too old if the clock has jumped forward.
    ///
    /// Age is summed over the gaps between backups. A gap counts for at most twice the usual one, or
    /// for two days if that is more (half of the days to keep, if those are fewer than four).
    func expired(_ generations: [Generation], now: Timestamp) -> [Generation] {
        let candidates = superfluous(generations, now: now)
        guard case .days(let count) = self else { return candidates }
        let day = 86_400 * 1_000_000
        let times = generations.map {
            Int((EventTimes.moment($0.marker.createdAt) ?? now).microseconds)
        }
        let gaps = zip(times, times.dropFirst() + [Int(now.microseconds)]).map { max(0, $1 - $0) }
        // The longest gap may be the jump, and the last one ends now, not with a backup.
        let usual = gaps.dropLast().sorted().dropLast()
        let limit = max(
            usual.isEmpty ? 0 : 2 * usual[usual.count / 2], min(2 * day, count * day / 2))
        var age = gaps.reduce(0) { $0 + min($1, limit) }
        var expired = 0
        while expired < candidates.count, age >= count * day {
            age -= min(gaps[expired], limit)
            expired += 1
        }
        return Array(candidates.prefix(expired))
    }
}

/// One dated backup in a directory of several: a whole backup of its own.
struct Generation: Equatable, Sendable {
    let name: String
    let marker: BackupMarker

    var order: (UInt32, UInt64, String) {
        (marker.series.number, marker.lastIndex, name)
    }
}

/// A directory of dated backups. Files that two of them have in common are one file with two names.
///
/// A new one is made under the name `unfinished`, from links to the files of the newest, and gets its date
/// once every byte was read and found good. `BackupPruning` says when older ones go. No file is ever written in place
/// while another generation has it: `BackupTarget` replaces names.
struct Generations: ~Copyable {
    static let latest = "latest"
    static let unfinished = "unfinished"
    private static let removed = ".removed"

    let path: String
    /// The oldest first, by series and then in the order of the log: clocks may have gone back.
    private(set) var all: [Generation]
    private let lock: DirectoryLock

    init(_ path: String) throws {
        guard BackupMarker(in: path) == nil else {
            throw CommandFailure(
                .local,
                "\(path) holds a single backup: use a separate directory with --keep, such as "
                    + "\(path)-nightly"
            )
        }
        try SmallFile.createDirectory(path)
        try Self.requireReadable(path)
        func isKnown(_ name: String) -> Bool {
            Self.isDated(
                name.hasSuffix(Self.removed) ? String(name.dropLast(Self.removed.count)) : name)
        }
        let own = [
            Self.latest, Self.latest + ".new", Self.unfinished, BackupFiles.lock,
            UnusedBackups.folder,
        ]
        let others = try SmallFile.names(in: path).filter {
            !isKnown($0) && !own.contains($0) && !BackupFiles.isSystemFile($0)
        }
        guard others.isEmpty || !Self.list(path).isEmpty else {
            throw CommandFailure(
                .local, "\(path) contains other files (\(others[0])): use a new or empty directory")
        }
        let lock = try DirectoryLock.waiting(for: path)
        for name in try SmallFile.names(in: path)
        where isKnown(name) && name.hasSuffix(Self.removed) {
            try BackupFiles.remove("\(path)/\(name)")
        }
        self.path = path
        all = Self.list(path)
        self.lock = lock
    }

    /// Throws if this user may not read a dated backup, which `list` would leave out.
    static func requireReadable(_ path: String) throws(CommandFailure) {
        for name in try StoreDirectory.names(in: path) where isDated(name) {
            guard let error = SystemUser.readError(of: "\(path)/\(name)/\(BackupMarker.name)"),
                error.isDenied
            else { continue }
            throw CommandFailure(
                .local,
                "the backup \(path)/\(name) cannot be read (\(error)). Run the command as root, or "
                    + "give the backups to this user: chown -R \(SystemUser.effectiveID) "
                    + ShellWord.quoted(path))
        }
    }

    /// The whole backups in the directory; none where there is no such directory.
    static func list(_ path: String) -> [Generation] {
        let names = (try? SmallFile.names(in: path)) ?? []
        return names.filter(isDated).compactMap { name in
            BackupMarker(in: "\(path)/\(name)").map { Generation(name: name, marker: $0) }
        }.sorted { $0.order < $1.order }
    }

    /// The name of the newest backup in the directory. A later one whose marker is missing or
    /// damaged counts too, so that nobody gets an older state without being told.
    static func newest(in path: String) -> String? {
        let whole = list(path).map(\.name)
        let broken = ((try? SmallFile.names(in: path)) ?? []).last { name in
            isDated(name) && name > whole.last ?? "" && !whole.contains(name)
                && SmallFile.exists("\(path)/\(name)/\(FileName.manifest(0))")
        }
        return broken ?? whole.last
    }

    /// The backup that a reader gets for the whole directory: the newest, unless the pieces of an
    /// earlier one reach further.
    static func chosen(in path: String) -> String? {
        let (all, newest) = (list(path), newest(in: path))
        guard newest == all.last?.name else { return newest }
        return (try? DirectoryPieces(path: path).furthest(among: all))?.name ?? newest
    }

    /// A warning if `latest` is a copy instead of a link, as after `scp -r`.
    static func strayLatest(in path: String) -> String? {
        let (link, dated) = ("\(path)/\(latest)", list(path))
        guard !dated.isEmpty, let folder = try? Paths.resolved(path),
            (try? Paths.resolved(link)) == "\(folder)/\(latest)"
        else { return nil }
        return
            "\(link) is a copy, and no link to the newest backup. It is never updated or removed, "
            + "and keeps erased events. Unless you need its old state, run `rm -r \(ShellWord.quoted(link))`."
    }

    /// `2026-12-21T020000Z`
    static func isDated(_ name: String) -> Bool {
        name.utf8.count == 18 && name.hasPrefix("2") && name.hasSuffix("Z")
    }

    static func name(at time: Timestamp) -> String {
        RFC3339.text(time).prefix(19).filter { $0 != ":" } + "Z"
    }

    /// The directory in which the next backup is made.
    var attemptPath: String { "\(path)/\(Self.unfinished)" }

    /// The directory of the newest backup.
    var newestPath: String? { all.last.map { "\(path)/\($0.name)" } }

    /// Bytes of the newest backup that the next one cannot share with it.
    var unsharedBytes: UInt64 {
        let probe = "\(path)/.link-test"
        defer { try? Links.remove(probe) }
        do throws(SystemError) {
            try Links.link("\(path)/\(BackupFiles.lock)", as: probe)
        } catch {
            if !error.isInUse, !BackupRoom.isOutOfSpace(error) {
                return BackupRoom.bytes(in: newestPath, where: BackupFiles.isOwn)
            }
        }
        return BackupRoom.bytes(in: newestPath, where: BackupFiles.isTree)
    }

    /// Prepares `attemptPath`: it stays as an interrupted run left it, or begins as the cluster's
    /// newest backup.
    func begin(cluster: Identifier, in room: BackupRoom) throws {
        guard SmallFile.exists("\(path)/\(BackupFiles.lock)") else {
            throw CommandFailure(.local, "\(path) vanished during the backup. Is its disk mounted?")
        }
        let place = attemptPath
        if BackupMarker(in: place)?.clusterID == cluster { return }
        try SmallFile.createDirectory(place)
        // The first backup of a directory or a series goes on with what was copied, too.
        guard let source = newestPath else { return }
        guard all.last?.marker.clusterID == cluster else {
            for name in try SmallFile.names(in: place)
            where BackupFiles.isOwn(name) && !name.hasSuffix(FileName.fetchedSuffix) {
                try Links.remove("\(place)/\(name)")
            }
            return
        }
        // A crash may have left some of the links.
        try BackupFiles.removeOwn(in: place)
        // The marker last: without it an attempt counts for nothing.
        let names = try SmallFile.names(in: source).filter {
            BackupFiles.isOwn($0) && $0 != BackupFiles.lock && $0 != BackupMarker.name
                && StoredFile(named: $0) != .piece
        }
        for name in names + [BackupMarker.name] {
            let (old, new) = ("\(source)/\(name)", "\(place)/\(name)")
            // Files of the tree grow in place. Others are copied where the file system refuses a link.
            let grows = name.hasPrefix(FileName.treeHead + ".")
            if !grows, (try? Links.link(old, as: new)) != nil { continue }
            guard room.shortfall(for: PathStatus(old)?.allocatedBytes ?? 0) == 0 else {
                throw SystemError(call: "copy \(old)", code: DiskError.noSpace)
            }
            try Links.copy(old, to: new)
        }
    }

    /// Frees the room of an attempt, unless it is the only complete backup here.
    func discardAttempt() {
        if all.isEmpty, BackupMarker(in: attemptPath) != nil { return }
        try? BackupFiles.remove(attemptPath)
    }

    /// Gives what was made its date. It is the newest from now on.
    mutating func finish(now: Timestamp) throws -> Generation {
        var time = now
        while SmallFile.exists("\(path)/\(Self.name(at: time))") {
            time = time.advanced(byMicroseconds: 1_000_000)
        }
        let name = Self.name(at: time)
        try Links.rename("\(path)/\(Self.unfinished)", to: "\(path)/\(name)")
        do throws(SystemError) {
            try Links.point("\(path)/\(Self.latest)", at: name)
        } catch {
            // The link is a convenience that not all file systems have. It must not be stale.
            for link in [Self.latest, Self.latest + ".new"] { try? Links.remove("\(path)/\(link)") }
        }
        guard let marker = BackupMarker(in: "\(path)/\(name)") else {
            throw CommandFailure(.local, "\(path)/\(name) is not readable")
        }
        let made = Generation(name: name, marker: marker)
        // The newest of a series alone has the tree, which covers the older ones.
        for older in all where older.marker.clusterID == marker.clusterID {
            let place = "\(path)/\(older.name)"
            for name in try SmallFile.names(in: place) where BackupFiles.isTree(name) {
                try Links.remove("\(place)/\(name)")
            }
        }
        all.append(made)
        return made
    }

    /// Removes these backups, and returns how many went.
    mutating func remove(_ expired: [Generation]) throws(SystemError) -> Int {
        // A backup that has lost its marker goes with its neighbours, or it would keep erased events.
        let clusters = Set(expired.map(\.marker.clusterID))
        let kept = all.filter { !expired.contains($0) }
        let oldestKept = kept.filter { clusters.contains($0.marker.clusterID) }.map(\.name).min()
        let broken = try SmallFile.names(in: path).filter { name in
            guard !expired.isEmpty, Self.isDated(name), name < oldestKept ?? kept.last?.name ?? "",
                !all.contains(where: { $0.name == name }),
                SmallFile.exists("\(path)/\(name)/\(FileName.manifest(0))")
            else { return false }
            return Manifest(backup: "\(path)/\(name)").map { clusters.contains($0.clusterID) }
                ?? true
        }
        for name in expired.map(\.name) + broken {
            let place = "\(path)/\(name)"
            // Half of a backup must not pass for one. A full disk may refuse even the new name.
            do throws(SystemError) {
                try Links.rename(place, to: place + Self.removed)
            } catch {
                guard BackupRoom.isOutOfSpace(error) else { throw error }
                try BackupFiles.remove(place)
                continue
            }
            try BackupFiles.remove(place + Self.removed)
        }
        all = kept
        return expired.count + broken.count
    }

    /// Older generations that have the same file under this name as the unfinished one.
    func sharing(_ name: String) -> [Generation] {
        all.filter {
            Links.areSame("\(path)/\($0.name)/\(name)", "\(path)/\(Self.unfinished)/\(name)")
        }
    }

    /// Gives them the unfinished one's file, which was copied anew. A segment's name says what it holds.
    func mend(_ name: String, in generations: [Generation]) throws(SystemError) {
        let good = "\(path)/\(Self.unfinished)/\(name)"
        guard SmallFile.exists(good) else { return }
        for generation in generations {
            let file = "\(path)/\(generation.name)/\(name)"
            try Links.link(good, as: file + ".new")
            try Links.rename(file + ".new", to: file)
        }
    }
}

extension BackupMarker {
    /// Reads the marker of the backup in this directory; nil when there is none that was finished.
    package init?(in directory: String) {
        guard
            let bytes = try? SmallFile.read("\(directory)/\(Self.name)", limit: Self.limit)
        else { return nil }
        self.init(bytes)
    }
}
