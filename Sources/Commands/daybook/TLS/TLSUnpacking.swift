import Bytes
import CommandLine
import Crypto
import Linux

/// `daybook tls unpack`: installs a host's archive, but keeps an administrator's certificates.
struct TLSUnpacking {
    private let directory: String
    private let files: [String: [UInt8]]
    private let authority: [UInt8]

    static let command = Command(
        words: ["tls", "unpack"], operands: "FILE", operandCount: 1,
        summary: "install a host's archive from `setup` or `tls renew`",
        details: """
            Unlike tar, keeps certificates and keys of other issuers, and a certificate with a name
            that the archive's lacks. FILE may be - for standard input, and has at most 16 MiB.
            """,
        flags: [.value("dir", "DIR", "directory to unpack into (default: \(HostFiles.directory))")],
        examples: [
            "daybook tls unpack db1.example.com.tar",
            "daybook tls unpack - --dir /srv/daybook < db1.example.com.tar",
        ],
        run: run)

    private static func run(_ arguments: Arguments) throws -> ExitCode {
        let path = arguments.positional[0]
        let files = try HostArchive.files(at: path)
        guard let authority = files["ca.pem"] else {
            throw CommandFailure(.local, "\(path) is not a host's archive: it has no ca.pem")
        }
        let directory = arguments.value("dir") ?? HostFiles.directory
        try TLSUnpacking(directory: directory, files: files, authority: authority).install()
        return .done
    }

    private func install() throws {
        let former = try present("ca.pem")
        let isTrusted = former?.contains(authority) == true
        guard try former == nil || isTrusted || present("node.pem") != nil else {
            throw CommandFailure(
                .local,
                "\(directory)/ca.pem is another certificate authority's: rename it, also in the settings "
                    + "that name it, and run the command again")
        }
        let issuers = isTrusted ? [authority] : [authority, former ?? []]
        var kept: Set<String> = ["ca.pem"]
        for name in files.keys.sorted() where name.hasSuffix(".pem") && name != "ca.pem" {
            guard let reason = try reasonToKeep(name, issuers: issuers) else { continue }
            kept.formUnion([name, name.dropLast("pem".count) + "key"])
            StandardStream.output.write(
                Printable.text("kept \(directory)/\(name) and its key: \(reason)") + "\n")
        }
        // The authority comes last, so a repetition still knows the former one's certificates.
        for name in files.keys.sorted().filter({ !kept.contains($0) })
            + (isTrusted ? [] : ["ca.pem"])
        {
            let path = "\(directory)/\(name)"
            let mode = ((try? SmallFile.mode(of: path)) ?? 0o640) & 0o640
            try SmallFile.writeDurably(path, files[name] ?? [], mode: mode)
        }
    }

    private func reasonToKeep(_ name: String, issuers: [[UInt8]]) throws -> String? {
        guard let old = try present(name), !old.isEmpty else { return nil }
        let known = try? TLSCertificate(reading: "\(directory)/\(name)")
        // A peer's certificate must change with the authority, even while ca.pem has two.
        if let known, known.hosts.isEmpty, known.issuer.hasPrefix("daybook ") { return nil }
        guard issuers.contains(where: { CertificateAuthority.hasSigned(old, authority: $0) }) else {
            return "this cluster's certificate authority did not issue it"
        }
        guard CertificateAuthority.hasSigned(old, authority: authority) else { return nil }
        let lost = known?.hosts.first { !CertificateAuthority.isFor(host: $0, files[name] ?? []) }
        return lost.map { "the new one lacks the name \($0)" }
    }

    private func present(_ name: String) throws -> [UInt8]? {
        let path = "\(directory)/\(name)"
        return SmallFile.exists(path) ? try SmallFile.read(path, limit: HostArchive.byteLimit) : nil
    }
}
