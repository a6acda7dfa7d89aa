import CommandLine
import Crypto
import Diagnosis
import Linux
import Records
import Server

/// `daybook tls`: certificates for one cluster, from an authority of its own.
enum TLSCommand {
    static let limit = 64 * 1_024
    static let longestDays: Int64 = CertificateView.longestWebDays
    /// Certificates start a day early, so this stays below `longestDays`.
    static let standardDays: UInt64 = 820

    static func makeAuthority(_ arguments: Arguments) throws -> ExitCode {
        let directory = arguments.value("dir") ?? "."
        let files = paths(directory, "ca")
        try refuseExisting(files)
        try SmallFile.createDirectory(directory)
        let name = arguments.value("name") ?? "daybook cluster"
        try write(try CertificateAuthority.make(name: name), files)
        StandardStream.output.write(
            """
            authority: \(files.certificate), valid for ten years; every node and gateway needs it
            its key:   \(files.key); keep it off the cluster's hosts: whoever has it can join the cluster

            """)
        return .done
    }

    static func issue(_ arguments: Arguments) throws -> ExitCode {
        let directory = arguments.value("dir") ?? "."
        let (file, name) = try holder(arguments)
        let files = paths(directory, file)
        try refuseExisting(files)
        let days = try arguments.number("days", in: 1...3_650) ?? standardDays
        let made = try CertificateAuthority.issue(
            by: authority(in: directory), name: arguments.isSet("web") ? "" : name,
            hosts: arguments.all("host"),
            seconds: Int(days) * 86_400)
        try write(made, files)
        StandardStream.output.write(
            "\(name): \(files.certificate) and \(files.key), valid for \(days) days\n")
        return .done
    }

    static func showAuthority(_ arguments: Arguments) throws -> ExitCode {
        let path = HostCertificates(data: arguments.value("data") ?? HostFiles.data).webAuthority
        do throws(SystemError) {
            StandardStream.output.write(try SmallFile.read(path, limit: limit))
        } catch {
            let cause = "A host gets its CA when it turns on HTTPS or joins a cluster"
            throw CommandFailure(.local, "\(error)" + (error.isAbsent ? ". \(cause)" : ""))
        }
        return .done
    }

    static func replacePeerAuthority(_ arguments: Arguments) throws -> ExitCode {
        let directory = HostCertificates(data: arguments.value("data") ?? HostFiles.data).directory
        guard let host = HostCertificates(existing: directory) else {
            throw CommandFailure(
                .local,
                "no certificates of `daybook serve` can be read in \(directory): run this as "
                    + "root on a host that has invited or joined")
        }
        try host.replacePeerAuthority(from: arguments.value("dir") ?? ".")
        let restart =
            Installation.local.isContainer
            ? "restart one container at a time"
            : "run on one host at a time:\n  systemctl restart daybook-serve"
        StandardStream.output.write(
            """
            this host changes to the new certificate authority within a minute, or at a reload
            next: do the same on every remaining host. Open connections stay, also a removed host's, so
            then \(restart)

            """)
        return .done
    }

    /// That of `make-ca` or `daybook setup`.
    static func authority(in directory: String) throws -> CertifiedKey {
        let files = paths(directory, "ca")
        guard SmallFile.exists(files.certificate) else {
            throw CommandFailure(
                .local,
                "\(files.certificate) cannot be found: name the certificate authority's directory with --dir, "
                    + "or create a CA with `daybook tls make-ca`")
        }
        return CertifiedKey(
            certificate: try SmallFile.read(files.certificate, limit: limit),
            key: try SmallFile.read(files.key, limit: limit))
    }

    /// The name of the files, and that in the certificate.
    private static func holder(_ arguments: Arguments) throws -> (file: String, name: String) {
        let node = try arguments.number("node", in: 1...UInt64(UInt32.max))
        switch (node, arguments.value("gateway"), arguments.isSet("web")) {
        case (let node?, nil, false):
            return ("node-\(node)", PeerSecurity.name(of: NodeID(UInt32(node))))
        case (nil, let name?, false):
            guard !name.isEmpty, name.utf8.allSatisfy(isPlain) else {
                throw UsageError("--gateway takes a name of letters, digits and dashes")
            }
            return ("gateway-\(name)", PeerSecurity.gatewayPrefix + name)
        case (nil, nil, true):
            guard let first = arguments.all("host").first else {
                throw UsageError("--web needs --host NAME, the host name that clients connect to")
            }
            return ("web-\(first)", first)
        default: throw UsageError("specify exactly one of --node ID, --gateway NAME or --web")
        }
    }

