import Bytes
import CommandLine
import Linux
import Records
import Tar
import Testing

@testable import daybook

final class HostCertificatesTests {
    private let root = "/tmp/daybook-certificates-\(UInt64.random(in: 0 ... .max))"
    private var host: HostCertificates { HostCertificates(data: root) }

    init() throws { try SmallFile.createDirectory(root) }

    deinit { try? Links.removeTree(root) }

    private func read(_ path: String) throws -> [UInt8] { try SmallFile.read(path, limit: 65_536) }

    private func makeAuthority(_ name: String) throws -> String {
        let path = "\(root)/\(name)"
        _ = try TLSCommand.makeAuthority(
            Arguments(["--dir", path, "--name", name], flags: TLSCommand.commands[0].flags) { _ in
                nil
            })
        return path
    }

    @Test(arguments: [
        ("db1.example.com", "db4.example.com", "notexample.com 10.0.0.1 fd00::1"),
        ("example.com", "db.example.com", "other.com"),
        ("example.co.uk", "db.example.co.uk", "other.co.uk"),
        ("db1.lan", "audit.lan", "db1.com"),
        ("db01", "db04", "mail db04.com"),
        ("app", "app2", "bank.app"),
        ("10.1.2.3", "10.1.9.9", "10.2.0.1 example.com fd00::1"),
        ("192.0.2.1", "192.0.2.1", "192.0.2.2"),
        ("fd00::5:0:0:0:1", "fd00:0:0:5::2", "fd00::1 10.0.0.1"),
    ])
    func `the web authority permits neighbours and no strangers`(
        first: String, neighbour: String, strangers: String
    ) throws {
        #expect(try host.prepare(names: [first], adopting: nil) == [])
        #expect(try host.prepare(names: [neighbour], adopting: nil) == [])
        for name in strangers.split(separator: " ") {
            let failure = #expect(throws: CommandFailure.self) {
                try self.host.prepare(names: [String(name)], adopting: nil)
            }
            #expect(failure?.description.hasPrefix("\(name) is outside") == true)
        }
        for added in ["audit.other.test", "172.16.0.1"] {
            try host.permit([added])
            #expect(try host.prepare(names: [first, neighbour, added], adopting: nil) == [])
        }
        for name in strangers.split(separator: " ") {
            #expect((try? host.prepare(names: [String(name)], adopting: nil)) == nil)
        }
    }

    @Test(arguments: [
        ("a.host.example", "host.example"), ("a.eu.cloud.example", "*.cloud.example"),
        ("a.co.uk", ""),
    ])
    func `a public suffix is not permitted`(name: String, list: String) {
        let constraints = NameConstraints(suffixList: Array(list.utf8)).covering([name])
        #expect(constraints.filter { $0.hasPrefix("permitted") } == ["permitted;DNS:\(name)"])
    }

    @Test func `an adopted authority serves only HTTPS, and no other replaces it`() throws {
        let (ours, other) = (try makeAuthority("ours"), try makeAuthority("other"))
        for _ in 1...2 {
            let warnings = try host.prepare(names: ["a.test"], adopting: ours)
            #expect(warnings.first?.contains("no name constraints") == true)
        }
        #expect(throws: CommandFailure.self) {
            try self.host.prepare(names: ["a.test"], adopting: other)
        }
        #expect(throws: CommandFailure.self) { try self.host.replacePeerAuthority(from: ours) }
        _ = try CertificateRenewal(host, names: ["a.test"], node: NodeID(1))
        #expect(try read(host.webAuthority) == read("\(ours)/ca.pem"))
        #expect(try TLSCertificate(reading: host.web.certificate).issuer == "ours")
        #expect(try TLSCertificate(reading: host.node.certificate).issuer != "ours")
    }

    @Test func `an authority with the wrong key is not adopted`() throws {
        let (ours, other) = (try makeAuthority("ours"), try makeAuthority("other"))
        try Links.rename("\(other)/ca.key", to: "\(ours)/ca.key")
        #expect(throws: CommandFailure.self) {
            try self.host.prepare(names: ["a.test"], adopting: ours)
        }
        #expect(!SmallFile.exists(host.directory))
    }

    @Test(arguments: 0..<10)
    func `a first start that ended after any write is completed`(written: Int) throws {
        let order = ["ca", "web", "peer-ca", "node", "gateway"].flatMap {
            ["\($0).key", "\($0).pem"]
        }.map { "\(host.directory)/\($0)" }
        _ = try CertificateRenewal(host, names: ["a.test"], node: NodeID(1))
        let kept = try order.prefix(written).map(read)
        for path in order.dropFirst(written) { try Links.remove(path) }
        let renewal = try CertificateRenewal(host, names: ["a.test"], node: NodeID(1))
        #expect(try order.prefix(written).map(read) == kept)
        #expect(!renewal.look())
        _ = try (
            TLSContext.web(host.web), TLSContext.mutual(host.node), TLSContext.mutual(host.gateway)
        )
    }

    @Test func `new names and numbers are certified once, and the pin stays`() throws {
        _ = try CertificateRenewal(host, names: ["fd00::a"], node: NodeID(3))
        let pin = try TLSContext.web(host.web).fingerprint
        let renewal = try CertificateRenewal(host, names: ["fd00::a", "FD00::B"], node: NodeID(1))
        #expect(!renewal.look())
        #expect(try TLSCertificate(reading: host.web.certificate).hosts.count == 2)
        #expect(try TLSCertificate(reading: host.node.certificate).name == "daybook node 1")
        #expect(try TLSContext.web(host.web).fingerprint == pin)
    }

    @Test(arguments: ["web.pem", "ca.pem"])
    func `another issuer's file stays`(name: String) throws {
        let renewal = try CertificateRenewal(host, names: ["a.test"], node: nil)
        let foreign = try read(makeAuthority("company") + "/ca.pem")
        try SmallFile.writeDurably("\(host.directory)/\(name)", foreign)
        renewal.look()
        #expect(try read("\(host.directory)/\(name)") == foreign)
    }

    @Test func `an archive that is cut anywhere, or has a path, is refused`() throws {
        var archive = HostArchive()
        archive.append("ca.pem", [1, 2, 3])
        let bytes = archive.bytes
        #expect(PlainTar.files(in: bytes) == ["ca.pem": [1, 2, 3]])
        for count in stride(from: 0, to: bytes.count, by: 16) {
            #expect(PlainTar.files(in: Array(bytes.prefix(count))) == nil)
        }
        archive.append("../x", [])
        let path = "\(root)/host.tar"
        try SmallFile.writeDurably(path, archive.bytes)
        #expect(throws: CommandFailure.self) { try HostArchive.files(at: path) }
    }
}
