import Bytes
import Records

extension CertificateView {
    /// Every client needs the extended authority, which takes longer than a renewal.
    package static let authorityWarningDays: Int64 = 180

    /// nil while nobody has to act.
    var finding: Finding? {
        guard needsAttention else { return nil }
        let date = RFC3339.date(expiresAt)
        let end = daysLeft < 0 ? "has run out, on \(date)" : "runs out on \(date)"
        let remedy = remedy
        return Finding(
            .certificateRunsOut, subject: holder,
            problem: "The certificate of \(holder)\(file.isEmpty ? "" : " in \(file)") \(end)."
                + (renewalError.map { " It cannot be renewed: \($0)." } ?? ""),
            meaning: "Once it has expired, new connections fail. No event is lost. " + remedy.text,
            host: remedy.host, command: remedy.command)
    }

    private var needsAttention: Bool {
        if renewalError != nil { return true }
        if isWebAuthority == true { return daysLeft < Self.authorityWarningDays }
        if externalIssuer != nil { return isRenewalOverdue == true }
        return daysLeft < ClusterExamination.certificateDays
    }

    private var remedy: (text: String, host: String?, command: String) {
        if isWebAuthority == true {
            let directory =
                file.isEmpty ? "/var/lib/daybook/tls" : String(file.dropLast("/ca.pem".count))
            return (
                "Clients trust this authority. Extend it, and give them the new ca.pem of any host.",
                "each host", "daybook tls renew --dir \(ShellWord.quoted(directory))"
            )
        }
        if renewsItself == true {
            return (
                "Its host tries to renew it every minute, and logs why that fails.",
                "the host that holds it", "journalctl -u daybook-serve -g 'cannot renew'"
            )
        }
        guard let externalIssuer else {
            return (
                "Renew it on the machine that has the CA key.", nil, "daybook tls renew --dir setup"
            )
        }
        return (
            "Get a new one from its issuer, \"\(externalIssuer)\", and reload the gateway. The "
                + "command applies if you use certbot.", "the host of the gateway", "certbot renew"
        )
    }
}
