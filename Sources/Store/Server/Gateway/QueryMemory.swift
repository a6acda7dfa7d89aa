import Synchronization

/// The memory that searches and counts hold in all loops of a gateway.
final class QueryMemory: Sendable {
    private let bytes: Atomic<Int> = Atomic(0)

    var heldBytes: Int { bytes.load(ordering: .relaxed) }

    func add(_ difference: Int) { bytes.wrappingAdd(difference, ordering: .relaxed) }
}
