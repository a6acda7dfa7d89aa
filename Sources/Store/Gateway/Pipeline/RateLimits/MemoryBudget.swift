import ClusterClient

/// The memory that one loop of a gateway may hold: the bounds of `GatewayLimits`, lowered to fit a
/// memory limit.
package struct MemoryBudget: Equatable, Sendable {
    /// Memory reserved for the directory, rate limits, password hashes, the request being checked
    /// and the allocator.
    private static let fixedBytes = 192 * 1_024 * 1_024

    /// Without a memory limit.
    package static let full = MemoryBudget(sixteenths: 16)

    package var connectionBytes: Int
    package let packingBytes: Int
    package let bulkBytes: Int
    package let waitingBytes: Int

    private init(sixteenths: Int) {
        connectionBytes = GatewayLimits.connectionBytesHeld / 16 * sixteenths
        packingBytes = GatewayLimits.packingBytesHeld / 16 * sixteenths
        // The largest bulk request has to fit, with its buffers.
        bulkBytes = max(
            GatewayLimits.bulkBytesHeld / 16 * sixteenths, 4 * GatewayLimits.bulkBodyBytes)
        waitingBytes = ClusterLimits.waitingBytes / 16 * sixteenths
    }

    /// The largest budget of which `loops` fit into `limitBytes`, or else the smallest that works.
    package init(limitBytes: Int, loops: Int) {
        let share = Self.usableBytes(of: limitBytes) / loops
        let budgets = (2...16).map(Self.init(sixteenths:))
        self = budgets.last { $0.totalBytes <= share } ?? budgets[0]
    }

    /// The most that the loop holds.
    package var totalBytes: Int { Self.fixedBytes + connectionBytes + bulkBytes + 2 * waitingBytes }

    /// How many loops with the full budget fit into `limitBytes`; at least 1.
    package static func loops(within limitBytes: Int) -> Int {
        max(1, usableBytes(of: limitBytes) / full.totalBytes)
    }

    /// A quarter is left to the kernel's socket buffers, and to the node of `daybook serve`.
    private static func usableBytes(of limitBytes: Int) -> Int { limitBytes / 4 * 3 }
}
