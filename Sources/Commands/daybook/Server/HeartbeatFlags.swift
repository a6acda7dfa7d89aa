import CommandLine
import Delivery
import Records
import Server

/// How a gateway is told to send a heartbeat.
enum HeartbeatFlags {
    static let all: [Flag] = [
        .value(
            "heartbeat", "NAME",
            "regularly tell this json target (or file of --sink-secrets) that Daybook is working"
        ),
        .value("heartbeat-every-s", "N", "interval of the heartbeat", standard: "60"),
    ]

    /// Reads the file, if it is one, so that a wrong one fails the start.
    static func settings(_ arguments: Arguments, sinks: SinkDelivery) throws -> HeartbeatSettings? {
        let seconds: UInt64? = try arguments.seconds(
            "heartbeat-every-s", in: 1...86_400, allowsNumber: true)
        guard let name = arguments.value("heartbeat") else {
            guard seconds == nil else {
                throw UsageError("--heartbeat-every-s requires --heartbeat")
            }
            return nil
        }
        // The value is not repeated: it may be the URL.
        guard ChatTarget.isName(name) else {
            throw UsageError(
                "--heartbeat takes the name of a target from `daybook target create`: up to "
                    + "\(ChatTarget.nameBytes) lower-case letters, digits and hyphens")
        }
        do {
            if sinks.hasFile(named: name) {
                _ = try sinks.secret(named: name, of: .json)
            }
        } catch {
            throw UsageError("--heartbeat \(name): \(error)")
        }
        return HeartbeatSettings(name: name, periodNanoseconds: (seconds ?? 60) * 1_000_000_000)
    }
}