    private static func isPlain(_ byte: UInt8) -> Bool {
        switch byte {
        case UInt8(ascii: "a")...UInt8(ascii: "z"), UInt8(ascii: "A")...UInt8(ascii: "Z"),
            UInt8(ascii: "0")...UInt8(ascii: "9"), UInt8(ascii: "-"):
            true
        default: false
        }
    }

    static func paths(
        _ directory: String, _ name: String
    ) -> (certificate: String, key: String) {
        ("\(directory)/\(name).pem", "\(directory)/\(name).key")
    }

    private static func refuseExisting(_ files: (certificate: String, key: String)) throws {
        for path in [files.certificate, files.key] where SmallFile.exists(path) {
            throw UsageError("\(path) already exists: remove it to create a new one")
        }
    }

    /// The key first: a certificate without it is of no use.
    static func write(
        _ made: CertifiedKey, _ files: (certificate: String, key: String)
    ) throws {
        try SmallFile.writeDurably(files.key, made.key, mode: 0o600)
        try SmallFile.writeDurably(files.certificate, made.certificate, mode: 0o644)
    }
}

extension TLSCommand {
    static let commands: [Command] = [
        Command(
            words: ["tls", "make-ca"], summary: "create a certificate authority (CA) for a cluster",
            details: """
                Writes DIR/ca.pem and DIR/ca.key.
                The CA is valid for ten years. No file is replaced.
                """,
            flags: [
                directory, .value("name", "TEXT", "name of the CA (default: \"daybook cluster\")"),
            ],
            examples: [
                "daybook tls make-ca --dir tls", "daybook tls make-ca --dir tls --name 'orders EU'",
            ], run: TLSCommand.makeAuthority),
        Command(
            words: ["tls", "issue"],
            summary: "issue a certificate for a node, a gateway or HTTPS",
            details: """
                Signs with DIR/ca.key. A node or gateway certificate identifies its holder on any host.
                A --web certificate must list the host names that HTTPS clients connect to.
                It is valid from a day before it is made, for at most 3,650 days. No file is replaced.
                """,
            flags: [
                directory, .value("node", "ID", "for this node: DIR/node-ID.pem and .key"),
                .value(
                    "gateway", "NAME",
                    "for a gateway's connections to nodes: DIR/gateway-NAME.pem and .key"),
                .toggle("web", "for HTTPS: DIR/web-HOST.pem and .key"),
                .repeated("host", "NAME", "DNS name or IP address to include; may be repeated"),
                .value("days", "N", "days of validity (default: \(TLSCommand.standardDays))"),
            ],
            examples: [
                "daybook tls issue --dir tls --node 1",
                "daybook tls issue --dir tls --gateway front",
                "daybook tls issue --dir tls --web --host audit.example.com --host 10.0.0.5",
            ], run: TLSCommand.issue),
        renewalCommand,
        Command(
            words: ["tls", "show-ca"], summary: "print the CA certificate that clients must trust",
            details: "Run it on any host of the cluster. The output has no secret.", flags: [data],
            examples: ["daybook tls show-ca > ca.pem", "daybook tls show-ca --data /srv/daybook"],
            run: TLSCommand.showAuthority),
        TLSUnpacking.command,
        Command(
            words: ["tls", "replace-peer-ca"],
            summary: "give this host a new CA for peers, to lock another host out",
            details: "Takes DIR/ca.pem and DIR/ca.key from `daybook tls make-ca`. Run it on every "
                + "remaining host,\nand then restart one host at a time. Clients notice nothing of the new CA.",
            flags: [directory, data],
            examples: [
                "daybook tls replace-peer-ca --dir new-ca",
                "daybook tls replace-peer-ca --dir new-ca --data /srv/daybook",
            ],
            run: TLSCommand.replacePeerAuthority),
    ]

    private static let data: Flag = .value(
        "data", "DIR", "data directory of `daybook serve` (default: \(HostFiles.data))")
    static let directory = Flag.value("dir", "DIR", "directory of the certificates (default: .)")
}
