import Gateway
import Linux

// Health and metrics, as nodes and gateways both answer them.

extension Answer {
    /// A line of text, and one for each reason.
    init(
        _ status: Int, _ line: String, _ reasons: [String] = [],
        headers: [(StaticString, String)] = []
    ) {
        let text = ([line] + reasons.map { "- " + $0 }).joined(separator: "\n") + "\n"
        self.init(
            status: status, contentType: "text/plain; charset=utf-8", body: Array(text.utf8),
            headers: headers)
    }

    init(metrics: [UInt8]) {
        self.init(
            status: 200, contentType: "text/plain; version=0.0.4; charset=utf-8", body: metrics,
            isPackable: true)
    }
}

extension [CertificateRow] {
    /// Each holder and file once.
    init(_ certificates: [TLSCertificate]) {
        self.init()
        for known in certificates
        where !contains(where: { $0.holder == known.name && $0.file == known.file }) {
            append(CertificateRow(holder: known.name, file: known.file, end: known.end))
        }
    }
}
