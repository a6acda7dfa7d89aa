internal import COpenSSL

/// The fields of an X.509 certificate that operators need.
package struct TLSCertificate: Equatable, Sendable {
    /// Where it was read; empty for the certificate of a peer.
    package let file: String
    /// The common name of its holder.
    package let name: String
    /// The common name of the authority.
    package let issuer: String
    /// DNS names and addresses that it is for.
    package let hosts: [String]
    /// When it becomes valid, in seconds since 1970.
    package let start: Int64
    /// When it runs out, in seconds since 1970.
    package let end: Int64

    /// The name to show. Web certificates may have no common name.
    package var holder: String { name.isEmpty ? hosts.first ?? "" : name }

    /// The first certificate in a file in PEM, which is the holder's own.
    package init(reading file: String) throws(TLSFailure) {
        guard let first = try Self.all(in: file).first else {
            throw TLSFailure(loading: .certificate, file)
        }
        self = first
    }

    /// All certificates in a file, as an authority's file may have the old and the new one.
    static func all(in file: String) throws(TLSFailure) -> [TLSCertificate] {
        ERR_clear_error()
        guard let bio = unsafe BIO_new_file(file, "r") else {
            throw TLSFailure(loading: .certificate, file)
        }
        defer { unsafe BIO_free(bio) }
        var found: [TLSCertificate] = []
        while let certificate = unsafe PEM_read_bio_X509(bio, nil, nil, nil) {
            defer { unsafe X509_free(certificate) }
            unsafe found.append(TLSCertificate(certificate, file: file))
        }
        // The end of the file is an error to OpenSSL.
        ERR_clear_error()
        return found
    }

    init(_ certificate: OpaquePointer, file: String) {
        self.file = file
        name = unsafe Self.commonName(in: X509_get_subject_name(certificate))
        issuer = unsafe Self.commonName(in: X509_get_issuer_name(certificate))
        hosts = unsafe Self.hosts(of: certificate)
        start = unsafe Self.seconds(X509_get0_notBefore(certificate))
        end = unsafe Self.seconds(X509_get0_notAfter(certificate))
    }

    private static func seconds(_ time: UnsafePointer<ASN1_TIME>?) -> Int64 {
        let epoch = unsafe ASN1_TIME_set(nil, 0)
        defer { unsafe ASN1_TIME_free(epoch) }
        var (days, seconds): (Int32, Int32) = (0, 0)
        _ = unsafe ASN1_TIME_diff(&days, &seconds, epoch, time)
        return Int64(days) * 86_400 + Int64(seconds)
    }

    private static func commonName(in name: OpaquePointer?) -> String {
        var text = [CChar](repeating: 0, count: 256)
        let count = unsafe X509_NAME_get_text_by_NID(
            name, NID_commonName, &text, Int32(text.count))
        return String(
            decoding: text.prefix(max(0, Int(count))).map { UInt8(bitPattern: $0) }, as: UTF8.self)
    }

    /// The subject's other names (RFC 5280 section 4.2.1.6), as OpenSSL prints them:
    /// `DNS:a.example, IP Address:10.0.0.1`.
    private static func hosts(of certificate: OpaquePointer) -> [String] {
        let place = unsafe X509_get_ext_by_NID(certificate, NID_subject_alt_name, -1)
        guard place >= 0, let bio = unsafe BIO_new(BIO_s_mem()) else { return [] }
        defer { unsafe BIO_free(bio) }
        guard unsafe X509V3_EXT_print(bio, X509_get_ext(certificate, place), 0, 0) == 1 else {
            return []
        }
        var start: UnsafeMutablePointer<CChar>?
        let count = unsafe daybook_bio_bytes(bio, &start)
        let text = unsafe String(
            decoding: UnsafeRawBufferPointer(start: start, count: max(0, count)), as: UTF8.self)
        return text.split(separator: ", ").compactMap { part in
            for kind in ["DNS:", "IP Address:"] where part.hasPrefix(kind) {
                return String(part.dropFirst(kind.count))
            }
            return nil
        }
    }
}
