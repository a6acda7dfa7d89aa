import Bytes
import PeerWire
import Records
import Replica

// On a slow line the receiver sees the parts of a long frame before it has the whole.

extension Simulation {
    private static let partBytes = 16 * 1_024

    func planParts(
        of frame: [UInt8], during passing: ClosedRange<Instant>, from node: SimulatedNode,
        to peer: Int
    ) {
        guard let kind = FrameKind(rawValue: frame[4]) else { return }
        let duration = passing.upperBound.nanoseconds(since: passing.lowerBound)
        for offset in stride(from: Self.partBytes, to: frame.count, by: Self.partBytes) {
            let elapsed = duration * UInt64(offset) / UInt64(frame.count)
            queue.insert(
                .arriving(from: node.place, to: peer, life: node.life, kind),
                at: passing.lowerBound.advanced(byNanoseconds: elapsed))
        }
    }

    func takeArriving(
        _ kind: FrameKind, from sender: SimulatedNode, life: Int, to receiver: SimulatedNode
    ) throws {
        guard !network.isBlocked(from: sender.place, to: receiver.place) else { return }
        if kind == .fetched { receiver.repair?.receiving(from: sender.id, now: now) }
        guard try disk(of: sender, life: life, heardBy: receiver) != nil else { return }
        try give(receiver) { $0.replica.arriving(kind, from: sender.id, &$0.turn) }
    }
}
