import Bytes
import CommandLine
import Crypto
import Linux
import Records
import Tar

/// `daybook tls renew`: new certificates in the place of those that run out soon.
enum TLSRenewal {
    static let standardMargin: UInt64 = 60

    static func run(_ arguments: Arguments) throws -> ExitCode {
        let directory = arguments.value("dir") ?? "."
        let margin = try arguments.number("within", in: 1...3_650) ?? standardMargin
        let days = Int(try arguments.number("days", in: 1...3_650) ?? TLSCommand.standardDays)
        let names = try SetupHosts.names(in: arguments.all("permit").joined(separator: ","))
        if let host = HostCertificates(existing: directory) {
            guard names.isEmpty else { return try permit(names, on: host) }
            return try extendAuthority(of: host, withinDays: Int64(margin))
        }
        guard names.isEmpty else {
            throw UsageError("--permit needs the folder tls of `daybook serve` as --dir")
        }
        let authority = try TLSCommand.authority(in: directory)
        let known = try TLSCertificate(reading: "\(directory)/ca.pem")
        let renewal = Renewal(
            authority: authority, issuer: known.name, seconds: days * 86_400,
            limit: Clock.wallMicroseconds() / 1_000_000 + Int64(margin) * 86_400)
        var report = try renewal.renew(in: directory)
        // One folder for each host, as `daybook setup` makes them.
        for name in try SmallFile.names(in: directory) {
            let folder = "\(directory)/\(name)"
            guard SmallFile.exists("\(folder)/.") else { continue }
            let renewed = try renewal.renew(in: folder, isArchived: true)
            guard !renewed.isEmpty else { continue }
            let archive = try HostArchive.certificates(
                in: folder, authority: authority.certificate)
            let first = try renewFirstArchive(of: folder, with: archive)
            try SmallFile.writeDurably("\(folder).tar", archive.bytes, mode: 0o600)
            report += renewed + ["  in \(folder).tar for the host"] + first
        }
        if known.end < renewal.limit {
            report.append(
                "the certificate authority itself runs out on \(date(known.end)): make a new one with "
                    + "`daybook tls make-ca`, and have all hosts trust both before you issue from it"
            )
        }
        StandardStream.output.write(
            report.isEmpty
                ? "nothing in \(directory) runs out within \(Counted.text(margin, "day"))\n"
                : report.map { $0 + "\n" }.joined()
                    + "next: copy them to their hosts, install archives with `daybook tls unpack`, and run:\n"
                    + "  systemctl reload daybook-node daybook-gateway\n")
        return .done
    }

    /// A host's first archive may still be unused. It gets the new certificates and a name of its own,
    /// because a host that runs must not unpack it again. Returns the line to report.
    private static func renewFirstArchive(of folder: String, with renewed: HostArchive) throws
        -> [String]
    {
        let path = "\(folder).first.tar"
        let found = ["\(folder).tar", path].compactMap { try? HostArchive.files(at: $0) }
        guard let old = found.first(where: { $0[FirstStart.fileName] != nil }) else { return [] }
        var archive = renewed
        let replaced = PlainTar.files(in: renewed.bytes) ?? [:]
        for name in old.keys.sorted() where replaced[name] == nil {
            archive.append(name, old[name] ?? [])
        }
        try SmallFile.writeDurably(path, archive.bytes, mode: 0o600)
        return ["  if the host has never started, give it \(path) instead; otherwise delete that"]
    }

    /// The server renews everything else in a host's own directory.
    private static func extendAuthority(of host: HostCertificates, withinDays days: Int64) throws
        -> ExitCode
    {
        let isExtended = try host.extendWebAuthority(withinDays: days)
        let end = date(try TLSCertificate(reading: host.webAuthority).end)
        StandardStream.output.write(
            isExtended
                ? "extended \(host.webAuthority) until \(end): give it to the clients before their copy runs out\n"
                : "\(host.webAuthority) is valid until \(end), and the server renews its own certificates\n"
        )
        return .done
    }

    private static func permit(_ names: [String], on host: HostCertificates) throws -> ExitCode {
        try host.permit(names)
        StandardStream.output.write(
            """
            \(host.webAuthority) now also permits \(names.joined(separator: ", ")), and clients can use it at once
            next: give it to all clients. Their old copy fails once a certificate has one of these names

            """)
        return .done
    }

    static func date(_ seconds: Int64) -> String {
        String(RFC3339.text(Timestamp(microseconds: seconds * 1_000_000)).prefix(10))
    }
}

/// The settings of a renewal: the signing authority, and which certificates it renews.
private struct Renewal {
    let authority: CertifiedKey
    /// Its common name: certificates of others stay as they are.
    let issuer: String
    let seconds: Int
    /// Certificates that end later stay as they are.
    let limit: Int64

    /// Renews the pairs in a folder, and says which.
    func renew(in folder: String, isArchived: Bool = false) throws -> [String] {
        var report: [String] = []
        for file in try SmallFile.names(in: folder)
        where file.hasSuffix(".pem") && file != "ca.pem" {
            let name = String(file.dropLast(".pem".count))
            let paths = TLSCommand.paths(folder, name)
            guard SmallFile.exists(paths.key) else { continue }
            let present = try TLSCertificate(reading: paths.certificate)
            let isDue = present.end < limit || present.start > Clock.wallMicroseconds() / 1_000_000
            guard isDue, present.issuer == issuer else { continue }
            // A later run would not archive what this one has renewed, so fail before that.
            if isArchived, report.isEmpty { _ = try HostArchive.memberNames(in: folder) }
            let made = try CertificateAuthority.issue(
                by: authority, name: present.name, hosts: present.hosts, seconds: seconds)
            try TLSCommand.write(made, paths)
            let end = try TLSCertificate(reading: paths.certificate).end
            report.append(
                "\(present.holder): \(paths.certificate) and .key, valid until \(TLSRenewal.date(end))"
            )
        }
        return report
    }
}

extension TLSCommand {
    static let renewalCommand = Command(
        words: ["tls", "renew"], summary: "renew certificates that expire soon",
        details:
            "Issues new certificates and keys for the same names. In a directory from "
            + "`daybook setup`,\n"
            + "also writes an archive for each host with renewed certificates. In the folder tls of\n"
            + "`daybook serve`, extends the certificate authority that clients trust.",
        flags: [
            directory,
            Flag.repeated(
                "permit", "NAME", "let that CA vouch for NAME and its neighbours too"
            ).withoutVariable,
            .value("within", "DAYS", "renew certificates that expire within DAYS (default: 60)"),
            .value(
                "days", "N",
                "days of validity of the new certificates (default: \(TLSCommand.standardDays))"),
        ],
        examples: ["daybook tls renew --dir setup", "daybook tls renew --dir tls --within 3650"],
        run: TLSRenewal.run)
}
