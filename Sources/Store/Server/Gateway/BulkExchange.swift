import ClusterClient
import Gateway
import Records

/// A bulk request on its way: one window of events at a time, so that events of one unique_id keep
/// their order whatever happens to the leader.
final class BulkExchange {
    /// Events in one window.
    static let windowEvents = 4_096

    enum Line {
        /// `refusalOfNew`: what to say unless it is recorded already.
        case waiting(uniqueID: [UInt8], refusalOfNew: Refusal?)
        case done([UInt8], Status)
    }

    var reading: BulkParsing
    /// Events are read, and none is recorded.
    let isDryRun: Bool
    /// The response lines of the current window, in the order of its events.
    private(set) var lines: [Line] = []
    private(set) var waitingCount = 0
    /// The size of the window's events, as they are submitted, and of lines that were decided at
    /// once.
    private var byteCount = 0
    /// At it the window is full.
    private var byteLimit: Int
    /// When the window's first event was submitted, and the bytes of all that were.
    private(set) var submitted: (since: Instant, byteCount: Int)?
    /// Whether an event has to be sent again. Later ones are then not submitted: one with the same
    /// unique_id must not be recorded first, and without a majority each further window would delay
    /// the response by another deadline.
    private(set) var needsRetry: Bool = false
    /// The body is known to be well-formed.
    var isValidated: Bool = false
    /// The lines of the earlier windows.
    var response: BulkResponse = .init()
    /// No event of the body is left.
    var isAtEnd = false
    /// Whether one of Daybook's commands sent it. They report refused rows themselves.
    var isFromCommand: Bool = false
    private(set) var hasRecorded: Bool = false
    /// `Refusal.lossReason` of the first event that was lost.
    private(set) var lossReason: String?

    init(reading: BulkParsing, isDryRun: Bool, window: BulkWindow) {
        byteLimit = window.bytes
        self.reading = reading
        self.isDryRun = isDryRun
    }

    /// Bytes of memory.
    var heldBytes: Int { reading.heldBytes + response.heldBytes }

    /// Nothing more is read before the lines of the window are written.
    var isFull: Bool {
        isAtEnd || lines.count >= Self.windowEvents || byteCount >= byteLimit
    }
    var awaitsReceipts: Bool { isFull && waitingCount > 0 }

    /// Notes the result of one event: its refusal, or nil if it is recorded.
    func note(_ refusal: Refusal?) {
        guard let refusal else { return hasRecorded = true }
        lossReason = lossReason ?? refusal.lossReason
    }

    /// An event of which it is decided what to say.
    func add(_ line: [UInt8], _ status: Status) {
        lines.append(.done(line, status))
        byteCount += line.count
    }

    func add(waiting uniqueID: [UInt8], refusalOfNew: Refusal?, byteCount: Int, now: Instant) {
        submitted = (submitted?.since ?? now, (submitted?.byteCount ?? 0) + byteCount)
        lines.append(.waiting(uniqueID: uniqueID, refusalOfNew: refusalOfNew))
        waitingCount += 1
        self.byteCount += byteCount
    }

    /// `isSettled`: the event need not be sent again. True when nothing of the window is left to wait for.
    func finish(_ item: Int, _ line: [UInt8], _ status: Status, isSettled: Bool) -> Bool {
        if !isSettled { needsRetry = true }
        lines[item] = .done(line, status)
        waitingCount -= 1
        return isFull && waitingCount == 0
    }

    /// Its lines are written.
    func beginWindow(_ window: BulkWindow) {
        byteLimit = window.bytes
        submitted = nil
        lines.removeAll(keepingCapacity: true)
        byteCount = 0
    }
}
