import Consensus
import Ledger
import PeerWire
import Records
import Testing

@testable import Replica

struct TokenResetTests {
    private let reset: TokenReset = .init(
        id: TokenID(9), secretDigest: [UInt8](repeating: 7, count: 32))

    @Test(arguments: [LogRules.minimum, .newest])
    func `a repeated reset makes one token, once a majority has it`(rules: LogRules) throws {
        var node = try ScriptedNode(members: 3, rules: rules)
        var progress = [node.request(reset)]
        try node.lead()
        try node.settle()
        let before = node.replica.ledger.nextSequence.value
        for _ in 0..<2 {
            progress.append(node.request(reset))
            try node.write()
        }
        try node.settle()
        progress.append(node.request(reset))
        #expect(progress == [.noLeader, .pending, .pending, .done])
        #expect(node.replica.ledger.nextSequence.value == before + 1)
    }

    @Test(arguments: [UInt32(2), 4])
    func `a leader takes a reset only from a member`(peer: UInt32) throws {
        var node = try ScriptedNode(members: 3)
        try node.lead()
        try node.settle()
        let payload: [UInt8] = [9, 0, 0, 0, 0, 0, 0, 0] + reset.secretDigest
        node.replica.receive(
            .tokenReset, 0..<payload.count, in: payload.span, from: NodeID(peer), &node.current)
        node.turn()
        try node.settle()
        let digest = node.replica.ledger.directory.token(reset.id)?.secretDigest
        #expect(digest == (peer == 2 ? reset.secretDigest : nil))
    }
}

extension ScriptedNode {
    fileprivate mutating func request(_ reset: TokenReset) -> TokenReset.Progress {
        let progress = replica.resetToken(reset, &current)
        turn()
        return progress
    }
}
