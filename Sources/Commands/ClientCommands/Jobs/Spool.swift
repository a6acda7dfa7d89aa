import Bytes
import CommandLine
import Linux

/// A run in the spool, open.
struct SpoolEntry {
    enum State {
        /// Its `daybook run` lives, and may still replace the file.
        case owned
        /// Only the job lives.
        case orphaned
        /// The file is final. Without a stop, the run is lost.
        case ended
    }

    let name: String
    let file: SharedFile
    let record: SpoolRecord
    let state: State

    /// Whether no further event of this run will come.
    var isComplete: Bool { state == .ended || record.run.stop != nil }
}

/// The directory in which runs wait until a gateway has acknowledged their events.
///
/// - A run is one file, `START-ID-DESTINATION.run`. It is only ever replaced as a whole, by a synced
///   `….new`. Names sort by the start time.
/// - Its `daybook run` locks each version before that gets the name. So a file that is unlocked and
///   still has its name is final, unless a `….new` was left behind.
/// - Events can be repeated, so a sender needs no lock to be correct. Its claim only saves work.
final class Spool: Sendable {
    enum Suffix {
        static let run: String = ".run"
        static let partial: String = ".new"
        /// The report of one destination's dropped runs.
        static let dropped: String = ".dropped"
        static let refused: String = ".refused"
        static let damaged: String = ".damaged"
        static let identity: String = ".identity"
    }

    /// Files that one process names when it sets them aside. Further ones are only counted.
    static let warningLimit: Int = 20
    /// Attempts to open a file that others replace meanwhile. More mean that inodes cannot be trusted.
    private static let attemptLimit: Int = 100
    private static let ownerLock: Int32 = 0
    private static let senderLock: Int32 = 1

    let path: String
    let warn: @Sendable (String) -> Void
    private let setAsideFiles: Locked<Int> = Locked(0)

    /// nil without a home directory.
    static func standardPath(isRoot: Bool, environment: (String) -> String?) -> String? {
        if isRoot { return "/var/spool/daybook" }
        if let state = environment("XDG_STATE_HOME"), state.hasPrefix("/") {
            return state + "/daybook/spool"
        }
        guard let home = environment("HOME"), home.hasPrefix("/") else { return nil }
        let path: String = home + "/.local/state/daybook/spool"
        var parts: [Substring] = path.split(separator: "/")
        var existing: String { "/" + parts.joined(separator: "/") }
        while !parts.isEmpty, !SmallFile.exists(existing) { parts.removeLast() }
        // The home of a service such as www-data is root's, or does not exist.
        let isOwn: Bool = (try? SmallFile.owner(of: existing)) == SystemUser.effectiveID
        return isOwn ? path : "/var/tmp/daybook-spool-\(SystemUser.effectiveID)"
    }

    /// Creates the directory if it is missing. Whoever could write to it could post with our token.
    init(_ path: String, warn: @escaping @Sendable (String) -> Void) throws {
        try SmallFile.createDirectory(path)
        guard try SmallFile.owner(of: path) == SystemUser.effectiveID else {
            throw CommandFailure(.local, "\(path) belongs to another user")
        }
        guard try SmallFile.mode(of: path) & 0o022 == 0 else {
            throw CommandFailure(
                .local, "other users can write to \(path): run chmod 700 \(ShellWord.quoted(path))")
        }
        self.path = path
        self.warn = warn
    }

    func path(of name: String) -> String { path + "/" + name }

    static func name(of record: SpoolRecord) -> String {
        let digits: [UInt8] = record.run.startTime.utf8.filter { (0x30...0x39).contains($0) }
        let start = String(decoding: digits, as: UTF8.self)
        return "\(start)-\(record.run.id)-\(record.destination.key)\(Suffix.run)"
    }

    /// Durable on return. The run counts as owned while the result lives.
    func store(_ record: SpoolRecord, as name: String) throws(SystemError) -> SharedFile {
        let partial: String = path(of: name + Suffix.partial)
        for _ in 0..<Self.attemptLimit {
            let file = try SharedFile(partial, creates: true)
            try file.lock(Self.ownerLock)
            // Before the lock, others took the empty file for a leftover.
            guard file.isAtItsPath else { continue }
            do throws(SystemError) {
                try file.write(record.encoded)
                try Links.rename(partial, to: path(of: name))
                return file
            } catch {
                try? Links.remove(partial)
                throw error
            }
        }
        throw .stale(partial)
    }

