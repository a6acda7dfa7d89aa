import Gateway
import HTTPWire
import Records

/// Connections to a node without a handshake so far, by token, oldest first.
///
/// Anybody who reaches the port can open them, and each takes a descriptor that the node's files may
/// need. An address with thousands of them loses its own, so that a distant peer, whose handshake
/// takes a while, still comes through.
struct UnidentifiedConnections {
    /// Unidentified connections to a node. Beyond it the oldest one of the address that has the most is closed.
    static let limit = 256
    /// Connections accepted at a time, before others have their turn.
    static let acceptsPerTurn = 16
    /// Time for a connection to a node to identify itself, with its TLS handshake.
    static let patienceNanoseconds: UInt64 = 5_000_000_000

    private struct Item {
        let token: UInt64
        let address: ClientAddress?
        let until: Instant
    }

    private var waiting: [Item] = []
    private var counts: [ClientAddress?: Int] = [:]

    /// When the first one is overdue.
    var deadline: Instant { waiting.first?.until ?? .never }

    mutating func insert(_ token: UInt64, from address: ClientAddress?, now: Instant) {
        let until = now.advanced(byNanoseconds: Self.patienceNanoseconds)
        waiting.append(Item(token: token, address: address, until: until))
        counts[address, default: 0] += 1
    }

    /// It said who it is, or is gone.
    mutating func remove(_ token: UInt64) {
        guard let place = waiting.firstIndex(where: { $0.token == token }) else { return }
        remove(at: place)
    }

    /// Takes out one that has to go now; nil when none has.
    mutating func takeOverdue(now: Instant) -> UInt64? {
        if deadline <= now { return remove(at: 0) }
        guard waiting.count > Self.limit else { return nil }
        let most = counts.values.max()
        return waiting.firstIndex { counts[$0.address] == most }.map { remove(at: $0) }
    }

    @discardableResult
    private mutating func remove(at place: Int) -> UInt64 {
        let item = waiting.remove(at: place)
        let left = counts[item.address, default: 1] - 1
        counts[item.address] = left > 0 ? left : nil
        return item.token
    }
}
