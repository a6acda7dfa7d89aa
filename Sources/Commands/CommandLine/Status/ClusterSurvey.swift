package import Diagnosis
package import JSON

extension ClusterView {
    package static var request: HTTPRequest { HTTPRequest(target: "/v1/cluster") }

    package init(asking client: HTTPClient) throws(CommandFailure) {
        self.init(try JSONAnswer(try client.answer(to: Self.request)))
    }
}

/// The views of a command's gateways, asked in turn until one is good enough.
///
/// `GET /v1/cluster` succeeds at a gateway that reaches no leader, so `HTTPClient` alone would
/// stay with it.
package struct ClusterSurvey {
    package struct Report {
        package let endpoint: Endpoint
        package let client: HTTPClient
        package let answer: JSONAnswer
        package let view: ClusterView

        /// Greater for a gateway that knows more.
        fileprivate var rank: (Int, Int) {
            (
                view.serves ? 2 : view.unreachedLeader == nil ? 0 : 1,
                view.nodes.count(where: \.isReachable)
            )
        }
    }

    package let best: Report
    /// The gateways that were asked, and answered.
    package let reports: [Report]

    /// Throws if no gateway answers, or if the first one that does refuses the request.
    package init(_ arguments: Arguments, until isEnough: (ClusterView) -> Bool) throws {
        let gateways = try Gateways(arguments)
        let security = try gateways.security()
        var reports: [Report] = []
        var failures: [String] = []
        for endpoint in gateways.endpoints {
            let client = try HTTPClient([endpoint], token: gateways.token, security: security)
            try arguments.notice.printOnce(for: client, gateways)
            do throws(CommandFailure) {
                let answer = try JSONAnswer(try client.answer(to: ClusterView.request))
                let view = ClusterView(answer)
                reports.append(
                    Report(endpoint: endpoint, client: client, answer: answer, view: view))
                if isEnough(view) { break }
            } catch {
                guard error.code == .notReady || !reports.isEmpty else { throw error }
                if !failures.contains(error.description) { failures.append(error.description) }
            }
        }
        guard let best = reports.max(by: { $0.rank < $1.rank }) else {
            throw CommandFailure(.notReady, failures.joined(separator: "; "))
        }
        (self.best, self.reports) = (best, reports)
    }
}
