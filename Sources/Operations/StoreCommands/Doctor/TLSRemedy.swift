import Bytes
import CommandLine
import Diagnosis
import Linux

/// Advice for a gateway that accepts connections but fails at TLS. A restart would not help.
struct TLSRemedy {
    let advice: String
    /// Where the command runs; nil for here.
    let host: String?
    let command: String

    /// `failures` holds the TLS failures of all the endpoint's addresses; nil if there are none.
    /// `isTrustedBySystem` connects without `--ca`.
    init?(
        _ failures: [TLSSessionFailure.Kind], at endpoint: Endpoint, isTrustedBySystem: () -> Bool
    ) {
        guard !failures.isEmpty else { return nil }
        let issuers = failures.compactMap { failure -> String? in
            if case .unknownIssuer(let issuer) = failure { issuer } else { nil }
        }
        let url = ShellWord.quoted(endpoint.url)
        let inspect = "openssl s_client -connect \(ShellWord.quoted(endpoint.authority)) </dev/null"
        host = failures.contains(.expired) ? endpoint.host : nil
        if failures.contains(.expired) {
            advice =
                "A host that certifies itself logs why it cannot renew. Otherwise "
                + "renew its certificate, with `daybook tls renew` or from its issuer, "
                + "and then reload it. If the certificate is valid, the "
                + "clock of this host is wrong."
            command =
                Installation.local.isContainer
                ? "" : "systemctl try-reload-or-restart daybook-serve daybook-gateway"
        } else if failures.contains(.notYetValid) {
            advice = "The clock of this host, or of the one that issued the certificate, is wrong."
            command = "timedatectl"
        } else if failures.contains(.wrongName) {
            advice =
                "Its certificate is for other names than \(endpoint.host). Use one of them in "
                + "--to; the command lists them."
            command = inspect + " | openssl x509 -noout -ext subjectAltName"
        } else if failures.contains(.notTLS) {
            advice = "It does not speak TLS on this port. Use http://, or give it a certificate."
            command =
                "daybook doctor --to \(ShellWord.quoted("http://" + endpoint.authority + endpoint.path))"
        } else if !issuers.isEmpty, isTrustedBySystem() {
            advice =
                "Its certificate is from a certificate authority that the system trusts, but --ca replaces "
                + "the system's CAs. Leave out --ca and DAYBOOK_CA, also in "
                + "backup.conf and saved logins."
            command = "DAYBOOK_CA= daybook doctor --to \(url)"
        } else if issuers.contains(where: { $0.hasPrefix("daybook web authority ") }) {
            advice =
                "Its certificate is from a cluster's own certificate authority. Copy /var/lib/daybook/tls/ca.pem "
                + "from one of its hosts, where `daybook tls show-ca` prints it, and name it with --ca."
            command = "daybook doctor --to \(url) --ca ca.pem"
        } else if issuers.contains(where: { $0.hasPrefix("daybook ") }) {
            advice =
                "Its certificate is from a cluster's own certificate authority. Name that cluster's ca.pem "
                + "with --ca."
            command = "daybook doctor --to \(url) --ca setup/ca.pem"
        } else if !issuers.isEmpty {
            advice =
                "If that issuer is an intermediate certificate authority, the gateway's --tls-certificate "
                + "lacks the chain: use fullchain.pem. If it is a private CA, name its "
                + "certificate with --ca. The command shows the chain that the gateway sends."
            command = inspect
        } else {
            advice = "The command shows the handshake."
            command = inspect
        }
    }
}
