import CommandLine
import Delivery
import Linux
import Server

/// How a gateway is told to deliver events to sinks.
enum SinkFlags {
    static let all: [Flag] = [
        .value(
            "sink-secrets", "DIR",
            "folder with a file for each system that events are forwarded to, with its host and secret"
        ),
        .credential(
            "target-key",
            "key that encrypts the URLs of alert targets (default: a file ending in .target-key, beside the data directory or genesis file)"
        ),
        .repeated(
            "sink-allow", "HOST|ADDRESS[/BITS]",
            "allow delivery to this host even if it is private or has no TLS; may be repeated"),
        .value(
            "sink-ca", "FILE",
            "CA certificate for forwarding, alerts and sign-in, beside the system's CAs"),
        .value("sink-certificate", "FILE", "a client certificate for receivers that ask for one"),
        .credential("sink-key", "the private key of that certificate"),
        .repeated(
            "sink-server-name", "HOST=NAME",
            "expect NAME in the certificate of HOST, instead of HOST; may be repeated"),
    ]

    static func delivery(_ arguments: Arguments) throws -> SinkDelivery {
        let allowed = arguments.all("sink-allow")
        for host in allowed where !SinkReach.isHost(host) {
            throw UsageError(
                "--sink-allow takes a host name, an IP address or a CIDR block such as "
                    + "10.0.0.0/24, not \"\(host)\"")
        }
        let secrets = arguments.value("sink-secrets")
        // A wrong path is told now, and not by sinks that nobody delivers to.
        if let secrets { _ = try SmallFile.names(in: secrets) }
        var outbound: OutboundSettings = try OutboundFlags.settings(
            arguments, authorityFlag: "sink-ca")
        outbound.identity = try identity(arguments)
        outbound.certificateNames = try certificateNames(arguments)
        outbound.flags[.clientCertificate] = "--sink-certificate"
        outbound.flags[.wrongCertificateName] = "--sink-server-name"
        return try SinkDelivery(
            secrets: secrets, reach: SinkReach(allowed: allowed), outbound: outbound)
    }

    private static func identity(_ arguments: Arguments) throws -> TLSIdentity? {
        switch (arguments.value("sink-certificate"), arguments.value("sink-key")) {
        case (nil, nil): return nil
        case (let certificate?, let key?): return TLSIdentity(certificate: certificate, key: key)
        default: throw UsageError("--sink-certificate and --sink-key must be used together")
        }
    }

    private static func certificateNames(_ arguments: Arguments) throws -> [String: String] {
        var names: [String: String] = [:]
        for text in arguments.all("sink-server-name") {
            let parts: [String] = text.split(separator: "=", omittingEmptySubsequences: false)
                .map(String.init)
            guard parts.count == 2, parts.allSatisfy({ SinkReach.isHost($0) && !$0.contains("/") })
            else {
                throw UsageError(
                    "--sink-server-name takes a sink's host and the name in its certificate, such "
                        + "as 10.0.0.5=SplunkServerDefaultCert, not \"\(text)\"")
            }
            guard names.updateValue(parts[1], forKey: parts[0].lowercased()) == nil else {
                throw UsageError("--sink-server-name names \(parts[0]) twice")
            }
        }
        return names
    }
}
