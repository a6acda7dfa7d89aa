// A subscription's reader repeats these steps:
// 1. It asks for a page under its random lease, and waits while another reader has the lease.
//    The client's next loop takes over the lease of one that has ended.
// 2. If the subscription is missing, it checks the settings, delivers a restart, and only then
//    creates it. A crash in between repeats the restart, so no copy is left stale.
// 3. It delivers the page, and acknowledges it with the page's log and generation. If either has
//    changed, the next page says where to go on.

import Foundation
import Synchronization

extension Client {
    /// Reads the log while the cluster remembers the position, until the task is cancelled or an
    /// error is thrown.
    ///
    /// ```swift
    /// try await daybook.subscribe("copy") { rows in try table.apply(rows) }
    /// ```
    ///
    /// A page is acknowledged when `process` returns. If it throws or the program ends, the page
    /// comes again. One reader at a time has the subscription; another takes over about a minute
    /// after its last request. Lost connections are reported to the error handler, and retried.
    ///
    /// - Parameters:
    ///   - name: The subscription. If it is missing, a ``Row/restart(_:)`` is delivered, and it is
    ///     created at the log's beginning.
    ///   - query: Selects revisions. An existing subscription must have the same.
    ///   - limit: The most rows in a page, up to 10,000; by default 1,000.
    ///   - isolation: The actor on which `process` runs; by default the caller's.
    ///   - process: Gets each page that has rows.
    public func subscribe(
        _ name: String, query: String? = nil, limit: Int? = nil,
        isolation: isolated (any Actor)? = #isolation, _ process: ([Row]) async throws -> Void
    ) async throws {
        let ended = leases.ended.withLock { $0.removeValue(forKey: name) }
        let lease = ended ?? UUID().uuidString.lowercased().filter { $0 != "-" }
        // A loop that only waited must not replace the lease that holds the subscription.
        var hadLease = ended != nil
        defer { if hadLease { leases.ended.withLock { $0[name] = lease } } }
        let subscription = Subscription(
            gateways: gateways, name: name, query: query, limit: limit, lease: lease)
        var isFirst = true
        var reported: Set<String> = []
        while true {
            defer { isFirst = false }
            let page = try await subscription.page(waits: !isFirst)
            guard let rows = page.rows else {
                try await subscription.check()
                let cursor = Cursor(log: page.log).description
                try await process([.restart(Restart(reason: "missing", cursor: cursor))])
                try await subscription.create()
                continue
            }
            hadLease = true
            if isFirst, query != nil { try await subscription.create() }
            gateways.report(
                mayLack: page.body.mayLack, in: "subscription \(name)", reported: &reported)
            if !rows.isEmpty { try await process(rows) }
            try await subscription.acknowledge(page)
        }
    }
}

/// The lease of each subscription whose loop has ended.
final class Leases: Sendable {
    let ended: Mutex<[String: String]> = .init([:])
}

private struct Subscription {
    struct Page {
        let log: String
        /// nil if the subscription is missing.
        var rows: [Row]?
        var body: JSONValue = [:]

        var restart: Row? {
            rows?.first { if case .restart = $0 { true } else { false } }
        }
    }

    let gateways: Gateways
    let name: String
    let query: String?
    let limit: Int?
    let lease: String

    func page(waits: Bool) async throws -> Page {
        var request = Request(
            ["v1", "subscriptions", name, "events"],
            query: ["lease": lease, "wait": waits ? "20" : nil, "limit": limit?.description])
        request.silenceLimit = .seconds(35)
        request.isLongLived = true
        var isStandby = false
        while true {
            do {
                return try await gateways.call(request, for: nil, read: page(in:))
            } catch let error as DaybookError where error.status == "no-such-subscription" {
                return Page(log: error.log ?? "")
            } catch var error as DaybookError where error.status == "subscription-in-use" {
                if !isStandby {
                    error.message =
                        "subscription \(name) waits for another reader's lease. "
                        + "If that reader has ended, this takes about a minute at most"
                    gateways.report(error)
                }
                isStandby = true
                try await Task.sleep(for: min(error.retryAfter ?? .seconds(1), .seconds(5)))
            }
        }
    }

    private func page(in response: Response) async throws -> Page {
        try await response.check()
        let body = try await response.json()
        guard response.headers["daybook-removals"] != nil else {
            let advice = "create it with --removals, or use another name"
            throw DaybookError(.refused, "subscription \(name) would keep erased events: \(advice)")
        }
        guard let lines = body.elements(of: "events") else {
            throw DaybookError.unexpected("no events")
        }
        var cursor = Cursor(log: response.headers["daybook-log"] ?? "")
        let rows = try lines.compactMap { try cursor.advance(over: $0) }
        return Page(log: cursor.log, rows: rows, body: body)
    }

    /// Throws if a creation would be refused. An invalid `from` makes the server only list the faults.
    func check() async throws {
        do {
            try await create(from: -1)
        } catch let error as DaybookError {
            guard let code = error.code, let all = error.response?["errors"]?.array else {
                throw error
            }
            let faults = all.filter { $0["attr"]?.string != "from" }
            if faults.isEmpty { return }
            let body: JSONValue = [
                "title": error.status, "detail": "The subscription is invalid.", "errors": faults,
            ]
            throw DaybookError(code: code, body: body)
        }
    }

    /// Also succeeds if it exists with the same settings.
    func create(from start: Int = 0) async throws {
        let settings = JSONValue(members: [
            ("name", name), ("from", start), ("removals", true), ("q", query),
        ])
        _ = try await send(Request(["v1", "subscriptions"], json: settings))
    }

    func acknowledge(_ page: Page) async throws {
        guard let sequence = page.body["sequence"] else { return }
        let position = JSONValue(members: [
            ("sequence", sequence), ("lease", lease), ("generation", page.body["generation"]),
        ])
        var request = Request(["v1", "subscriptions", name, "acknowledge"], json: position)
        request.headers["Daybook-Log"] = page.log
        let outdated: [String?] = ["subscription-reset", "other-log", "no-such-subscription"]
        do {
            let next = try await send(request)["next_sequence"]?.int
            if let restart = page.restart, next != 0 {
                // The cursor's `seen` is the sequence after the restart row.
                guard let next, try next >= Cursor(parsing: restart.cursor).seen else {
                    throw DaybookError(
                        .refused,
                        "subscription \(name) cannot begin again at 0 before `daybook upgrade finish`. "
                            + "Finish the upgrade, and subscribe again")
                }
                throw DaybookError(
                    .refused,
                    "an older leader let subscription \(name) pass a restart, so the copy is incomplete. "
                        + "Finish the upgrade, and run `daybook subscription reset \(name) --from 0`"
                )
            }
        } catch let error as DaybookError where outdated.contains(error.status) {
            return
        } catch let error as DaybookError where error.status == "subscription-in-use" {
            // Only a cluster before `upgrade finish` refuses this. The page comes again, to whoever has the lease.
            gateways.report(error.prefixed("a page of subscription \(name) took too long"))
        }
    }

    private func send(_ request: Request) async throws -> JSONValue {
        try await gateways.call(request, for: nil) { response in
            try await response.check()
            return try await response.json()
        }
    }
}
