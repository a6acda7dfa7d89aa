import Gateway
import Linux
import Server

extension GatewayConfiguration {
    /// Most loops that a gateway runs without `--loops`.
    private static let defaultLoopLimit = 8

    /// Fits the number of loops, unless `loops` gives it, and their memory to the cores and to the
    /// limits of the process's control groups. Warns if even the smallest budget is too large.
    mutating func fitToHost(loops: Int?) {
        let limits = ControlGroupLimits()
        let cores = min(Process.coreCount, limits.cores ?? .max)
        let byMemory = limits.memoryBytes.map(MemoryBudget.loops(within:)) ?? .max
        loopCount = loops ?? min(max(1, cores / 2), byMemory, Self.defaultLoopLimit)
        makeRoomForQueries()
        guard let limitBytes = limits.memoryBytes else { return }
        memory = MemoryBudget(limitBytes: limitBytes, loops: loopCount)
        makeRoomForQueries()
        let neededBytes = memory.totalBytes * loopCount
        guard neededBytes > limitBytes else { return }
        StandardStream.error.write(
            "daybook: warning: the memory limit is \(limitBytes >> 20) MiB, and under heavy load "
                + "the gateway can need \(neededBytes >> 20) MiB; raise the limit"
                + (loopCount > 1 ? " or lower --loops\n" : "\n"))
    }

    /// Queries also count as memory of their loop's connections, so a raised limit raises that one.
    private mutating func makeRoomForQueries() {
        memory.connectionBytes += max(queryByteLimit - GatewayLimits.queryBytesHeld, 0)
    }
}
