import Bytes
import ClusterClient
import Crypto
import Ledger
import PeerWire
import Reading
import Records

/// One connection between a gateway and a node: in order and without loss until it breaks.
struct GatewayLink: Equatable {
    let gateway: Int
    let node: Int
    /// Never used twice.
    let number: UInt64
}

/// A gateway: the product's own client of the cluster, with links that break.
final class SimulatedGateway {
    enum LinkState {
        case closed
        case opening
        case open(GatewayLink)
    }

    let place: Int
    var client: ClusterClient
    /// By node.
    var links: [LinkState]
    var lastArrival: [(toNode: Instant, toGateway: Instant)]
    var nextTurn: Instant?
    /// How often it was started; what an earlier one was asked is never answered.
    var life = 1
    /// Operations that wait, by place in the history.
    var waiting: [Int] = []
    /// The pages that are read in several slices, by operation: the next request and the rows so far.
    var replays: [Int: (request: SliceRequest, rows: [UInt8])] = [:]
    /// nil in a run without sinks.
    var sinks: SinkProcess?

    private var known: KnownMembers

    init(place: Int, nodeCount: Int, members: [NodeID], deadline: UInt64) {
        self.place = place
        client = Self.client(place, life, members, deadline)
        known = Self.known(members)
        links = (0..<nodeCount).map { _ in .closed }
        lastArrival = links.map { _ in (.zero, .zero) }
    }

    private static func client(
        _ place: Int, _ life: Int, _ members: [NodeID], _ deadline: UInt64
    ) -> ClusterClient {
        var key = [UInt8](repeating: 0, count: KeyStream.keyByteCount)
        key.put(littleEndian: UInt64(place), at: 0)
        key.put(littleEndian: UInt64(life), at: 8)
        var client = ClusterClient(nodes: members, deadlineNanoseconds: deadline, key: key)
        client.presence = GatewayPresence(
            gateway: Identifier(high: UInt64(place + 1), low: UInt64(life)))
        return client
    }

    private static func known(_ members: [NodeID]) -> KnownMembers {
        KnownMembers(members.map { Member(id: $0, address: "node-\($0):7400") })
    }

    /// Another process of it, that is told `members`.
    func restart(members: [NodeID], deadline: UInt64) {
        life += 1
        client = Self.client(place, life, members, deadline)
        known = Self.known(members)
        nextTurn = nil
    }

    /// It connects to no other nodes.
    func knows(_ node: NodeID) -> Bool { client.nodes.contains { $0.id == node } }

    func isOpen(_ link: GatewayLink) -> Bool {
        if case .open(let open) = links[link.node] { open == link } else { false }
    }

    /// Takes a frame of a node's. Throws on what no node sends.
    func take(_ bytes: [UInt8], from node: NodeID, now: Instant) throws {
        var frames = FrameBuffer()
        frames.payloadLimit = Frame.payloadBytes
        frames.bytes = bytes
        let span = bytes.span
        while let (kind, payload) = try frames.next() {
            switch kind {
            case .status:
                let status = try NodeStatus(payload, span)
                client.heard(status)
                sinks?.take(status, now: now)
                if known.heard(status) { client.follow(known.members.map(\.id)) }
            case .receipts: try client.receipts(payload, span, from: node)
            case .rows: try client.rows(payload, span, from: node)
            case .storedRows:
                guard let part = try client.storedRows(payload, span, from: node) else { continue }
                var leaf = Leaf(hash: SHA256())
                client.rendered(
                    part.slice.rendered(for: part.request, leaf: &leaf), of: part.slice.head.id)
            case .commandAnswer: try client.commandAnswer(payload, span, from: node)
            case .clusterAnswer: try client.clusterAnswer(payload, span, from: node)
            case .leaseGrants: try client.receiveLeaseGrants(payload, span)
            case .directory:
                try sinks?.take(Directory(whole: span.extracting(payload)), from: node)
            case .directoryChange: try sinks?.take(AppliedChange(payload, span), from: node)
            default: throw FrameDefect.kind(kind.rawValue)
            }
        }
    }
}
