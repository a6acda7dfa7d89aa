import CommandLine
import Linux
import Server

/// How the servers are told of certificates, and what is refused without any.
enum TLSFlags {
    static let peers: [Flag] = [
        .value(
            "peer-certificate", "FILE", "certificate for connections between nodes and gateways"),
        .credential("peer-key", "the key of --peer-certificate"),
        .value("peer-ca", "FILE", "the cluster's CA; certificates from other CAs are refused"),
        .toggle(
            "insecure-plain-tcp",
            "allow cluster traffic between hosts without TLS; it can be read and forged"
        ),
    ]
    static let web: [Flag] = [
        .value(
            "tls-certificate", "FILE", "serve HTTPS with this certificate; reloaded on SIGHUP"),
        .credential("tls-key", "the key of --tls-certificate"),
        .toggle(
            "insecure-plain-http",
            "serve other hosts without TLS; exposes tokens, passwords and events"),
    ]
    static let monitor: [Flag] = [
        .value("http-listen", "ADDRESS", "serve this node's /health and /metrics on ADDRESS"),
        .value(
            "http-certificate", "FILE",
            "certificate for --http-listen; required unless that is loopback"),
        .credential("http-key", "the key of --http-certificate"),
    ]

    /// The files of HTTPS for a node's `--http-listen`; nil for plain HTTP, which is for this host alone.
    static func monitorFiles(_ arguments: Arguments) throws -> TLSFiles? {
        guard let listen = arguments.value("http-listen") else { return nil }
        let files = try files("http", arguments)
        guard files != nil || SocketAddress.isLoopback(listen) else {
            throw UsageError(
                "--http-listen \(listen) can be reached by other hosts: give --http-certificate and "
                    + "--http-key (`daybook tls issue --web` makes them), or listen on 127.0.0.1")
        }
        return files
    }

    /// How connections inside the cluster are protected.
    static func security(_ arguments: Arguments) throws -> PeerSecurity {
        let names = ["peer-certificate", "peer-key", "peer-ca"]
        let files = names.map(arguments.value)
        guard files.contains(where: { $0 != nil }) else {
            return arguments.isSet("insecure-plain-tcp") ? .plainBetweenHosts : .plain
        }
        guard let certificate = files[0], let key = files[1], let authority = files[2] else {
            throw UsageError("--peer-certificate, --peer-key and --peer-ca must be used together")
        }
        guard !arguments.isSet("insecure-plain-tcp") else {
            throw UsageError("--insecure-plain-tcp cannot be used with --peer-certificate")
        }
        return .mutual(
            try PeerCertificates(
                TLSFiles(certificate: certificate, key: key, authority: authority)))
    }

    /// The files of HTTPS; nil for plain HTTP, which other hosts are served only when it is asked for.
    static func webFiles(_ arguments: Arguments, listen: String) throws -> TLSFiles? {
        let files = try files("tls", arguments)
        guard
            files != nil || SocketAddress.isLoopback(listen)
                || arguments.isSet("insecure-plain-http")
        else {
            throw UsageError(
                "\(listen) can be reached by other hosts, which would send tokens in the clear. "
                    + "Give --tls-certificate and --tls-key (`daybook tls issue` makes them), or "
                    + "listen on 127.0.0.1 behind a TLS proxy, or pass --insecure-plain-http")
        }
        return files
    }

    static func files(_ prefix: String, _ arguments: Arguments) throws -> TLSFiles? {
        switch (arguments.value("\(prefix)-certificate"), arguments.value("\(prefix)-key")) {
        case (let certificate?, let key?): TLSFiles(certificate: certificate, key: key)
        case (nil, nil): nil
        default:
            throw UsageError("--\(prefix)-certificate and --\(prefix)-key must be used together")
        }
    }
}
