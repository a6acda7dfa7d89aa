import PeerWire
import Records
import Testing

@testable import ClusterClient

@Suite struct TreeFetchTests {
    private static let leader = NodeID(1)
    private static let now = Instant(nanoseconds: 1)
    private static let later = Instant(nanoseconds: 1_000_000_000)
    private static let deadline = Instant(nanoseconds: 5_000_000_000)
    private static let absent = Fetched(id: 0, outcome: .absent)
    private static let sizeOf31 = Fetched(id: 0, outcome: .found, bytes: [31, 0, 0, 0, 0, 0, 0, 0])

    private static func node(
        _ id: UInt32, signed: UInt64, hasKey: Bool = true
    ) -> ClusterClient.Node {
        var status = NodeStatus(node: NodeID(id))
        status.checkpointSize = signed
        status.signing = SigningStatus(keyID: hasKey ? 7 : nil)
        var node = ClusterClient.Node(id: NodeID(id))
        (node.isOpen, node.status, node.versions) = (true, status, PeerVersion.spoken)
        return node
    }

    private static func checkpoint(_ size: UInt64) -> Fetched {
        Fetched(id: 0, outcome: .found, bytes: Array("log\n\(size)\nAAAA\n\nsignature\n".utf8))
    }

    private static func fetch(_ item: TreeItem) -> TreeFetch {
        TreeFetch(exchange: ExchangeID(1), item: item, deadline: deadline)
    }

    @Test func `a checkpoint below the confirmed size is not returned`() {
        let nodes = [Self.node(1, signed: 21)]
        var fetch = Self.fetch(.checkpoint)
        var steps = [fetch.next(nodes, leader: nil, now: Self.now)]
        steps.append(fetch.next(nodes, leader: Self.leader, now: Self.now))
        _ = fetch.take(Self.sizeOf31, to: .checkpointSize, now: Self.now)
        steps.append(fetch.next(nodes, leader: Self.leader, now: Self.now))
        #expect(
            steps == [.wait, .ask(Self.leader, .checkpointSize), .ask(Self.leader, .checkpoint)])
        let results = [Self.checkpoint(21), Self.absent, Self.checkpoint(31)].map {
            fetch.take($0, to: .checkpoint, now: Self.now)
        }
        #expect(results == [nil, nil, Self.checkpoint(31)])
    }

    @Test(arguments: [UInt32(31), 32])
    func `a tile is absent only beyond the confirmed size`(width: UInt32) {
        let tile = TreeItem.tile(level: 0, number: 0, width: width)
        var fetch = Self.fetch(tile)
        let result = fetch.take(Self.absent, to: tile, now: Self.now)
        _ = fetch.take(Self.sizeOf31, to: .checkpointSize, now: Self.now)
        let step = fetch.next([Self.node(1, signed: 31)], leader: Self.leader, now: Self.now)
        #expect(result == nil)
        #expect(step == (width == 31 ? .ask(Self.leader, tile) : .finish(Self.absent)))
    }

    @Test func `a follower signs for a leader without the key once it has the checkpoint`() {
        var fetch = Self.fetch(.checkpoint)
        _ = fetch.take(Self.sizeOf31, to: .checkpointSize, now: Self.now)
        let steps = [UInt64(21), 31].map { signed in
            let nodes = [Self.node(1, signed: 31, hasKey: false), Self.node(2, signed: signed)]
            return fetch.next(nodes, leader: Self.leader, now: Self.later)
        }
        #expect(steps == [.wait, .ask(NodeID(2), .checkpoint)])
    }
}
