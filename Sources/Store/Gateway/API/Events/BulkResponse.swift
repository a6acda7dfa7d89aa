// Invariants: the status reflects every line. The body is a prefix of the lines, each of them whole.

/// The response to a bulk post, held back until every event is decided.
package struct BulkResponse: Sendable {
    /// Bytes of a bulk response's lines about failed events, which can be a hundred times longer than what was
    /// sent. Further lines are only counted.
    package static let failureBytes: Int = 4 * 1_024 * 1_024
    /// Bytes of all lines while memory is short.
    package static let bodyBytesWhenShort: Int = 64 * 1_024

    private var body: [UInt8] = []
    private var failureByteCount: Int = 0
    private var total: Int = 0
    private var listed: Int = 0
    private var refused: Int = 0
    private var retryable: Int = 0
    /// The number of the first event that was not recorded, from 1.
    private var firstFailed: Int?
    private var hasTokenEnded: Bool = false

    package init() {}

    /// Bytes of memory.
    package var heldBytes: Int { body.count }

    /// Takes the line of the next event.
    package mutating func add(_ line: [UInt8], _ status: Status, isMemoryShort: Bool) {
        // Late mail is the gateway's to retry: the event is recorded.
        let isRecorded = status == .actionSuccessful || status == .mandrillEmailFailed
        if !isRecorded { failureByteCount += line.count }
        if listed == total, failureByteCount <= Self.failureBytes,
            !isMemoryShort || body.count + line.count <= Self.bodyBytesWhenShort
        {
            body += line
            listed += 1
        }
        total += 1
        guard !isRecorded else { return }
        firstFailed = firstFailed ?? total
        if status.code == 429 || status.code >= 500 { retryable += 1 } else { refused += 1 }
        if status.code == 401 { hasTokenEnded = true }
    }

    /// Shippers drop a batch after 422, which is right once its other events are recorded. They keep
    /// it after 401, where good events were refused.
    private var status: Int {
        if retryable > 0 { return 503 }
        if hasTokenEnded { return 401 }
        return refused > 0 ? 422 : 200
    }

    package func answer(headers: [(StaticString, String)], retryAfterSeconds: Int) -> Response {
        var counts: String =
            "total=\(total), listed=\(listed), refused=\(refused), retry=\(retryable)"
        if let firstFailed { counts += ", first-failed=\(firstFailed)" }
        var headers: [(StaticString, String)] = headers + [("Daybook-Events", counts)]
        if status == 503 { headers.append(("Retry-After", "\(retryAfterSeconds)")) }
        if status == 401 { headers.append(("WWW-Authenticate", "Bearer realm=\"daybook\"")) }
        return Response(
            status: status, contentType: "application/x-ndjson", body: body, headers: headers)
    }
}
