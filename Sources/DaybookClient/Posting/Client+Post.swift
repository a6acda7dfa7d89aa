extension Client {
    /// Records an event, and returns when it is in the cluster or in the spool.
    ///
    /// With a spool, each host gets one attempt, and the event never overtakes those that wait.
    @discardableResult
    public func post(_ event: Event) async throws -> Receipt {
        var batch = Batch()
        batch.append(event.line, id: event.id)
        return try await deliver(batch)[0].get()
    }

    /// Records events in order, in as many requests as they need, and returns a receipt for each.
    ///
    /// A refused event does not stop the others. The error that is then thrown has all
    /// ``DaybookError/results``.
    @discardableResult
    public func post(_ events: some Sequence<Event>, isolation: isolated (any Actor)? = #isolation)
        async throws -> [Receipt]
    {
        var results: [Result<Receipt, DaybookError>] = []
        do {
            var batch = Batch()
            for event in events {
                let line = event.line
                if !batch.hasRoom(for: line) {
                    results += try await deliver(batch)
                    batch = Batch()
                }
                batch.append(line, id: event.id)
            }
            if !batch.lines.isEmpty { results += try await deliver(batch) }
            return try results.enumerated().map { index, result in
                try result.mapError { $0.prefixed("event \(index + 1) of \(results.count)") }.get()
            }
        } catch var error as DaybookError {
            error.results = results
            throw error
        }
    }

    /// Sends the events that wait in the spool, and throws if some of this application still wait
    /// after the timeout.
    public func flush() async throws {
        try await outbox?.flush(to: gateways, timeout: timeout)
    }

    private func deliver(_ batch: Batch) async throws -> [Result<Receipt, DaybookError>] {
        // The caller learns this at once, even during an outage.
        guard batch.bytes <= Batch.byteLimit else {
            return [.failure(DaybookError(.refused, "the event is larger than 1 MiB"))]
        }
        if let outbox { return try await outbox.post(batch, to: gateways) }
        return try await batch.halving { try await $0.send(to: gateways, for: timeout) }
    }
}

/// The events of one request.
struct Batch: Sendable {
    /// More events or bytes go into the next request. Proxies often take no more than 1 MiB.
    static let countLimit: Int = 5_000
    static let byteLimit: Int = 1 << 20
    private static let tooLarge: DaybookError = .init(
        code: 413,
        body: [
            "code": 413, "status": "payload-too-large",
            "message": "The event is too large for a proxy.",
        ])

    private(set) var lines: [[UInt8]] = []
    private(set) var ids: [String] = []
    private(set) var bytes: Int = 0

    var body: [UInt8] {
        lines.reduce(into: []) { body, line in
            body += line
            body.append(0x0A)
        }
    }

    func hasRoom(for line: [UInt8]) -> Bool {
        lines.isEmpty || lines.count < Self.countLimit && bytes + line.count < Self.byteLimit
    }

    mutating func append(_ line: [UInt8], id: String) {
        lines.append(line)
        ids.append(id)
        bytes += line.count + 1
    }

    /// Passes the events to `send`. A 413 halves the request, and refuses a single event.
    func halving(_ send: (Batch) async throws -> [Result<Receipt, DaybookError>]) async throws
        -> [Result<Receipt, DaybookError>]
    {
        do {
            return try await send(self)
        } catch let error as DaybookError where error.code == 413 {
            guard lines.count > 1 else { return [.failure(Self.tooLarge)] }
            var (first, second) = (Batch(), Batch())
            let half = lines.count / 2
            for index in 0..<half { first.append(lines[index], id: ids[index]) }
            for index in half..<lines.count { second.append(lines[index], id: ids[index]) }
            return try await first.halving(send) + second.halving(send)
        }
    }

    /// Returns when every event is recorded, or refused for good. Until then the whole request is
    /// repeated, in which the recorded events are duplicates.
    func send(to gateways: Gateways, for timeout: Duration) async throws
        -> [Result<Receipt, DaybookError>]
    {
        var request = Request(["v1", "events"])
        request.headers["Content-Type"] = "application/x-ndjson"
        request.body = body
        request.hurry(for: timeout)
        // A large request gets another second for each 128 KiB.
        request.silenceLimit += .seconds(bytes >> 17)
        return try await gateways.call(request, for: timeout) { response in
            guard response.headers["daybook-events"] != nil else {
                try await response.check()
                throw DaybookError.unexpected("no header Daybook-Events")
            }
            var lines: [JSONValue] = []
            while let more = try await response.rows() { lines += more }
            let results = try zip(ids, lines).map {
                try Self.result(id: $0, line: $1, of: response)
            }
            guard results.count == ids.count else { throw DaybookError.unexpected("too few lines") }
            return results
        }
    }

    /// Throws unless the line decides its event.
    private static func result(id: String, line: JSONValue, of response: Response) throws -> Result<
        Receipt, DaybookError
    > {
        guard let code = line["code"]?.int else { throw DaybookError.unexpected("no code") }
        if code == 200 || line["status"]?.string == "mandrill-email-failed" {
            return .success(Receipt(id: id, data: line["data"] ?? [:]))
        }
        var error = DaybookError(code: code, body: line)
        error.retryAfter = response.retryAfter
        guard error.kind == .refused, code != 401 else { throw error }
        return .failure(error)
    }
}
