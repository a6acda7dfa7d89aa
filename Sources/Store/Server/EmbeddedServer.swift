import Linux
import Records

/// A node and a gateway in one process, joined by a socket pair: `daybook serve`.
package enum EmbeddedServer {
    /// Runs both on this thread and one more until they are stopped, and throws what the first of
    /// them failed with. The gateway's first member is that node. `onStart` gets the gateway before
    /// its loop runs.
    package static func run(
        _ node: NodeConfiguration, _ gateway: GatewayConfiguration,
        onStart: (GatewayServer) throws -> Void
    ) throws {
        var (node, gateway) = (node, gateway)
        let port = try InProcessPort(node: gateway.members[0].id)
        (node.inProcessPort, gateway.inProcessPort) = (port, port)
        let gatewayServer = try GatewayServer(gateway)
        let nodeThread = try NodeThread()
        // The service is ready once both halves are, so that a rolling restart waits for a repair.
        let readyHalves = Locked((node: false, gateway: false))
        let noteReady: @Sendable (_ isNode: Bool) -> Void = { [listen = gateway.listen] isNode in
            let halves = readyHalves.withLock { halves in
                if isNode { halves.node = true } else { halves.gateway = true }
                return halves
            }
            if halves.node, halves.gateway { Supervisor.present.ready("listens on \(listen)") }
        }
        try nodeThread.start(node, onReady: { noteReady(true) }, onFailure: gatewayServer.stopper)
        try onStart(gatewayServer)
        noteReady(false)
        try gatewayServer.run()
        try nodeThread.stop()
    }
}

/// Runs a node through all its repairs and reopenings.
private final class NodeThread: Sendable {
    private struct State: Sendable {
        /// Ends the node's present run; nil before the first.
        var stopper: (@Sendable () -> Void)?
        var isStopping: Bool = false
    }

    private let state: Locked<State> = .init(State())
    private let started: Mailbox<NodeFailure?>
    private let ended: Mailbox<NodeFailure?>

    init() throws(SystemError) {
        started = try Mailbox(isBlocking: true)
        ended = try Mailbox(isBlocking: true)
    }

    /// Returns once the node runs or has begun a repair. Neither needs another member.
    func start(
        _ configuration: NodeConfiguration, onReady: @escaping @Sendable () -> Void,
        onFailure: @escaping @Sendable () -> Void
    ) throws {
        _ = try Thread.start(name: "node") { [self] in
            do {
                try NodeServer.run(configuration, onStart: noteRun, onReady: onReady)
                ended.put(nil)
            } catch {
                let failure = NodeFailure(
                    "\(NodeDirectory.explained(error, in: configuration.directory))")
                started.put(failure)
                ended.put(failure)
                onFailure()
            }
        }
        try Self.wait(for: started)
    }

    /// The directory is free on return.
    func stop() throws {
        let stopper = state.withLock { state in
            state.isStopping = true
            return state.stopper
        }
        stopper?()
        try Self.wait(for: ended)
    }

    private func noteRun(_ stopper: @escaping @Sendable () -> Void) {
        let before = state.withLock { state in
            defer { state.stopper = stopper }
            return state
        }
        if before.stopper == nil { started.put(nil) }
        if before.isStopping { stopper() }
    }

    private static func wait(for outcome: Mailbox<NodeFailure?>) throws {
        var failures: [NodeFailure?] = []
        outcome.waitAndTake(into: &failures)
        if let failure = failures[0] { throw failure }
    }
}
