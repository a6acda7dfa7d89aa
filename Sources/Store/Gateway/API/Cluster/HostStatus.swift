import Crypto
package import Diagnosis
package import HTTPWire
import Ledger
import Records

/// The parts of the cluster's status that concern single hosts.
package enum HostStatus {
    /// The value of `ClusterView.openProblems`.
    package static func openProblems(_ state: GatewayState) -> [Finding] {
        (state.directory?.findings.open ?? []).map(\.finding).compactMap { open in
            var finding = Finding(
                name: open.key.kind, node: open.key.node.isEmpty ? nil : open.key.node,
                problem: open.problem, meaning: open.meaning, command: open.command)
            finding.subject = open.key.subject
            return finding.kind?.isOfOneGateway == true ? finding : nil
        }
    }

    /// Whether a host that takes no part still serves the route. A removed one can add itself again.
    package static func isServed(_ route: Route, despite exclusion: HostExclusion) -> Bool {
        route === ClusterRoutes.status
            || exclusion == .removed && MemberRoutes.all.contains { $0 === route }
    }

    /// Whether the route records something that a copy of a host would pass off as the original's.
    package static func recordsInHostsName(_ route: Route) -> Bool { route === BackupRoutes.record }

    /// Whether the request asks for the status, and has the token that `file` reads.
    package static func isRequested(
        by head: HTTPHead, _ bytes: Span<UInt8>, _ state: GatewayState,
        withTokenIn file: () -> [UInt8]?
    ) -> Bool {
        guard case .route(let route) = state.router.match(head.method, path: head.path, in: bytes),
            route === ClusterRoutes.status, let given = Credential.bearer(head, bytes),
            let token = file()?.filter({ $0 > 0x20 }), TokenText(parsing: token.span) != nil
        else { return false }
        // Hashing both keeps the time of the comparison from revealing the token.
        return state.hash.hash(given) == state.hash.hash(token)
    }
}
