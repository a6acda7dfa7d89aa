package import Linux
import PeerWire
package import Records

/// How connections inside a cluster are protected.
package enum PeerSecurity: Sendable {
    /// Plain bytes, on one machine alone.
    case plain
    /// Plain bytes wherever the other end is, because the operator says so.
    case plainBetweenHosts
    /// Both ends present a certificate of the cluster's authority; its common name says who they are.
    case mutual(PeerCertificates)

    /// Those of this process and its authority; none without TLS.
    package var certificates: [TLSCertificate] {
        if case .mutual(let own) = self { own.context.certificates } else { [] }
    }

    /// The common name in the certificate of a node.
    package static func name(of node: NodeID) -> String { "daybook node \(node)" }
    /// What the common name in the certificate of a gateway begins with.
    package static let gatewayPrefix = "daybook gateway "

    /// Refuses an address of this or another process that only TLS should be spoken with.
    func check(_ address: SocketAddress) throws(NodeFailure) {
        guard case .plain = self, !address.isLoopback else { return }
        throw Self.needed(for: address.description)
    }

    /// The same at the start, for a name is looked up.
    package func check(_ address: String) throws(NodeFailure) {
        guard case .plain = self, !SocketAddress.isLoopback(address) else { return }
        throw Self.needed(for: address)
    }

    private static func needed(for address: String) -> NodeFailure {
        NodeFailure(
            "\(address) is not a loopback address, and TLS is not set up: anybody on the network "
                + "could read and forge events. Create certificates with `daybook tls make-ca` and "
                + "`daybook tls issue`, and pass --peer-certificate, --peer-key and --peer-ca; or "
                + "pass --insecure-plain-tcp")
    }

    /// What to say of a failure of TLS between members.
    static func explained(_ failure: TLSSessionFailure) -> String {
        failure.kind == .notTLS
            ? "the other end does not speak TLS, and this one does: \(remedy)" : "TLS: \(failure)"
    }

    /// What to say of plain frames that cannot be read.
    static func explained(_ defect: FrameDefect) -> String {
        defect == .tls ? "\(defect), and this one does not: \(remedy)" : "\(defect)"
    }

    static let remedy =
        "set --peer-certificate, --peer-key and --peer-ca on all nodes and gateways, or on none"

    /// The end that accepted.
    func accepting(_ socket: consuming StreamSocket) throws(TLSFailure) -> StreamSocket {
        switch self {
        case .plain, .plainBetweenHosts: socket
        case .mutual(let own): try socket.accepting(by: own.context)
        }
    }

    /// The end that connects.
    func connecting(_ socket: consuming StreamSocket) throws(TLSFailure) -> StreamSocket {
        switch self {
        case .plain, .plainBetweenHosts: socket
        case .mutual(let own): try socket.connecting(by: own.context)
        }
    }

    /// Why the holder of the certificate at the other end is not who `hello` says; nil when it is.
    func objection(_ socket: borrowing StreamSocket, to hello: Handshake) -> String? {
        objection(socket, as: hello.role, hello.node)
    }

    func objection(_ socket: borrowing StreamSocket, as role: PeerRole, _ node: NodeID?) -> String?
    {
        guard case .mutual = self else { return nil }
        guard let name = socket.certifiedName else { return "it shows no certificate" }
        let isRight =
            switch role {
            case .node: node.map { name == Self.name(of: $0) } ?? false
            case .gateway: name.hasPrefix(Self.gatewayPrefix)
            }
        return isRight ? nil : "its certificate belongs to \"\(name)\""
    }
}
