import CommandLine
import Gateway
import Server

/// A gateway's settings that need no store. Reading them creates nothing.
struct GatewayFlags {
    private let settings: GatewaySettings
    private let queryMebibytes: UInt64?
    private let mail: MailDelivery?
    private let sinks: SinkDelivery
    private let heartbeat: HeartbeatSettings?
    private let witnesses: [Witness]

    init(_ arguments: Arguments) throws {
        settings = try ServerCommands.gatewaySettings(arguments)
        queryMebibytes = try arguments.number("query-memory-mib", in: 1...65_536)
        mail = try MailFlags.delivery(arguments)
        sinks = try SinkFlags.delivery(arguments)
        heartbeat = try HeartbeatFlags.settings(arguments, sinks: sinks)
        witnesses = try WitnessFlags.witnesses(arguments)
    }

    func apply(to configuration: inout GatewayConfiguration) {
        configuration.settings = settings
        if let queryMebibytes { configuration.queryByteLimit = Int(queryMebibytes) << 20 }
        configuration.mail = mail
        configuration.sinks = sinks
        configuration.heartbeat = heartbeat
        configuration.witnesses = witnesses
    }
}
