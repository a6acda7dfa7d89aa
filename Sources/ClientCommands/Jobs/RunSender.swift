import Linux

/// Sends the run that this process owns, and then what else waits in the spool. The start and the stop
/// have a thread and a connection each, so that a request that hangs does not hold back the stop.
final class RunSender: Sendable {
    private static let firstRetryMilliseconds: Int32 = 500
    private static let longestRetryMilliseconds: Int32 = 30_000
    /// After this time without a response, the stop is also sent on a second connection.
    private static let repeatMilliseconds: Int32 = 1_000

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

    /// `stored`: nil if the spool hangs.
    func sendStop(_ run: JobRun, stored: SpooledRun?) {
        jobEnded.put(true)
        let first: BackgroundTask<RunDelivery>? = try? BackgroundTask(name: "send-stop") { [self] in
            attemptStop(run, stored: stored)
        }
        // A gateway holds its response while alert mail is being sent, but confirms a duplicate at once.
        if first?.result(withinMilliseconds: Self.repeatMilliseconds) == nil,
            attemptStop(run, stored: stored) != .recorded
        {
            _ = first?.result()
        }
        guard delivery?.failure == nil, let client = try? JobClient(connection.result()) else {
            return
        }
        sendWaiting(in: stored?.spool, client)
    }

    private func attemptStop(_ run: JobRun, stored: SpooledRun?) -> RunDelivery {
        let delivery: RunDelivery
        do throws(CommandFailure) {
            delivery = try JobClient(connection.result()).deliver(run)
        } catch {
            delivery = .deferred(error)
        }
        let isNews: Bool = stopDelivery.withLock { (known: inout RunDelivery?) -> Bool in
            guard known == nil || known?.failure != nil else { return false }
            known = delivery
            return true
        }
        if isNews { stored?.settle(delivery) }
        return delivery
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
