import CommandLine
import Delivery
import Gateway
import Server
import Transparency

/// The flags that name the witnesses, which cosign the log's checkpoints.
enum WitnessFlags {
    static let all: [Flag] = [
        .repeated(
            "witness", "KEY@URL",
            "have this outside service confirm Daybook's signatures (C2SP tlog-witness); may be repeated"
        )
    ]

    static func witnesses(_ arguments: Arguments) throws -> [Witness] {
        let outbound: OutboundSettings = try OutboundFlags.settings(arguments)
        return try arguments.all("witness").map { text in
            let parts = text.split(separator: "@", maxSplits: 1)
            guard parts.count == 2, let key = LogKey(String(parts[0]), type: Cosignature.keyType)
            else {
                throw UsageError(
                    "--witness takes the witness's public key and URL, such as "
                        + "witness.example.org/w1+5b593d9c+BP…@https://witness.example.org, not "
                        + "\"\(text)\"")
            }
            return Witness(
                key: key, address: try ServiceAddress(String(parts[1])), outbound: outbound)
        }
    }
}
