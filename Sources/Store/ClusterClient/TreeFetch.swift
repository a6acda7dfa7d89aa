import Bytes
import PeerWire
import Records
import Transparency

// Invariants:
// - a response has no older checkpoint than any that a gateway had returned when the request began
// - "absent" is never the response for something that such a checkpoint covers, unless it has expired
//
// Both rest on the size of the newest checkpoint, which the leader confirms with a majority.

/// A request about the signed tree, from its start until a node has given a current response.
struct TreeFetch {
    enum Step: Equatable {
        case ask(NodeID, TreeItem)
        case finish(Fetched?)
        /// No node can respond at the moment.
        case wait
    }

    private static let retryNanoseconds: UInt64 = 100_000_000

    let exchange: ExchangeID
    let item: TreeItem
    let deadline: Instant
    /// The tree size of the newest checkpoint, once it is confirmed.
    private var size: UInt64?
    /// A node lacked the tile. Only `size` tells whether it exists.
    private var isTileMissing: Bool = false
    private var notBefore: Instant = .zero

    init(exchange: ExchangeID, item: TreeItem, deadline: Instant) {
        self.exchange = exchange
        self.item = item
        self.deadline = deadline
        if case .inclusionPath(_, let size) = item { self.size = size }
    }

    mutating func next(_ nodes: [ClusterClient.Node], leader: NodeID?, now: Instant) -> Step {
        guard now < deadline else { return .finish(nil) }
        guard now >= notBefore else { return .wait }
        let reported: UInt64 = nodes.compactMap(\.status?.checkpointSize).max() ?? 0
        if item == .key { return askSigner(nodes, leader: leader, having: 0, signed: reported) }
        // A tile never changes, so any node's copy is good.
        if isTile, !isTileMissing, let node = leader ?? nodes.first(where: \.isOpen)?.id {
            return .ask(node, item)
        }
        guard let leading = nodes.first(where: { $0.id == leader }) else { return .wait }
        if case .anchor = item { return .ask(leading.id, item) }
        guard let size else { return .ask(leading.id, .checkpointSize) }
        if isTile, !isCovered(by: size) { return .finish(Fetched(id: 0, outcome: .absent)) }
        guard isSigned else { return .ask(leading.id, item) }
        return askSigner(nodes, leader: leader, having: size, signed: size)
    }

    /// The leader if it has the key, else a node that has it and a checkpoint of `having` events.
    private func askSigner(
        _ nodes: [ClusterClient.Node], leader: NodeID?, having: UInt64, signed: UInt64
    ) -> Step {
        let signers: [ClusterClient.Node] = nodes.filter {
            $0.status?.signing.map { $0.keyID != nil } ?? true
        }
        let node: ClusterClient.Node? =
            signers.first { $0.id == leader }
            ?? signers.first { $0.isOpen && $0.status.map { $0.checkpointSize >= having } ?? false }
        if let node { return .ask(node.id, item) }
        let isAbsent: Bool = signers.isEmpty || (signed == 0 && leader != nil)
        return isAbsent ? .finish(Fetched(id: 0, outcome: .absent)) : .wait
    }

    /// Takes a node's response to `asked`; nil if none came. Returns the response for the client,
    /// or nil if the request goes on.
    mutating func take(_ response: Fetched?, to asked: TreeItem, now: Instant) -> Fetched? {
        if asked == .checkpointSize {
            if let response, response.outcome == .found, response.bytes.count == 8 {
                size = response.bytes.span.littleEndian(at: 0) as UInt64
                return nil
            }
        } else if case .anchor = asked {
            if let response, response.outcome != .damaged { return response }
        } else if let response {
            if response.isExpired { return response }
            if response.outcome == .absent, isTile, !isTileMissing {
                isTileMissing = true
                return nil
            }
            if isCurrent(response) { return response }
        }
        notBefore = now.advanced(byNanoseconds: Self.retryNanoseconds)
        return nil
    }

    private func isCurrent(_ response: Fetched) -> Bool {
        guard let size else { return true }
        switch response.outcome {
        case .found: return !isSigned || NoteBody(endOf: response.bytes)?.size ?? 0 >= size
        case .absent: return !isCovered(by: size)
        case .damaged: return true
        }
    }

    private var isTile: Bool {
        switch item {
        case .tile, .leafEntries: true
        default: false
        }
    }

    /// Whether the response ends with a signed checkpoint.
    private var isSigned: Bool {
        if case .consistency = item { return true }
        return FetchItem.tree(item).endsWithNote
    }

    /// Whether the item exists once a checkpoint has `size` events.
    private func isCovered(by size: UInt64) -> Bool {
        switch item {
        case .checkpoint, .run: size > 0
        case .inclusion(let sequence), .inclusionPath(let sequence, _): sequence.value < size
        case .consistency(let old): size > 0 && old <= size
        case .tile(let level, let number, let width):
            number * 256 + UInt64(width) <= size >> (8 * UInt64(level))
        case .leafEntries(let number, let width): number * 256 + UInt64(width) <= size
        default: false
        }
    }
}
