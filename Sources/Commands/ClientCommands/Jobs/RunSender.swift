import CommandLine
import Linux

/// Sends the run that this process owns, and then what else waits in the spool. The start and the stop
/// have a thread and a connection each, so that a request that hangs does not hold back the stop.
final class RunSender: Sendable {
    private static let firstRetryMilliseconds: Int32 = 500
    private static let longestRetryMilliseconds: Int32 = 30_000
    /// After this time without a response, the stop is also sent on another connection.
    private static let repeatMilliseconds: Int32 = 1_000
    /// Attempts at the stop that are under way during a failover. The next waits for one to end.
    private static let attemptLimit: Int = 8

    private let connection: BackgroundTask<JobConnection>
    private let spooled: BackgroundTask<SpooledRun>
    private let jobEnded: Mailbox<Bool>
    private let stopResults: Mailbox<RunDelivery>
    private let stopDelivery: Locked<RunDelivery?> = Locked(nil)
    /// Held during a pass over the spool: the stop's thread must not end the process in the middle of one.
    private let pass: Locked<Bool> = Locked(false)

    init(
        connection: BackgroundTask<JobConnection>, spooled: BackgroundTask<SpooledRun>
    ) throws(SystemError) {
        self.connection = connection
        self.spooled = spooled
        jobEnded = try Mailbox()
        stopResults = try Mailbox()
    }

    /// The result of sending the whole run; nil while that is unknown.
    var delivery: RunDelivery? { stopDelivery.withLock { $0 } }

    /// Whether the stop is unconfirmed, and another host or a new leader may soon take it.
    var awaitsFailover: Bool {
        ConnectionRace.hasReachedOneOfSeveral
            && delivery.map { $0.failure?.code == .notReady } ?? true
    }

    var reasonForDelay: String {
        connection.result(withinMilliseconds: 0) == nil
            ? "the token could not be read in time" : "no response from the gateway in time"
    }

    var ambiguity: String? {
        (try? connection.result(withinMilliseconds: 0)?.gateways.get())?.ambiguity
    }

    /// Tries again through an outage, until the job has ended. Failures are reported with the stop.
    func sendStart(_ run: JobRun) {
        let own: SpooledRun = spooled.result()
        var pause: Int32 = Self.firstRetryMilliseconds
        var ended: [Bool] = []
        while ended.isEmpty, let client = try? JobClient(connection.result()) {
            let delivery: RunDelivery = client.deliver(run)
            if delivery == .recorded { return sendWaiting(in: own.spool, client) }
            guard delivery.failure?.code == .notReady else { return }
            jobEnded.waitAndTake(into: &ended, milliseconds: pause)
            pause = min(pause * 2, Self.longestRetryMilliseconds)
        }
    }

    /// `stored`: nil if the spool hangs.
    func sendStop(_ run: JobRun, stored: SpooledRun?) {
        jobEnded.put(true)
        deliverStop(run, stored: stored)
        guard delivery?.failure == nil, let client = try? JobClient(connection.result()) else {
            return
        }
        sendWaiting(in: stored?.spool, client)
    }

    /// A gateway holds its response while alert mail is being sent, but confirms a duplicate at once.
    /// So a slow attempt gets a second one. A failover gets one a second until the process ends.
    private func deliverStop(_ run: JobRun, stored: SpooledRun?) {
        var (started, pending) = (0, 0)
        var results: [RunDelivery] = []
        repeat {
            if results.isEmpty, started < 2 || awaitsFailover && pending < Self.attemptLimit {
                startAttempt(run)
                started += 1
                pending += 1
            }
            results = []
            stopResults.waitAndTake(into: &results, milliseconds: Self.repeatMilliseconds)
            pending -= results.count
            for result in results {
                stopDelivery.withLock { $0 = result }
                stored?.settle(result)
                if result.failure == nil { return }
            }
        } while pending > 0 || awaitsFailover
    }

    private func startAttempt(_ run: JobRun) {
        let attempt: @Sendable () -> Void = { [self] in
            do throws(CommandFailure) {
                stopResults.put(try JobClient(connection.result()).deliver(run))
            } catch {
                stopResults.put(.deferred(error))
            }
        }
        do throws(SystemError) { _ = try Thread.start(name: "send-stop", attempt) } catch {
            attempt()
        }
    }

    private func sendWaiting(in spool: Spool?, _ client: JobClient) {
        guard let spool else { return }
        pass.withLock { (hasWarned: inout Bool) in
            let sender = SpoolSender(spool, client, scope: .unattended)
            do {
                try sender.learnIdentity()
                try sender.sendWaiting()
            } catch let error as SystemError {
                if !hasWarned {
                    spool.warn("cannot send the runs that wait in the spool: \(error)")
                }
                hasWarned = true
            } catch {
                // They have been warned about, and stay for the next run.
            }
        }
    }
}
