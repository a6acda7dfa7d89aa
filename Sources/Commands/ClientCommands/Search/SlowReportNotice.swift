import CommandLine
import Diagnosis
import JSON
import Linux
import Synchronization

/// Says on standard error why a report is slow, if `GET /v1/cluster` knows a reason. Progress is drawn
/// on a terminal's progress line. Anything else is printed once in a process.
final class SlowReportNotice: Sendable {
    /// The wait before the first request for a reason, and between two.
    private static let intervalNanoseconds: UInt64 = 2_000_000_000
    /// The wait for a reason. Beyond it nothing is said.
    private static let timeoutNanoseconds: UInt64 = 2_000_000_000
    private static let isPrinted: Atomic<Bool> = .init(false)

    private let isOver: Atomic<Bool> = .init(false)
    private let cancellation: Wakeup
    /// The reason on the progress line.
    private let drawn: Mutex<String?> = .init(nil)

    private init() throws(SystemError) { cancellation = try Wakeup() }

    /// Runs `report`, which waits for `client`. `mayDraw` is false if it uses the progress line itself.
    static func during<Value, Failure: Error>(
        _ client: HTTPClient, mayDraw: Bool = true, _ report: () throws(Failure) -> Value
    ) throws(Failure) -> Value {
        let template: HTTPClient.Template = client.template
        guard let notice = try? SlowReportNotice(),
            let task = try? BackgroundTask(
                name: "slow-report", { notice.watch(template, mayDraw: mayDraw) })
        else { return try report() }
        let result = Result<Value, Failure>(catching: report)
        notice.isOver.store(true, ordering: .sequentiallyConsistent)
        notice.cancellation.signal()
        task.result()
        ProgressLine.erase()
        // The reason for a timeout stays on the screen.
        if case .failure = result, let reason = notice.drawn.withLock({ $0 }) { printOnce(reason) }
        return try result.get()
    }

    /// Prints the reason for a report that is incomplete.
    fileprivate static func explain(asking client: HTTPClient) {
        if let reason = reason(asking: client) { printOnce(reason.message) }
    }

    private func watch(_ template: HTTPClient.Template, mayDraw: Bool) {
        let canDraw: Bool =
            mayDraw && StandardStream.error.isTerminal && Environment.value("TERM") != "dumb"
        var line = ProgressLine(total: nil, isShown: canDraw, now: 0)
        guard let client = try? HTTPClient(template, cancellation: cancellation) else { return }
        while true {
            client.pause(nanoseconds: Self.intervalNanoseconds)
            if isOver.load(ordering: .sequentiallyConsistent) { return }
            let reason: (message: String, progresses: Bool)? = Self.reason(asking: client)
            if let reason, !(canDraw && reason.progresses) { return Self.printOnce(reason.message) }
            drawn.withLock { $0 = reason?.message }
            if let reason { line.say(reason.message) } else if canDraw { line.clear() }
        }
    }

    private static func reason(asking client: HTTPClient) -> (message: String, progresses: Bool)? {
        let request = ClusterView.request
        guard let body = try? client.answer(to: request, idleNanoseconds: timeoutNanoseconds),
            let status = try? JSONAnswer(body),
            let slow = ClusterView(status).slowReports
        else { return nil }
        return (slow.message, slow.waitsFor == nil)
    }

    private static func printOnce(_ message: String) {
        if !isPrinted.exchange(true, ordering: .relaxed) { Warnings.print(message) }
    }
}

extension HTTPClient {
    /// Silence of a gateway during a report: longer than the minute after which it responds with what it has
    /// counted.
    static let reportNanoseconds: UInt64 = 75_000_000_000

    /// The response to a count or to a request about scripts, with the reason if it is slow or incomplete.
    func report(_ request: HTTPRequest) throws(CommandFailure) -> JSONAnswer {
        let response = try JSONAnswer(
            try SlowReportNotice.during(self) { () throws(CommandFailure) in
                try answer(to: request, idleNanoseconds: Self.reportNanoseconds)
            })
        let root: Int = response.document.root
        let isCutShort: Bool =
            if let data = response.member("data", root) {
                response.member("searched", data) != nil
            } else {
                !response.isTrue("complete", root)
            }
        if isCutShort { SlowReportNotice.explain(asking: self) }
        return response
    }
}
