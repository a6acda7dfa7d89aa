package import Delivery
import Gateway
package import Linux
package import Records

/// How a gateway reaches the receivers of sinks.
package struct SinkDelivery: Sendable {
    struct Stored: Sendable {
        let kind: Sink.Kind
        /// nil if this gateway cannot decrypt it.
        let text: String?
    }

    /// The directory with a secret file for each sink or target that is not stored; nil for none.
    package let secrets: String?
    /// The stored targets by name.
    var stored: Locked<[String: Stored]> = Locked([:])
    package let reach: SinkReach
    /// The settings for HTTP, with `reach` as its address check.
    let outbound: OutboundSettings
    /// The TLS context for syslog, with the authority and the client certificate of `outbound`. nil
    /// without either files or a client certificate, because loading it takes time.
    let security: TLSContext?

    /// Without files, to public addresses only.
    init() {
        var checked = OutboundSettings()
        checked.reach = SinkReach()
        (secrets, reach, outbound, security) = (nil, SinkReach(), checked, nil)
    }

    /// Reads the certificates, so that a wrong file fails the start.
    package init(secrets: String?, reach: SinkReach, outbound: OutboundSettings) throws(TLSFailure)
    {
        var checked: OutboundSettings = outbound
        checked.reach = reach
        checked.keepsSystemAuthorities = true
        self.secrets = secrets
        self.reach = reach
        self.outbound = checked
        security =
            secrets == nil && outbound.identity == nil
            ? nil
            : try .client(
                authority: outbound.authorityFile, besideSystem: true, identity: outbound.identity)
    }

    var names: AddressBook { outbound.names }

    package func hasFile(named name: String) -> Bool {
        secrets.map { SmallFile.exists("\($0)/\(name)") } ?? false
    }

    /// Reads the file of this name, or else the stored target. Gateways without the file use the stored one.
    package func secret(named name: String, of kind: Sink.Kind) throws -> SinkSecret {
        if let secrets, !kind.hasSecretURL || hasFile(named: name) {
            let text: [UInt8] = try SmallFile.read(
                "\(secrets)/\(name)", limit: SinkSecret.fileBytes)
            return try SinkSecret(String(decoding: text, as: UTF8.self), of: kind)
        }
        guard kind.hasSecretURL, let target = stored.withLock({ $0[name] }) else {
            throw NodeFailure(TargetSite.missingReason(name, kind: kind))
        }
        guard target.kind == kind else {
            throw NodeFailure(
                "the target \(name) has the kind \(target.kind.slug), not \(kind.slug)")
        }
        guard let text = target.text else { throw NodeFailure(TargetSite.unreadableReason(name)) }
        return try SinkSecret(text, of: kind)
    }

    /// The name that the certificate of `host` must have.
    func certificateName(of host: String) -> String {
        outbound.certificateNames[host.lowercased()] ?? host
    }
}
