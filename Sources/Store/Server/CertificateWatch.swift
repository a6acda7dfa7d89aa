import Bytes
import Linux
import Records

/// Tells the operator of certificates that run out soon: at the start, and then once a day.
struct CertificateWatch {
    /// From when on it tells of them.
    static let warningSeconds: Int64 = 30 * 86_400
    private static let periodNanoseconds: UInt64 = 86_400 * 1_000_000_000

    private var next = Instant.zero

    /// Called again and again; `certificates` are those that this process presents or trusts.
    mutating func look(
        at certificates: @autoclosure () -> [TLSCertificate], now: Instant, wall: Timestamp,
        _ log: ServerLog
    ) {
        guard now >= next else { return }
        next = now.advanced(byNanoseconds: Self.periodNanoseconds)
        let all = certificates()
        for certificate in all {
            let left = certificate.end - wall.microseconds / 1_000_000
            guard wall.microseconds / 1_000_000 > all.warningTime(of: certificate) else { continue }
            log.write(
                left < 0 ? .error : .warning,
                left < 0 ? "a certificate has run out" : "a certificate runs out soon",
                [
                    ("file", certificate.file),
                    ("at", RFC3339.text(Timestamp(microseconds: certificate.end * 1_000_000))),
                    ("in", left < 0 ? "the past" : Counted.text(left / 86_400, "day")),
                ])
        }
    }
}

/// The certificates of one process, with its cluster's authority if it has one.
extension [TLSCertificate] {
    /// Whether another authority than one of `daybook tls` or that of the cluster issued it.
    func isExternal(_ certificate: TLSCertificate) -> Bool {
        !certificate.issuer.hasPrefix("daybook ")
            && !contains { $0.name == certificate.issuer && $0.hosts.isEmpty }
    }

    /// When warnings begin, in seconds since 1970. ACME clients renew with a third of the lifetime
    /// left, so an external certificate is not overdue before its last quarter.
    func warningTime(of certificate: TLSCertificate) -> Int64 {
        let quarter = Swift.max(0, certificate.end - certificate.start) / 4
        let margin = CertificateWatch.warningSeconds
        return certificate.end - (isExternal(certificate) ? Swift.min(margin, quarter) : margin)
    }
}
