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

    /// `hosts` begins with the host's own name.
    static func web(_ hosts: [String]) -> CertificateHolder {
        let first = hosts.first ?? ""
        // OpenSSL checks a bare address in the common name against the constraints for DNS names.
        let name = SetupHosts.isAddress(first) ? "host \(first)" : first
        // A common name has at most 64 characters (RFC 5280, ub-common-name).
        return CertificateHolder(
            file: "web", name: name.utf8.count <= 64 ? name : "daybook", hosts: hosts)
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
            && certificate.hosts.elementsEqual(hosts, by: SetupHosts.isSameHost)
    }
}
