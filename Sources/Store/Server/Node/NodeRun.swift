import Linux
import Replica

extension NodeServer {
    /// Runs a node until it is stopped, opening its files anew whenever they have become other ones.
    /// Where something is damaged that its start needs, its peers are asked first.
    ///
    /// `onStart` is told each time what ends the run. The service manager hears that the node is ready
    /// once it listens on whole files; until then, and while files are opened anew, how far it is.
    package static func run(
        _ configuration: NodeConfiguration,
        onStart: (@escaping @Sendable () -> Void) throws -> Void,
        onReady: () -> Void = { Supervisor.present.ready("listens") }
    ) throws {
        var ending = Ending.reopen
        var configuration = configuration
        while ending == .reopen {
            configuration.monitor?.note(absence: "the node opens its files")
            let server: NodeServer
            do {
                server = try Supervisor.present.during("checks the end of the log") {
                    try NodeServer(configuration)
                }
            } catch let failure where configuration.opensPort && StartShortage.causes(failure) {
                let repair = try RepairServer(configuration, after: failure)
                configuration.monitor?.note(absence: "\(repair.what) is being repaired")
                try onStart(repair.stopper)
                ending = try repair.run()
                if let sequence = repair.differedFrom {
                    // The disk is not to blame for what was fetched.
                    configuration.settings.differedFrom = sequence
                    continue
                }
                configuration.settings.repairedEntries += UInt64(repair.outcome.fetchedCount)
                configuration.settings.repairedChunks += UInt64(repair.outcome.fetchedChunkCount)
                continue
            }
            try onStart(server.stopper)
            onReady()
            ending = try server.run()
            configuration.addresses = server.addresses
        }
    }
}
