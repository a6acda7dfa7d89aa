import Bytes
import Records

extension CertificateView {
    /// The start of the name of an authority that a host has made for HTTPS.
    package static let webAuthorityPrefix: String = "daybook web authority "
    /// Every client needs the extended authority, which takes longer than a renewal.
    package static let authorityWarningDays: Int64 = 180
    /// The longest lifetime of a server's certificate that Apple's systems accept.
    package static let longestWebDays: Int64 = 825

    fileprivate var needsAttention: Bool {
        if renewalError != nil { return true }
        if isWebAuthority == true { return daysLeft < Self.authorityWarningDays }
        if externalIssuer != nil { return isRenewalOverdue == true }
        return daysLeft < ClusterExamination.certificateDays
    }
}

extension ClusterExamination {
    /// nil while nobody has to act.
    func finding(_ certificate: CertificateView) -> Finding? {
        guard certificate.needsAttention else { return nil }
        let date = RFC3339.date(certificate.expiresAt)
        let end = certificate.daysLeft < 0 ? "has run out, on \(date)" : "runs out on \(date)"
        // Several hosts may have copies of one external certificate.
        let owner = certificate.externalIssuer == nil ? nil : ownNode
        let place =
            (certificate.file.isEmpty ? "" : " in \(certificate.file)")
            + (owner.map { " on \(host($0))" } ?? "")
        let remedy = remedy(for: certificate)
        return Finding(
            .certificateRunsOut, node: owner.map(id), subject: certificate.holder,
            problem: "The certificate of \(certificate.holder)\(place) \(end)."
                + (certificate.renewalError.map { " It cannot be renewed: \($0)." } ?? ""),
            meaning: "Once it has expired, new connections fail. No event is lost. " + remedy.text,
            host: owner.map(host) ?? remedy.host, step: remedy.step)
    }

    private func remedy(for certificate: CertificateView)
        -> (text: String, host: String?, step: Installation.Step)
    {
        if certificate.isWebAuthority == true {
            let directory =
                certificate.file.isEmpty
                ? "\(installation.dataDirectory)/tls"
                : String(certificate.file.dropLast("/ca.pem".count))
            return (
                "Clients trust this certificate authority. Extend it, and give them the new ca.pem of any host.",
                "each host",
                .init(command: "daybook tls renew --dir \(ShellWord.quoted(directory))")
            )
        }
        if certificate.renewsItself == true {
            return (
                "Its host tries to renew it every minute, and logs why that fails.",
                "the host that holds it", installation.journal(.gateway, "-g 'cannot renew'")
            )
        }
        if certificate.renewalError != nil {
            return (
                "The server still uses the one that it has loaded, but a restart would fail. Correct "
                    + "the files, and run the command.", gatewayHost("the"),
                installation.systemctl("reload", .gateway)
            )
        }
        guard let issuer = certificate.externalIssuer else {
            return (
                "Renew it on the machine that has the CA key.", nil,
                .init(command: "daybook tls renew --dir setup")
            )
        }
        if let copy = ClientFindings(self)?.renewal { return (copy.text, nil, copy.step) }
        return (
            "Get a new one from its issuer, \"\(issuer)\", and reload the gateway. The "
                + "command applies if you use certbot.", "the host of the gateway",
            .init(command: "certbot renew")
        )
    }
}
