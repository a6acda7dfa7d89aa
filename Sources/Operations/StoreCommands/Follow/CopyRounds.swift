import CommandLine
import Diagnosis
import Linux
import Records

/// What the two threads of `backup --follow` tell each other.
struct CopyState: Sendable {
    enum Role: Sendable {
        case standby
        case writer
        /// The cluster gives out no entries before `upgrade finish`. Nightly backups go on.
        case backupsOnly
    }

    var template: HTTPClient.Template
    var role: Role = .standby
    var isStopping: Bool = false
    /// The first sequence that the destination lacks; nil while that is unknown.
    var copiedUntil: UInt64?
    /// The first error since the last good round.
    var failure: String?
    /// Whether a backup is being made.
    var isBackingUp: Bool = false
    /// Set when a backup has failed, until the lease was given up so that another host can try.
    var shouldYield: Bool = false
}

/// The thread of `backup --follow` that touches the destination, which may hang. Each round writes the
/// new entries, and starts a backup if one is needed or due.
final class CopyRounds {
    /// The pause before a backup is repeated doubles from 3 intervals up to this many: an hour by default.
    private static let longestPause: UInt64 = 360
    /// The destination is read anew after this many intervals, because a piece may have vanished.
    private static let rereadIntervals: UInt64 = 30

    private let settings: FollowCommand.Settings
    private let state: Locked<CopyState>
    /// nil until the destination was read, and after a failure.
    private var writer: PieceWriter?
    /// When `writer` has to be made anew, on the monotonic clock.
    private var rereadAt: UInt64 = 0
    private var child: BoundProcess?
    private var hasChildFailed: Bool = false
    private var pauseIntervals: UInt64 = 0
    private var childEndedAt: UInt64 = 0
    /// When the next round begins, on the monotonic clock.
    private var due: UInt64 = 0

    init(_ settings: FollowCommand.Settings, _ state: Locked<CopyState>) {
        (self.settings, self.state) = (settings, state)
    }

    /// Returns after the round that follows the order to stop.
    func run() {
        var role: CopyState.Role = .standby
        removeLeftovers()
        while true {
            let (present, now) = (state.withLock { $0 }, Clock.monotonicNanoseconds())
            if collectChild() || present.role != role {
                (writer, role, due) = (nil, present.role, 0)
            }
            if role != .standby, now >= due || present.isStopping {
                due = now + settings.intervalNanoseconds
                attempt(present)
            }
            if present.isStopping { return }
            Thread.sleep(milliseconds: settings.tickMilliseconds)
        }
    }

    /// Whether the backup has just ended.
    private func collectChild() -> Bool {
        guard child?.hasEnded() == true else { return false }
        hasChildFailed = child?.succeeds() != true
        (child, childEndedAt) = (nil, Clock.monotonicNanoseconds())
        state.withLock { [hasChildFailed] in
            ($0.isBackingUp, $0.shouldYield) = (false, hasChildFailed)
        }
        if hasChildFailed { removeLeftovers() }
        return true
    }

    /// A backup that was killed leaves its temporary copy, which erasures do not reach. Making a
    /// scratch directory removes those, and this host may never make another backup.
    private func removeLeftovers() {
        if Bucket.isURL(settings.path) { try? ScratchDirectory().remove() }
    }

    private func attempt(_ present: CopyState) {
        var failure: String?
        do {
            try round(present)
            if present.role == .writer, writer?.needsBackup == true {
                if present.isStopping { failure = "it needs a new backup, which was not finished" }
                if hasChildFailed { failure = "it needs a new backup, and the last attempt failed" }
            }
        } catch {
            (writer, failure) = (nil, "\(error)")
        }
        guard (failure == nil) != (present.failure == nil) else { return }
        state.withLock { [failure] in $0.failure = failure }
        Warnings.print(
            failure.map { "daybook: warning: the copy in \(settings.name) is not written: \($0)" }
                ?? "daybook: the copy in \(settings.name) goes on")
    }

    private func round(_ present: CopyState) throws {
        let now = Clock.monotonicNanoseconds()
        if now >= rereadAt, !present.isStopping { self.writer = nil }
        if self.writer == nil {
            rereadAt = now + Self.rereadIntervals * settings.intervalNanoseconds
        }
        var writer = try self.writer ?? PieceWriter(settings.openStore(), cluster: settings.cluster)
        // A piece that fails must not keep the night's backup from being made.
        let copying = Result { if present.role == .writer { try copy(with: &writer, present) } }
        if !present.isStopping { try backUpIfDue(&writer) }
        self.writer = writer
        try copying.get()
    }

    private func copy(with writer: inout PieceWriter, _ present: CopyState) throws {
        let client = try HTTPClient(present.template, cancellation: Wakeup())
        var hasMore: Bool
        repeat {
            hasMore = try writer.copy(from: client)
            state.withLock { [until = writer.copiedUntil] in $0.copiedUntil = until }
        } while hasMore && present.isStopping
        if hasMore { due = 0 }
    }

    private func backUpIfDue(_ writer: inout PieceWriter) throws {
        // Somebody else may have made the backup meanwhile.
        if wantsBackup(writer), try writer.refresh() {
            due = 0
            return
        }
        guard wantsBackup(writer) else {
            (pauseIntervals, hasChildFailed) = (0, false)
            return
        }
        let pause = pauseIntervals * settings.intervalNanoseconds
        guard child == nil, Clock.monotonicNanoseconds() >= childEndedAt + pause else { return }
        pauseIntervals = min(max(3, 2 * pauseIntervals), Self.longestPause)
        child = try settings.startBackup()
        state.withLock { $0.isBackingUp = true }
    }

    private func wantsBackup(_ writer: PieceWriter) -> Bool {
        guard !writer.needsBackup, let made = writer.backup?.marker.createdSeconds else {
            return true
        }
        return BackupNight.number(at: made) != BackupNight.tonight()
    }
}
