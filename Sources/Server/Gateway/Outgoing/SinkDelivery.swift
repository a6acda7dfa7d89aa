package import Delivery
package import Linux
package import Records

/// How a gateway reaches the receivers of sinks.
package struct SinkDelivery: Sendable {
    /// Where their secrets are: a file with the name of each sink that this gateway may deliver to.
    package let secrets: String
    package let reach: SinkReach
    /// For HTTP, with `reach` as its address check.
    let outbound: OutboundSettings
    /// For syslog, with the authority and the client certificate of `outbound`.
    let security: TLSContext

    /// Reads the certificates, so that a wrong file fails the start.
    package init(secrets: String, reach: SinkReach, outbound: OutboundSettings) throws(TLSFailure) {
        var checked: OutboundSettings = outbound
        checked.reach = reach
        self.secrets = secrets
        self.reach = reach
        self.outbound = checked
        security = try .client(authority: outbound.authorityFile, identity: outbound.identity)
    }

    var names: AddressBook { outbound.names }

    /// Reads the file of this name.
    package func secret(named name: String, of kind: Sink.Kind) throws -> SinkSecret {
        let text: [UInt8] = try SmallFile.read("\(secrets)/\(name)", limit: SinkSecret.fileBytes)
        return try SinkSecret(String(decoding: text, as: UTF8.self), of: kind)
    }

    /// The name that the certificate of `host` must have.
    func certificateName(of host: String) -> String {
        outbound.certificateNames[host.lowercased()] ?? host
    }
}
