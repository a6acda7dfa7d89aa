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
        for certificate in certificates() {
            let left = certificate.end - wall.microseconds / 1_000_000
            guard left < Self.warningSeconds else { continue }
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
