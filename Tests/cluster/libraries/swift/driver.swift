// Calls the Swift library as the lines on standard input say. support/library_drivers.py has the protocol.

import DaybookClient
import Foundation

/// An error of the code that uses the library.
struct CallerError: Error, CustomStringConvertible {
    let description: String = "the caller failed"
}

func say(_ line: JSONValue) {
    // A row keeps the server's text, which may have line breaks between its values.
    let bytes = line.description.utf8.map { $0 == 0x0A ? 0x20 : $0 }
    FileHandle.standardOutput.write(Data(bytes + [0x0A]))
}

func describe(_ event: RecordedEvent) -> JSONValue {
    [
        "kind": "event", "cursor": Row.event(event).cursor, "unique_id": event.id,
        "sequence": event.sequence, "current": event.current, "data": event.data,
    ]
}

func describe(_ receipt: Receipt) -> JSONValue {
    if receipt.spooled { return ["unique_id": receipt.id, "spooled": true] }
    return [
        "unique_id": receipt.id, "spooled": false, "sequence": receipt.sequence,
        "revision": receipt.revision, "duplicate": receipt.duplicate,
    ]
}

func makeEvent(_ members: JSONValue) throws -> Event {
    Event(
        id: members["unique_id"]?.string, script: members["script_name"]?.string ?? "",
        file: members["file_name"]?.string ?? "", host: members["host_name"]?.string,
        start: try members["start_time"]?.decode() ?? Date(),
        stop: try members["stop_time"]?.decode(), notes: members["notes"]?.array ?? [])
}

final class Command {
    private let arguments: JSONValue
    private var reply: String? = "next"

    init(_ line: String) throws { arguments = try JSONValue(parsing: line) }

    private subscript(name: String) -> String? { arguments[name]?.string }

    func perform(_ clients: inout [String: Client]) async throws -> JSONValue {
        let name = self["client"] ?? "main"
        if self["do"] == "open" { clients[name] = try open() }
        guard let client = clients[name] else { fatalError("the client \(name) is not open") }
        switch self["do"] {
        case "open": break
        case "post": return describe(try await client.post(makeEvent(arguments["event"] ?? [:])))
        case "post_many":
            let events = try (arguments["events"]?.array ?? []).map(makeEvent)
            return try await client.post(events).map { describe($0) }.jsonValue
        case "flush": try await client.flush()
        case "run":
            try await client.run(self["script"] ?? "", file: self["file"]) { run in
                run.note(arguments["note"] ?? .null)
                try handOver("running")
            }
        case "event": return try await client.event(self["id"] ?? "").map { describe($0) } ?? .null
        case "history":
            return try await client.history(self["id"] ?? "").map { describe($0) }.jsonValue
        default: try await read(from: client)
        }
        return .null
    }

    private func open() throws -> Client {
        try Client(
            urls: arguments["urls"]?.decode(), token: self["token"], ca: self["ca"],
            spool: self["spool"], spoolLimit: arguments["spool_bytes"]?.int ?? 1 << 30,
            timeout: .seconds(arguments["timeout"]?.decode(Double.self) ?? 30),
            onError: { say(["report": $0.description]) })
    }

    private func read(from client: Client) async throws {
        let query = self["query"]
        switch self["do"] {
        case "search":
            for try await event in client.search(query) { try handOver(item(.event(event))) }
        case "replay":
            let follows = arguments["follow"]?.bool ?? false
            for try await row in client.replay(after: self["after"], follow: follows, query: query)
            {
                try handOver(item(row))
            }
        case "subscribe":
            let limit = arguments["limit"]?.int
            try await client.subscribe(self["name"] ?? "", query: query, limit: limit) { rows in
                try handOver(rows.map(item).jsonValue)
            }
        default: fatalError("unknown command \(arguments)")
        }
    }

    private func item(_ row: Row) -> JSONValue {
        let isBrief = arguments["brief"]?.bool ?? false
        switch row {
        case .event(let event): return isBrief ? event.id.jsonValue : describe(event)
        case _ where isBrief: return .null
        case .removal(let removal):
            let ranges = removal.ranges.map { [$0.lowerBound, $0.upperBound] }
            return [
                "kind": "removal", "cursor": row.cursor, "reason": removal.reason, "ranges": ranges,
            ]
        case .restart(let restart):
            return ["kind": "restart", "cursor": row.cursor, "reason": restart.reason]
        }
    }

    /// Writes an item, and waits for the test's reply before the library may go on.
    private func handOver(_ item: JSONValue) throws {
        say(["item": item])
        if reply == "next" { reply = readLine() }
        if reply == "fail" || reply == nil { throw CallerError() }
    }
}

func serve() async throws {
    var clients: [String: Client] = [:]
    while let line = readLine() {
        do {
            say(["done": try await Command(line).perform(&clients)])
        } catch let error as DaybookError {
            say(["error": ["text": error.description, "status": error.status] as JSONValue])
        } catch let error as CallerError {
            say(["error": ["text": error.description] as JSONValue])
        }
    }
}

try await serve()
