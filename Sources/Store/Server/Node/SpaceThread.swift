import Linux
import Records
import Replica

/// The thread that measures a node's files. A large archive has too many for the event loop.
final class SpaceThread {
    typealias Report = @Sendable (SpaceSurvey.Result?, _ setAside: [FoundStore]?) -> Void

    /// The pause after a survey is this many times its duration, within `pauseNanoseconds`.
    private static let pauseFactor: UInt64 = 200
    private static let pauseNanoseconds: ClosedRange<UInt64> = 2_000_000_000...60_000_000_000

    /// nil ends the thread.
    private let surveys: Mailbox<SpaceSurvey?>
    /// nil while no survey is under way.
    private var startedAt: Instant?
    private var pausedUntil: Instant = .zero

    /// Starts the thread. `report` is called on it, with nil if the directory cannot be read.
    init(directory: String, report: @escaping Report) throws(SystemError) {
        let surveys = try Mailbox<SpaceSurvey?>(isBlocking: true)
        self.surveys = surveys
        let thread: Thread = try Thread.start(name: "space") {
            while true {
                var waiting: [SpaceSurvey?] = []
                surveys.waitAndTake(into: &waiting)
                for survey in waiting {
                    guard let survey else { return }
                    let usage: DirectoryUsage? = try? DirectoryUsage(path: directory)
                    report(
                        usage.map {
                            survey.result(files: $0.files, directoryBytes: $0.directoryBytes)
                        }, try? SetAsideLogs.find(directory))
                }
            }
        }
        _ = consume thread
    }

    deinit { surveys.put(nil) }

    func isDue(now: Instant) -> Bool { startedAt == nil && now >= pausedUntil }

    func start(_ survey: SpaceSurvey, now: Instant) {
        startedAt = now
        surveys.put(survey)
    }

    /// The event loop has received the report.
    func finish(now: Instant) {
        let pause: UInt64 = now.nanoseconds(since: startedAt ?? now) * Self.pauseFactor
        pausedUntil = now.advanced(
            byNanoseconds: min(
                max(pause, Self.pauseNanoseconds.lowerBound), Self.pauseNanoseconds.upperBound))
        startedAt = nil
    }
}
