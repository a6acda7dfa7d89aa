internal import COpenSSL

/// Why TLS ended a connection.
package struct TLSSessionFailure: Equatable, Sendable, CustomStringConvertible {
    package enum Kind: Equatable, Sendable {
        /// The peer's certificate, or one in its chain, has expired.
        case expired
        /// The peer's certificate, or one in its chain, is not valid yet.
        case notYetValid
        /// The peer's certificate is for other names or addresses.
        case wrongName
        /// The peer's chain ends at this issuer, which is not trusted.
        case unknownIssuer(String)
        /// One end misses or rejects the other's certificate for another reason.
        case otherCertificate
        /// The peer's bytes are not TLS records.
        case notTLS
        case other

        package var isAboutCertificate: Bool { self != .notTLS && self != .other }
    }

    package let kind: Kind
    /// The reason for people, mostly in OpenSSL's words.
    package let description: String
}

extension TLSSessionFailure.Kind {
    /// OpenSSL's reasons for a handshake that fails over a certificate, including the peer's alerts.
    private static let certificateReasons: [Int32] = [
        SSL_R_CERTIFICATE_VERIFY_FAILED, SSL_R_PEER_DID_NOT_RETURN_A_CERTIFICATE,
        SSL_R_NO_CERTIFICATES_RETURNED, SSL_R_UNKNOWN_CERTIFICATE_TYPE,
        SSL_R_WRONG_CERTIFICATE_TYPE, SSL_R_INVALID_CERTIFICATE_OR_ALG,
        SSL_R_MISSING_RSA_CERTIFICATE, SSL_R_SIGNATURE_FOR_NON_SIGNING_CERTIFICATE,
        SSL_R_SSLV3_ALERT_NO_CERTIFICATE, SSL_R_SSLV3_ALERT_BAD_CERTIFICATE,
        SSL_R_SSLV3_ALERT_UNSUPPORTED_CERTIFICATE, SSL_R_SSLV3_ALERT_CERTIFICATE_REVOKED,
        SSL_R_SSLV3_ALERT_CERTIFICATE_EXPIRED, SSL_R_SSLV3_ALERT_CERTIFICATE_UNKNOWN,
        SSL_R_TLSV1_CERTIFICATE_UNOBTAINABLE, SSL_R_TLSV1_BAD_CERTIFICATE_STATUS_RESPONSE,
        SSL_R_TLSV1_BAD_CERTIFICATE_HASH_VALUE, SSL_R_TLSV13_ALERT_CERTIFICATE_REQUIRED,
    ]

    /// `reason` is an `SSL_R_` code, or 0 for an error of another part of OpenSSL. `verification` is
    /// an `X509_V_` code.
    init(reason: Int32, verification: Int32) {
        switch verification {
        case X509_V_ERR_CERT_HAS_EXPIRED: self = .expired
        case X509_V_ERR_CERT_NOT_YET_VALID: self = .notYetValid
        case X509_V_ERR_HOSTNAME_MISMATCH, X509_V_ERR_IP_ADDRESS_MISMATCH: self = .wrongName
        case X509_V_OK where reason == SSL_R_WRONG_VERSION_NUMBER: self = .notTLS
        case X509_V_OK where !Self.certificateReasons.contains(reason): self = .other
        default: self = .otherCertificate
        }
    }
}
