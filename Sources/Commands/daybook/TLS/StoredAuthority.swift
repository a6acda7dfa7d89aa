import CommandLine
import Crypto
import Linux

/// The files of an authority on a host that certifies itself.
///
/// The key's file ends with the certificate, so that one rename replaces both. The `.pem` file is a
/// copy for those who verify.
struct StoredAuthority: Sendable {
    let certificate: String
    let key: String

    init(_ name: String, in directory: String) {
        (certificate, key) = TLSCommand.paths(directory, name)
    }

    var exists: Bool { SmallFile.exists(key) || SmallFile.exists(certificate) }

    /// Also reads the plain pair that `tls make-ca` writes.
    func read() throws -> CertifiedKey {
        let bytes = try SmallFile.read(key, limit: TLSCommand.limit)
        let start = bytes.firstRange(of: "-----BEGIN CERTIFICATE-----".utf8)?.lowerBound
        let chain =
            try start.map { Array(bytes[$0...]) }
            ?? SmallFile.read(certificate, limit: TLSCommand.limit)
        // Clients get the chain.
        guard !chain.contains("PRIVATE KEY".utf8) else {
            throw CommandFailure(
                .local, "\(certificate) must hold only certificates, and \(key) only the key")
        }
        do {
            return try CertificateAuthority.checked(CertifiedKey(certificate: chain, key: bytes))
        } catch {
            throw CommandFailure(
                .local, "\(certificate) and \(key) cannot issue certificates: \(error)")
        }
    }

    /// Reads it, and completes a `write` that was interrupted.
    func load() throws -> CertifiedKey {
        let authority = try read()
        if !isPublished(authority), let other = try? TLSCertificate(reading: certificate),
            !other.name.hasPrefix("daybook "), try other.name != TLSCertificate(reading: key).name
        {
            throw CommandFailure(
                .local, "\(certificate) does not belong to \(key): move it elsewhere")
        }
        try publish(authority)
        return authority
    }

    func write(_ authority: CertifiedKey) throws {
        try SmallFile.writeDurably(key, authority.key + authority.certificate)
        try publish(authority)
    }

    /// Keeps the other authorities that an administrator has added to the `.pem` file.
    func replace(_ old: CertifiedKey, by new: CertifiedKey) throws {
        let present = try SmallFile.read(certificate, limit: TLSCommand.limit)
        try write(new)
        try SmallFile.writeDurably(
            certificate, present.replacing(old.certificate, with: new.certificate),
            mode: SmallFile.mode(of: certificate))
    }

    /// True also if an administrator has added other authorities to the file.
    private func isPublished(_ authority: CertifiedKey) -> Bool {
        let present = try? SmallFile.read(certificate, limit: TLSCommand.limit)
        return present?.contains(authority.certificate) == true
    }

    private func publish(_ authority: CertifiedKey) throws {
        guard !isPublished(authority) else { return }
        try SmallFile.writeDurably(
            certificate, authority.certificate,
            mode: (try? SmallFile.mode(of: certificate)) ?? 0o644)
    }
}