    /// All names, oldest run first, after dealing with what killed writers have left.
    func list() throws(SystemError) -> [String] {
        let names: [String] = try SmallFile.names(in: path)
        var hasChanged: Bool = false
        for name in names where name.hasSuffix(Suffix.run + Suffix.partial) {
            if try recover(name) { hasChanged = true }
        }
        return hasChanged ? try SmallFile.names(in: path) : names
    }

    /// nil if the file is gone, or is damaged and has now been set aside.
    func open(_ name: String) throws(SystemError) -> SpoolEntry? {
        for _ in 0..<Self.attemptLimit {
            guard let (file, bytes) = try read(name) else { return nil }
            let isOwned: Bool = try file.isLockedByOther(Self.ownerLock)
            let hasSuccessor: Bool = SmallFile.exists(path(of: name + Suffix.partial))
            // Last: an owner renames the new version before it unlocks the old one.
            guard file.isAtItsPath else { continue }
            guard let record = bytes.flatMap(SpoolRecord.decode) else {
                try setAside(name, as: Suffix.damaged, because: "it is damaged")
                return nil
            }
            var state: SpoolEntry.State = .ended
            if isOwned || hasSuccessor && record.run.stop == nil {
                state = .owned
            } else if record.run.stop == nil, record.process?.isRunning == true {
                state = .orphaned
            }
            return SpoolEntry(name: name, file: file, record: record, state: state)
        }
        throw .stale(path(of: name))
    }

    /// False if another process is sending it.
    func claim(_ entry: SpoolEntry) throws(SystemError) -> Bool {
        guard try entry.file.tryLock(Self.senderLock) else { return false }
        return entry.file.isAtItsPath
    }

    /// Not synced: a run that comes back after a crash is sent again. False if it was gone.
    @discardableResult
    func remove(_ name: String) throws(SystemError) -> Bool {
        do throws(SystemError) { try Links.remove(path(of: name)) } catch {
            guard error.isAbsent else { throw error }
            return false
        }
        return true
    }

    /// Keeps the file under a name that is not sent, and says so.
    func setAside(_ name: String, as suffix: String, because reason: String) throws(SystemError) {
        let kept: String = path(of: name.hasSuffix(suffix) ? name : name + suffix)
        do throws(SystemError) { try Links.rename(path(of: name), to: kept) } catch {
            guard error.isAbsent else { throw error }
            return
        }
        let count: Int = setAsideFiles.withLock { count in
            count += 1
            return count
        }
        if count <= Self.warningLimit { warn("\(kept) is set aside, because \(reason)") }
        if count == Self.warningLimit + 1 { warn("further files in \(path) are set aside") }
    }

    /// Files that this process has set aside.
    var setAsideCount: Int { setAsideFiles.withLock { $0 } }

    /// Excludes others who drop runs or remove a report of them, while the result lives.
    func lockDirectory() throws(SystemError) -> SharedFile {
        let file = try SharedFile(path(of: "lock"), creates: true)
        try file.lock(Self.ownerLock)
        return file
    }

    /// Returns false if its writer is still at work.
    private func recover(_ partial: String) throws(SystemError) -> Bool {
        guard let (file, bytes) = try read(partial, locks: true) else { return false }
        defer { withExtendedLifetime(file) {} }
        if bytes?.isEmpty == true {
            try remove(partial)
        } else if bytes.flatMap(SpoolRecord.decode) != nil {
            let name = String(partial.dropLast(Suffix.partial.count))
            try Links.rename(path(of: partial), to: path(of: name))
        } else {
            try setAside(partial, as: Suffix.damaged, because: "it was only partly written")
        }
        return true
    }

    /// nil if the file is gone, is locked although `locks` is set, or is unreadable and has now been set
    /// aside. Without bytes it cannot be a record.
    private func read(
        _ name: String, locks: Bool = false
    ) throws(SystemError) -> (SharedFile, [UInt8]?)? {
        do throws(SystemError) {
            let file = try SharedFile(path(of: name))
            if locks {
                guard try file.tryLock(Self.ownerLock), file.isAtItsPath else { return nil }
            }
            return (file, try file.read(limit: SpoolRecord.byteLimit))
        } catch {
            if error.isAbsent { return nil }
            guard error.isAboutOneFile else { throw error }
            try setAside(name, as: Suffix.damaged, because: "it cannot be read: \(error.text)")
            return nil
        }
    }
}
