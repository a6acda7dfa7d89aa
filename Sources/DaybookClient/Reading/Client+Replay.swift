// A replay is a series of streams:
// 1. A stream begins at the cursor, and names the cursor's log. The cursor moves with each row.
// 2. A stream that breaks, or ends without its closing row, is continued at the next host.
// 3. A restart row, or the refusal `other-log`, is delivered as a restart. It ends the stream, and
//    the next one begins at 0.

extension Client {
    /// Reads the log in order: each revision, and the removals that keep a copy right.
    ///
    /// ```swift
    /// for try await row in daybook.replay(after: cursor, follow: true) {
    ///     if case .event(let event) = row { print(event.script) }
    /// }
    /// ```
    ///
    /// - Parameters:
    ///   - cursor: The ``Row/cursor`` of the last row that you have processed; nil or empty to begin
    ///     with the first.
    ///   - follow: Whether to wait for new rows for ever. Lost connections are then reported to the
    ///     error handler, and the replay continues. Otherwise it ends when it is complete.
    ///   - query: Selects revisions, such as `host:fm1`.
    ///   - fields: The members to read, such as `["posted"]`, which is faster than all.
    public func replay(
        after cursor: String? = nil, follow: Bool = false, query: String? = nil,
        fields: [String]? = nil
    ) -> Results<Row> {
        Results {
            let replay = Replay(
                gateways, after: cursor, follow: follow, query: query, fields: fields)
            return { try await replay.next(timeout: follow ? nil : timeout) }
        }
    }
}

private final class Replay {
    private let gateways: Gateways
    private let follow: Bool
    private let query: String?
    private let fields: String?
    private var cursor: Result<Cursor, any Error>
    /// The moment from which the query's relative times count, in all streams.
    private var queryTime: String?
    private var stream: Response?
    private var host: Int = 0
    private var isComplete: Bool = false
    private var reported: Set<String> = []

    init(_ gateways: Gateways, after text: String?, follow: Bool, query: String?, fields: [String]?)
    {
        self.gateways = gateways
        self.follow = follow
        self.query = query
        self.fields = fields.map { ($0 + ["unique_id"]).joined(separator: ",") }
        cursor = Result { try Cursor(parsing: text ?? "") }
    }

    func next(timeout: Duration?) async throws -> [Row]? {
        if isComplete { return nil }
        // A stream may have been open for hours, so the time limit counts from its failure.
        if stream != nil {
            do {
                return try await read()
            } catch let error as DaybookError {
                gateways.passOver(host)
                if follow { gateways.report(error.prefixed("continuing a replay")) }
            }
        }
        do {
            return try await gateways.retrying(for: timeout) { host in
                try await open(at: host)
                return try await read()
            }
        } catch let error as DaybookError where error.status == "other-log" {
            // Without progress, a restart would repeat for ever.
            guard let log = error.log, try cursor.get() != Cursor(log: log) else { throw error }
            cursor = .success(Cursor(log: log))
            return [.restart(Restart(reason: "restored", cursor: "\(Cursor(log: log))"))]
        }
    }

    private func open(at host: Int) async throws {
        var position = try cursor.get()
        var request = Request(
            ["v1", "events"],
            query: [
                "from": "\(position.next)", "follow": "\(follow)", "removals": "true",
                "keep_alive": "true", "q": query, "query_time": queryTime, "fields": fields,
            ])
        request.headers["Prefer"] = "closing-row"
        request.headers["Daybook-Log"] = position.log.isEmpty ? nil : position.log
        // The server sends an empty line after 15 s of silence.
        request.silenceLimit = .seconds(35)
        request.isLongLived = true
        let response = try await gateways.send(request, to: host)
        try await response.check()
        let log = response.headers["daybook-log"] ?? ""
        guard position.log.isEmpty || position.log == log,
            response.headers["daybook-removals"] != nil
        else {
            throw DaybookError(.refused, "a proxy drops Daybook's headers, or Daybook is too old")
        }
        position.log = log
        cursor = .success(position)
        if query != nil { queryTime = queryTime ?? response.headers["daybook-query-time"] }
        let reasons = (response.headers["daybook-may-lack"] ?? "").split { $0 == "," || $0 == " " }
        gateways.report(mayLack: reasons.map(String.init), in: "the replay", reported: &reported)
        stream = response
        self.host = host
    }

    /// The rows of the next whole lines. After an error the stream is closed, and the cursor unchanged.
    private func read() async throws -> [Row] {
        let response = stream.take()
        var lines: [JSONValue] = []
        // An empty or partial line is no progress, and must not renew the time limit.
        while lines.isEmpty {
            guard let more = try await response?.rows() else {
                throw DaybookError.unexpected("the replay ended early")
            }
            lines = more
        }
        var position = try cursor.get()
        var rows: [Row] = []
        var goesOn = true
        for line in lines where goesOn {
            if let row = try position.advance(over: line) {
                rows.append(row)
                if case .restart = row { goesOn = false }
            } else if line["replay"]?.string == "complete" {
                isComplete = !follow
                goesOn = false
            }
        }
        cursor = .success(position)
        if goesOn { stream = response }
        return rows
    }
}
