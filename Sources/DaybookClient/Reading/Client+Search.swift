extension Client {
    /// The current revision of an event; nil if it is unknown or erased.
    public func event(_ id: String) async throws -> RecordedEvent? {
        try await find("read", id: id).flatMap { RecordedEvent($0) }
    }

    /// The revisions of an event, oldest first; empty if it is unknown or erased.
    public func history(_ id: String) async throws -> [RecordedEvent] {
        guard let history = try await find("history", id: id) else { return [] }
        var reported: Set<String> = []
        gateways.report(mayLack: history.mayLack, in: "the history", reported: &reported)
        return try history.events()
    }

    /// The current revisions that match a query, such as `outcome:failed started:>-7d`, in the order
    /// of the log. All pages show the same moment.
    public func search(_ query: String? = nil) -> Results<RecordedEvent> {
        Results {
            var last: (data: JSONValue, log: String?)?
            var reported: Set<String> = []
            return {
                let next = last?.data["next"]
                guard last == nil || next?.string != nil else { return nil }
                let parameters = JSONValue(members: [
                    ("q", query), ("page.size", 1_000), ("page.seconds", 5), ("page.after", next),
                ])
                // Naming the log makes a restore between two pages an error.
                let page = try await call("index", parameters, log: last?.log)
                gateways.report(mayLack: page.data.mayLack, in: "the search", reported: &reported)
                last = page
                return try page.data.events()
            }
        }
    }

    private func find(_ action: String, id: String) async throws -> JSONValue? {
        do {
            return try await call(action, ["unique_id": id]).data
        } catch let error as DaybookError {
            let fault = error.response?["errors"]?.array?.first?["message"]
            guard fault == "unknown id" || fault == "erased" else { throw error }
            return nil
        }
    }

    private func call(_ action: String, _ parameters: JSONValue, log: String? = nil) async throws
        -> (data: JSONValue, log: String?)
    {
        var request = Request(["api", "v1", "audit_events_fmp", action], json: parameters)
        request.headers["Daybook-Log"] = log
        return try await gateways.call(request, for: timeout) { response in
            try await response.check()
            guard let data = try await response.json()["data"] else {
                throw DaybookError.unexpected("no data")
            }
            return (data, response.headers["daybook-log"])
        }
    }
}

extension JSONValue {
    /// Why this page may lack events.
    var mayLack: [String] { self["may_lack"]?.array?.compactMap(\.string) ?? [] }

    fileprivate func events() throws -> [RecordedEvent] {
        guard let rows = elements(of: "results") else {
            throw DaybookError.unexpected("no results")
        }
        return rows.compactMap { RecordedEvent($0) }
    }
}
