import Linux

/// Sends the run that this process owns, and then what else waits in the spool. The start and the stop
/// have a thread and a connection each, so that a request that hangs does not hold back the stop.
final class RunSender: Sendable {
    private static let firstRetryMilliseconds: Int32 = 500
    private static let longestRetryMilliseconds: Int32 = 30_000

    private let connection: BackgroundTask<JobConnection>
    private let spooled: BackgroundTask<SpooledRun>
    private let jobEnded: Mailbox<Bool>
    private let stopDelivery: Locked<RunDelivery?> = Locked(nil)
    /// Held during a pass over the spool: the stop's thread must not end the process in the middle of one.
    private let pass: Locked<Bool> = Locked(false)

    init(
        connection: BackgroundTask<JobConnection>, spooled: BackgroundTask<SpooledRun>
    ) throws(SystemError) {
        self.connection = connection
        self.spooled = spooled
        jobEnded = try Mailbox()
    }

    /// What became of the whole run; nil while that is unknown.
    var delivery: RunDelivery? { stopDelivery.withLock { $0 } }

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

    /// One attempt. `stored`: nil if the spool hangs.
    func sendStop(_ run: JobRun, stored: SpooledRun?) {
        jobEnded.put(true)
        let client: JobClient
        do throws(CommandFailure) { client = try JobClient(connection.result()) } catch {
            return stopDelivery.withLock { $0 = .deferred(error) }
        }
        let delivery: RunDelivery = client.deliver(run)
        stopDelivery.withLock { $0 = delivery }
        stored?.settle(delivery)
        if delivery.failure == nil { sendWaiting(in: stored?.spool, client) }
    }

    private func sendWaiting(in spool: Spool?, _ client: JobClient) {
        guard let spool else { return }
        pass.withLock { (hasWarned: inout Bool) in
            let sender: SpoolSender = SpoolSender(spool, client, scope: .unattended)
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
