import Delivery
import Gateway
import Server
import Transparency

/// Who is asked to sign the log's checkpoints.
enum WitnessFlags {
    static let all: [Flag] = [
        .repeated(
            "witness", "KEY@URL",
            "have a witness sign that the log only grows (C2SP tlog-witness); any number of times")
    ]

    static func witnesses(_ arguments: Arguments) throws -> [Witness] {
        let outbound: OutboundSettings = try OutboundFlags.settings(arguments)
        return try arguments.all("witness").map { text in
            let parts = text.split(separator: "@", maxSplits: 1)
            guard parts.count == 2, let key = LogKey(String(parts[0]), type: Cosignature.keyType)
            else {
                throw UsageError(
                    "--witness takes its public key and its URL, as "
                        + "witness.example.org/w1+5b593d9c+BP…@https://witness.example.org, not "
                        + "\"\(text)\"")
            }
            return Witness(
                key: key, address: try ServiceAddress(String(parts[1])), outbound: outbound)
        }
    }
}
