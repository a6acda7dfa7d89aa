import Crypto
import Linux
import Records
import Server

/// The subject of one of a host's three certificates.
struct CertificateHolder: Sendable {
    /// The name of its files, without `.pem` and `.key`.
    let file: String
    let name: String
    var hosts: [String] = []

    static func peers(of node: NodeID) -> [CertificateHolder] {
        [
            CertificateHolder(file: "node", name: PeerSecurity.name(of: node)),
            CertificateHolder(file: "gateway", name: PeerSecurity.gatewayPrefix + "\(node)"),
        ]
    }

    /// It has no common name, because clients check one against the authority's constraints for DNS
    /// names, even if it is an address.
    static func web(_ hosts: [String]) -> CertificateHolder {
        CertificateHolder(file: "web", name: "", hosts: hosts)
    }

    func certify(
        by authority: CertifiedKey, days: Int = Int(TLSCommand.standardDays),
        keptKey: [UInt8]? = nil
    ) throws(CertificateFailure) -> CertifiedKey {
        try CertificateAuthority.issue(
            by: authority, name: name, hosts: hosts, seconds: days * 86_400, keptKey: keptKey)
    }

    func matches(_ certificate: TLSCertificate) -> Bool {
        certificate.name == name
            && certificate.end - certificate.start <= TLSCommand.longestDays * 86_400
            && certificate.hosts.elementsEqual(hosts, by: SetupHosts.isSameHost)
    }
}
