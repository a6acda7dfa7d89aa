import Compression
package import HTTPWire
package import Linux

/// One address of one endpoint.
package struct GatewayAddress: Equatable, Sendable {
    package let endpoint: Endpoint
    package let address: SocketAddress
}

/// A connection to a gateway, and the bytes that were read from it. No call blocks.
package final class GatewayConnection {
    let socket: StreamSocket
    package let gateway: GatewayAddress
    package var reader: HTTPResponseReader = .init()
    /// Whether a response has begun and is not over.
    var isInBody: Bool = false
    /// Set while the body of a compressed response is read.
    var decoder: ZstandardDecoder?
    /// Whether the request was answered before it was sent whole.
    var isCutShort: Bool = false

    package var endpoint: Endpoint { gateway.endpoint }

    private init(_ socket: consuming StreamSocket, to gateway: GatewayAddress) {
        self.socket = socket
        self.gateway = gateway
    }

    /// Begins to connect. Throws a `SystemError` or a `TLSFailure`.
    static func open(to gateway: GatewayAddress, security: TLSContext?) throws -> GatewayConnection
    {
        let endpoint = gateway.endpoint
        let socket = try StreamSocket.connect(to: gateway.address)
        let pinned = try endpoint.fingerprint.map(TLSContext.client(pinning:))
        guard endpoint.isSecure, let security = pinned ?? security else {
            return GatewayConnection(socket, to: gateway)
        }
        return GatewayConnection(
            try socket.connecting(by: security, to: endpoint.host), to: gateway)
    }

    func nextEvent() throws(HTTPFailure) -> HTTPResponseReader.Event {
        do throws(HTTPResponseDefect) {
            return try reader.next()
        } catch {
            throw .malformed(error)
        }
    }
}
