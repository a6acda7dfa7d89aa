import HTTPWire
import Linux
import Synchronization

/// The line on standard error that names the cluster before a command destroys something in it.
package final class ClusterNotice: Sendable {
    private let isDestructive: Bool
    /// A command may make several clients.
    private let isPrinted = Atomic<Bool>(false)

    package init(isDestructive: Bool = false) { self.isDestructive = isDestructive }

    /// Throws if the cluster is ambiguous, or if that of a destructive command cannot be reached.
    package func printOnce(for client: HTTPClient, _ gateways: Gateways) throws {
        guard !isPrinted.exchange(true, ordering: .relaxed) else { return }
        if let ambiguity = gateways.ambiguity {
            throw UsageError("\(ambiguity): choose with --as or --to")
        }
        guard isDestructive else { return }
        var log: LogName?
        defer {
            let addresses = gateways.endpoints.map(\.url).joined(separator: ",")
            if StandardStream.error.isTerminal {
                let data: String = log.map { " (its data has the id \($0))" } ?? ""
                Self.print("using the server at \(addresses)\(data)")
            } else {
                Self.print("cluster \(addresses)" + (log.map { ", log \($0)" } ?? ""))
            }
        }
        do throws(HTTPFailure) {
            // If a gateway is ready, the client keeps its log, and other logs refuse its requests.
            let head = try client.send(HTTPRequest(target: "/health/ready"))
            log = client.log ?? (gateways.endpoints.count == 1 ? LogName(head) : nil)
            _ = try client.collectBody(limit: HTTPClient.answerLimit)
        } catch {
            throw error.failure
        }
    }

    private static func print(_ text: String) {
        StandardStream.error.write("daybook: \(Printable.text(text))\n")
    }
}
