import Gateway
import Linux

// Health and metrics, as nodes and gateways both answer them.

extension Response {
    init(metrics: [UInt8]) {
        self.init(
            status: 200, contentType: "text/plain; version=0.0.4; charset=utf-8", body: metrics,
            isCompressible: true)
    }
}

extension [CertificateRow] {
    /// Each holder and file once.
    init(_ certificates: [TLSCertificate]) {
        self.init()
        for known in certificates {
            let holder = known.holder
            guard !contains(where: { $0.holder == holder && $0.file == known.file }) else {
                continue
            }
            let external = CertificateRow.ExternalIssuer(
                name: known.issuer, warningTime: certificates.warningTime(of: known))
            append(
                CertificateRow(
                    holder: holder, file: known.file, end: known.end,
                    external: certificates.isExternal(known) ? external : nil))
        }
    }
}
