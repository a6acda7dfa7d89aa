import Linux
import Records
import SegmentLog

/// The thread that stores the `CommitMark`, so that neither the event loop nor the log waits for it.
final class CommitMarkThread {
    private static let periodNanoseconds: UInt64 = 250_000_000

    /// nil ends the thread.
    private let marks: Mailbox<CommitMark?>
    private let ended: Mailbox<Bool>
    private var newest: CommitMark?
    private var pausedUntil: Instant = .zero

    init(directory: String, log: ServerLog) throws(SystemError) {
        let marks = try Mailbox<CommitMark?>(isBlocking: true)
        let ended = try Mailbox<Bool>(isBlocking: true)
        (self.marks, self.ended) = (marks, ended)
        let thread = try Thread.start(name: "commit-mark") {
            CommitMarkThread.run(directory, marks, log)
            ended.put(true)
        }
        _ = consume thread
    }

    deinit { marks.put(nil) }

    /// Stores the mark if it is new, at most once in a period.
    func offer(_ mark: CommitMark?, now: Instant) {
        guard let mark, mark != newest, now >= pausedUntil else { return }
        (newest, pausedUntil) = (mark, now.advanced(byNanoseconds: Self.periodNanoseconds))
        marks.put(mark)
    }

    /// Returns when the last mark is written.
    func stop(storing mark: CommitMark?) {
        offer(mark, now: pausedUntil)
        marks.put(nil)
        var signs: [Bool] = []
        ended.waitAndTake(into: &signs)
    }

    private static func run(_ directory: String, _ marks: Mailbox<CommitMark?>, _ log: ServerLog) {
        var isFailing = false
        var waiting: [CommitMark?] = []
        while !waiting.contains(nil) {
            waiting.removeAll()
            marks.waitAndTake(into: &waiting)
            guard let mark = waiting.compactMap(\.self).last else { continue }
            do {
                try mark.store(on: DirectoryDisk(path: directory))
                isFailing = false
            } catch {
                if !isFailing {
                    log.write(.warning, "cannot store its commit index", [("why", "\(error)")])
                }
                isFailing = true
            }
        }
    }
}
