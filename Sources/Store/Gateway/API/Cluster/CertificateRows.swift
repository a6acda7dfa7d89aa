import Diagnosis
import Records

/// A certificate that a gateway presents or was shown, for its status and metrics.
package struct CertificateRow: Equatable, Sendable {
    /// The common name in it, such as `daybook node 2`.
    package let holder: String
    /// Where this gateway read it; empty for the certificate of a node.
    package let file: String
    /// When it runs out, in seconds since 1970.
    package let end: Int64

    /// Set if Daybook did not issue it, so `daybook tls renew` leaves it alone.
    package var external: ExternalIssuer?
    package var renewsItself: Bool = false
    /// The reason why its last renewal failed.
    package var renewalError: String?
    package var isWebAuthority: Bool = false

    package struct ExternalIssuer: Equatable, Sendable {
        package let name: String
        /// When its renewal is overdue, in seconds since 1970.
        package let warningTime: Int64

        package init(name: String, warningTime: Int64) {
            self.name = name
            self.warningTime = warningTime
        }
    }

    package init(holder: String, file: String, end: Int64, external: ExternalIssuer? = nil) {
        self.holder = holder
        self.file = file
        self.end = end
        self.external = external
    }

    /// `showsFile`: paths are for readers who may know where things are.
    func view(showsFile: Bool, at time: Timestamp) -> CertificateView {
        let seconds = time.microseconds / 1_000_000
        var view = CertificateView()
        (view.holder, view.file) = (holder, showsFile ? file : "")
        view.expiresAt = Timestamp(microseconds: end * 1_000_000)
        view.daysLeft = (end - seconds) / 86_400
        view.externalIssuer = external?.name
        view.isRenewalOverdue = external.map { seconds >= $0.warningTime }
        view.renewsItself = renewsItself ? true : nil
        view.renewalError = renewalError.map { showsFile ? $0 : "the host's log says why" }
        view.isWebAuthority = isWebAuthority ? true : nil
        return view
    }
}

extension [CertificateRow] {
    /// Appends the metric that alerts are made of.
    package func appendMetric(to output: inout [UInt8]) {
        guard !isEmpty else { return }
        var text = Exposition()
        text.metric(
            "daybook_certificate_expiry_timestamp_seconds", "gauge",
            "When the certificate runs out, in seconds since 1970.")
        for row in self { text.sample(Self.labels(row), row.end) }
        let warnings = compactMap { row in row.external.map { (Self.labels(row), $0.warningTime) } }
        if !warnings.isEmpty {
            text.metric(
                "daybook_certificate_warning_timestamp_seconds", "gauge",
                "When the renewal of another issuer's certificate is overdue, in seconds since 1970."
            )
            for (labels, time) in warnings { text.sample(labels, time) }
        }
        output.append(contentsOf: text.text.utf8)
    }

    private static func labels(_ row: CertificateRow) -> String {
        let file = row.file.isEmpty ? "" : ",file=\"\(escaped(row.file))\""
        return "{holder=\"\(escaped(row.holder))\"\(file)}"
    }

    private static func escaped(_ value: String) -> String {
        value.reduce(into: "") { text, character in
            switch character {
            case "\\": text += "\\\\"
            case "\"": text += "\\\""
            case "\n": text += "\\n"
            default: text.append(character)
            }
        }
    }
}
