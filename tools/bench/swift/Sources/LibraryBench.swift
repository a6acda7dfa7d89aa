import DaybookClient
import Foundation

/// `library-bench single|bulk|subscribe|replay PAGE` posts or reads the events whose ids are on
/// standard input, one a line. It prints the elapsed seconds and its CPU seconds as a JSON array.
@main struct LibraryBench {
    private struct Failure: Error { let message: String }
    /// Ends a subscription, which would otherwise wait for more rows.
    private struct CaughtUp: Error {}

    static func main() async {
        do {
            let arguments = CommandLine.arguments
            guard arguments.count == 3, let page = Int(arguments[2]) else {
                throw Failure(message: "usage: library-bench MODE PAGE")
            }
            let ids = Array(AnyIterator { readLine() })
            let client = try Client()
            // This request opens the connection before the clock starts.
            _ = try await client.event("none")
            let (began, cpuBegan) = (ContinuousClock.now, clock())
            let found = try await run(arguments[1], ids: ids, page: page, client: client)
            let seconds = began.duration(to: .now) / .seconds(1)
            let cpuSeconds = Double(clock() - cpuBegan) / Double(CLOCKS_PER_SEC)
            guard found == ids else {
                throw Failure(message: "the \(found.count) results are not the \(ids.count) events")
            }
            print([seconds, cpuSeconds])
        } catch {
            FileHandle.standardError.write(Data("\(error)\n".utf8))
            exit(1)
        }
    }

    /// Returns the ids of the events that were recorded or read.
    private static func run(_ mode: String, ids: [String], page: Int, client: Client) async throws
        -> [String]
    {
        var found: [String] = []
        switch mode {
        case "single":
            for id in ids where try await client.post(event(id)).duplicate == false {
                found.append(id)
            }
        case "bulk":
            let receipts = try await client.post(ids.lazy.map(event))
            found = receipts.filter { $0.duplicate == false }.map(\.id)
        case "replay":
            for try await case .event(let event) in client.replay() { found.append(event.id) }
        case "subscribe":
            do {
                try await client.subscribe(UUID().uuidString.lowercased(), limit: page) { rows in
                    for case .event(let event) in rows { found.append(event.id) }
                    if found.last == ids.last { throw CaughtUp() }
                }
            } catch is CaughtUp {}
        default:
            throw Failure(message: "there is no mode \(mode)")
        }
        return found
    }

    /// The event that the Python clients post too.
    private static func event(_ id: String) -> Event {
        let start = Date(timeIntervalSince1970: 1_772_330_400)
        return Event(
            id: id, script: "Nightly export", file: "Orders.fmp12", host: "fms01.example.com",
            start: start, stop: start + 9,
            notes: ["1200 rows were exported to the archive of the accounting department"])
    }
}
