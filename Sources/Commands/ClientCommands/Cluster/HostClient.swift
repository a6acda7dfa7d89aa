package import CommandLine
package import Diagnosis
package import JSON
import Linux
package import Records

/// The requests of `daybook host invite` and `host join`, to a gateway that needs no flags.
package struct HostClient {
    /// A member, as the leader or the inviter reports it.
    package struct Member {
        package let id: NodeID
        package let address: String
        package let isVoter: Bool
        package let hasDisk: Bool
        package let isReachable: Bool
        package let isInvited: Bool
        package let lagEntries: UInt64?
        package let linkError: String?

        /// The host of `address`, without brackets.
        package var host: String { (try? Endpoint("https://" + address))?.host ?? address }

        package static func list(_ name: StaticString, in json: JSONAnswer) -> [Member] {
            json.elements(name, json.document.root).map { row in
                Member(
                    id: NodeID(UInt32(json.text("id", row)) ?? 0),
                    address: Printable.text(json.text("address", row)),
                    isVoter: json.text("member", row) == "voter",
                    hasDisk: json.optionalText("incarnation", row) != nil,
                    isReachable: json.isTrue("reachable", row),
                    isInvited: json.isTrue("invited", row),
                    lagEntries: UInt64(json.text("lag_entries", row)),
                    linkError: json.optionalText("link_error", row))
            }
        }
    }

    /// A request is repeated for this long while the cluster is not ready.
    private static let patienceNanoseconds: UInt64 = 15_000_000_000

    private let client: HTTPClient
    private let isLocal: Bool

    /// The address and key hash of the server that runs on this host. Plain HTTP has no hash.
    package static var published: (address: String, pin: [UInt8]?)? {
        LocalServer.find().map { ($0.authority, $0.fingerprint) }
    }

    /// A client of the server on this host, also across its restarts.
    package init(token: String) throws {
        client = try HTTPClient(Endpoint.list(orLocal: nil, mayAssume: false), token: token)
        isLocal = true
    }

    /// A client that sends nothing unless the server at `address` has the key with this hash.
    package init(address: String, pin: [UInt8], token: String? = nil) throws {
        var endpoint = try Endpoint("https://" + address)
        endpoint.fingerprint = pin
        client = try HTTPClient([endpoint], token: token)
        isLocal = false
    }

    /// The members as the leader sees them.
    package func members() throws -> [Member] {
        let response = try send(HTTPRequest(target: "/v1/cluster/members"))
        return Member.list("members", in: try JSONAnswer(response))
    }

    package func status() throws -> (nodes: [Member], view: ClusterView) {
        let json = try JSONAnswer(try send(ClusterView.request))
        return (Member.list("nodes", in: json), ClusterView(json))
    }

    /// The members that were removed. No expiry removes these records.
    package func removals() throws -> [(node: UInt32, time: Timestamp)] {
        let request = HTTPRequest(
            target: "/v1/events?resource=administration&unique_id=members/delete")
        return try client.answer(to: request).split(separator: 0x0A).compactMap { line in
            let row = try JSONAnswer(Array(line))
            guard let node = UInt32(row.text("subject", row.document.root)),
                let time = RFC3339.timestamp(row.text("recorded_at", row.document.root))
            else { return nil }
            return (node, time)
        }
    }

    /// The highest number that a removed member had.
    package func highestRemovedNode() throws -> UInt32 {
        guard let removals = try? removals() else {
            // Damage must not prevent a replacement. Each invited number has taken an entry of the log.
            Warnings.print(
                "warning: the records of removed members cannot be read, so new ones get high numbers"
            )
            return UInt32(min(try status().view.commit, 1 << 31))
        }
        return removals.map(\.node).max() ?? 0
    }

    /// Removes a member, and returns lines about its host's tokens.
    package func remove(_ node: NodeID) throws(CommandFailure) -> [String] {
        MemberCommand.tokenLines(try JSONAnswer(try post("members/remove", node: node)))
    }

    /// Posts to `/v1/cluster/PATH`.
    @discardableResult
    package func post(
        _ path: String, node: NodeID, _ fields: JSONObject = [:]
    ) throws(CommandFailure) -> [UInt8] {
        try send(Self.request(path, node: UInt64(node.value), fields))
    }

    static func request(_ path: String, node: UInt64, _ fields: JSONObject) -> HTTPRequest {
        var body: JSONObject = ["node": node]
        body += fields
        return HTTPRequest(
            method: "POST", target: "/v1/cluster/" + path, contentType: "application/json",
            body: body.jsonBytes)
    }

    /// A given gateway that cannot be reached is not tried again.
    private func send(_ request: HTTPRequest) throws(CommandFailure) -> [UInt8] {
        let deadline = Clock.monotonicNanoseconds() + Self.patienceNanoseconds
        while true {
            do throws(CommandFailure) { return try client.answer(to: request) } catch {
                guard error.code == .notReady, Clock.monotonicNanoseconds() < deadline,
                    client.isWorthAnother || isLocal
                else {
                    let text = error.description
                    let hint = HTTPFailure.addressHint
                    throw CommandFailure(
                        error.code, String(text.dropLast(text.hasSuffix(hint) ? hint.count : 0)))
                }
                client.pause(nanoseconds: 200_000_000)
            }
        }
    }
}
