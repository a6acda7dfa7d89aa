import Delivery
import Gateway
import Linux
import Server

/// How a gateway is told to deliver events to sinks.
enum SinkFlags {
    static let all: [Flag] = [
        .value(
            "sink-secrets", "DIR",
            "deliver to the sinks that have a file in DIR, with their host and secret; without it "
                + "others do"),
        .repeated(
            "sink-allow", "HOST|ADDRESS[/BITS]",
            "also deliver there: to private addresses, or without TLS; any number of times"),
        .value("sink-ca", "FILE", "the authority that certifies sinks; the system's by default"),
    ]

    static func delivery(_ arguments: Arguments) throws -> SinkDelivery? {
        let allowed = arguments.all("sink-allow")
        for host in allowed where !SinkReach.isHost(host) {
            throw UsageError(
                "--sink-allow takes a host's name, an address or a block of them, as "
                    + "10.0.0.0/24, not \"\(host)\"")
        }
        guard let secrets = arguments.value("sink-secrets") else {
            guard allowed.isEmpty, arguments.value("sink-ca") == nil else {
                throw UsageError("--sink-allow and --sink-ca are of no use without --sink-secrets")
            }
            return nil
        }
        // A wrong path is told now, and not by sinks that nobody delivers to.
        _ = try SmallFile.names(in: secrets)
        return SinkDelivery(
            secrets: secrets, reach: SinkReach(allowed: allowed),
            security: try .client(authority: arguments.value("sink-ca")))
    }
}
