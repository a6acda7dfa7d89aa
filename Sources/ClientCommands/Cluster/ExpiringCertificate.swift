import JSON

/// A certificate in `GET /v1/cluster` that needs to be renewed.
struct ExpiringCertificate {
    /// Days that a certificate has left when warnings begin, unless the gateway says otherwise.
    private static let warningDays: Int64 = 30

    /// `certificate of HOLDER in FILE runs out on DATE`.
    let summary: String
    /// nil if `daybook tls renew` renews it.
    let externalIssuer: String?

    static func all(in response: JSONAnswer) -> [ExpiringCertificate] {
        response.elements("certificates", response.document.root).compactMap { row in
            let isExternal = response.member("external_issuer", row) != nil
            guard let days = Int64(response.text("days_left", row)),
                isExternal ? response.isTrue("renewal_overdue", row) : days < warningDays
            else { return nil }
            let file = response.text("file", row)
            let date = response.text("expires_at", row).prefix(10)
            return ExpiringCertificate(
                summary: "certificate of \(response.text("holder", row))"
                    + (file == "-" ? "" : " in \(file)")
                    + (days < 0 ? " has run out, on \(date)" : " runs out on \(date)"),
                externalIssuer: isExternal ? response.text("external_issuer", row) : nil)
        }
    }
}
