import Crypto
import Linux
import Testing

@testable import Server

struct PeerCertificatesTests {
    @Test func `files are read anew, and bad ones change nothing`() throws {
        let place = "\(Environment.value("TMPDIR") ?? "/tmp")/daybook-\(Process.identifier)-peers"
        try SmallFile.createDirectory(place)
        let files = TLSFiles(
            certificate: "\(place)/a.pem", key: "\(place)/a.key", authority: "\(place)/ca.pem")
        defer {
            for path in [files.certificate, files.key, files.authority ?? ""] {
                try? SmallFile.removeDurably(path)
            }
        }
        let authority = try CertificateAuthority.make(name: "test")
        try SmallFile.writeDurably("\(place)/ca.pem", authority.certificate)
        func issue(_ name: String) throws {
            let made = try CertificateAuthority.issue(
                by: authority, name: name, hosts: [], seconds: 3_600)
            try SmallFile.writeDurably(files.key, made.key)
            try SmallFile.writeDurably(files.certificate, made.certificate)
        }
        try issue("first")
        let certificates = try PeerCertificates(files)
        let security = PeerSecurity.mutual(certificates)
        #expect(security.certificates.map(\.name) == ["first", "test"])
        try issue("second")
        try certificates.renew()
        #expect(security.certificates.map(\.name) == ["second", "test"])
        try SmallFile.writeDurably(files.certificate, Array("nonsense".utf8))
        #expect(throws: TLSFailure.self) { try certificates.renew() }
        #expect(security.certificates.first?.name == "second")
    }
}
