import Crypto
package import Diagnosis
import Enrolment
package import Gateway
package import HTTPWire
import Linux

/// The state that a host of `--cluster-hosts` shares between its HTTP server and the thread that asks
/// the other hosts.
package struct EnrolmentStatus: Sendable {
    /// nil on a member that runs without the secret.
    package var route: EnrolmentRoute?
    /// Whether the cluster is new, and has yet to reach three voters.
    package var isFounding: Bool = false
    /// A reason for `/health/member` to fail that the node does not know.
    package var unreadiness: String?
    package var findings: [Finding] = []
    /// The sequence at which a restore of this host's store would end; nil until the log is open.
    package var logEnd: UInt64?
    /// The values for `NodeView.volume`, by the node's number.
    package var volumes: [UInt64: String] = [:]
    /// The value for `ClusterView.restoreAdvice`.
    package var restoreAdvice: String?

    package init(route: EnrolmentRoute?) { self.route = route }

    /// `body` is nil if it is too long.
    package mutating func respond(to body: [UInt8]?, from peer: ClientAddress) -> Response? {
        let (salt, isFounding) = (RandomBytes.make(count: SecretKey.nonceByteCount), isFounding)
        route?.host.isFounding = isFounding
        return route?.respond(to: body, from: peer, at: GatewayServer.now, salt: salt)
    }
}
