import Bytes
import Ledger
import PeerWire
import Reading
import Records
import SegmentLog
import Testing

@testable import Consensus
@testable import Replica

extension ScriptedNode {
    private mutating func commitReport() throws {
        turn()
        for _ in 0..<4 {
            try write()
            if replica.members.count > 1 {
                acknowledge(readContext: replica.consensus.reads.context)
            }
        }
    }

    fileprivate mutating func sendReport(by writer: UInt64, until: UInt64? = nil) {
        var report = CopyReport(
            destination: "s3://a/b", writer: Identifier(high: 1, low: writer), host: "h\(writer)")
        report.until = until.map { Sequence($0) }
        ask(writer, .copy(report))
    }

    fileprivate mutating func outcomes() throws -> [ClusterReply.Outcome] {
        try commitReport()
        return try clusterReplies().map(\.outcome)
    }

    fileprivate mutating func isGranted(to writer: UInt64, until: UInt64? = nil) throws -> Bool {
        sendReport(by: writer, until: until)
        return try outcomes() == [grant(true, to: writer)]
    }

    fileprivate mutating func entries(after index: LogIndex) throws -> FetchedEntries? {
        replica.fetch(Fetch(id: 1, item: .entries(after: index)), from: Self.gateway, &current)
        var frame: [UInt8] = []
        current.fetches.removeLast().run(source, into: &frame)
        let reply = try Fetched(Frame.headerByteCount..<frame.count, frame.span)
        return reply.outcome == .found ? FetchedEntries(reply.bytes) : nil
    }
}

private func grant(_ isGranted: Bool, to holder: UInt64) -> ClusterReply.Outcome {
    .copy(CopyGrant(destination: "s3://a/b", isGranted: isGranted, writer: "h\(holder)"))
}

/// The node's side of a copy that follows the log.
@Suite struct CopyTests {
    @Test func `the first of two writers wins, and keeps an idle lease without entries`() throws {
        var node = try ScriptedNode.withArchive(members: 1)
        node.sendReport(by: 1)
        node.sendReport(by: 2)
        #expect(try node.outcomes() == [grant(true, to: 1), grant(false, to: 1)])
        // A checkpoint of the events may still be due.
        for round in 0..<2 {
            let applied = node.replica.ledger.applied
            for _ in 0..<20 {
                node.pass(5_000)
                #expect(try node.isGranted(to: 1))
                #expect(try !node.isGranted(to: 2))
            }
            #expect(round == 0 || node.replica.ledger.applied == applied)
        }
        var seconds = 0
        while seconds < 100, try !node.isGranted(to: 2) {
            node.pass(1_000)
            seconds += 1
        }
        #expect((15...17).contains(seconds))
    }

    @Test func `the status has the time of the oldest event that a copy lacks`() throws {
        var node = try ScriptedNode.withArchive(members: 1)
        let next = node.replica.ledger.nextSequence.value
        #expect(node.replica.status(now: node.now).uncopied == [])
        node.pass(1_000)
        for until in [next - 1, 3] {
            #expect(try node.isGranted(to: 1, until: until))
            let entry = node.replica.log.entry(holding: Sequence(until), &node.current)
            let time = try #require(entry).header.timestamp
            #expect(
                node.replica.status(now: node.now).uncopied
                    == [UncopiedEvent(sequence: Sequence(until), recordedAt: time)])
        }
        #expect(try node.isGranted(to: 1, until: next))
        #expect(node.replica.status(now: node.now).uncopied == [])
        #expect(node.replica.ledger.nextSequence.value == next)
    }

    @Test func `older rules refuse a report, and write nothing`() throws {
        var node = try ScriptedNode(members: 3, rules: .minimum)
        try node.lead()
        _ = try node.outcomes()
        node.sendReport(by: 1)
        guard case .refused(let reason, _)? = try node.outcomes().first else {
            Issue.record("the report was not refused")
            return
        }
        #expect(reason == .olderRelease && node.replica.ledger.directory.copies.rows.isEmpty)
    }

    @Test func `the entries after any index are the log's, and end with the committed ones`() throws
    {
        var node = try ScriptedNode.withArchive()
        // The first segments are then read from the archive, and the last from their places in memory.
        for number in 61...200 {
            try node.submit(UInt64(number), [.init(id: "e\(number)", note: number)])
            node.turn()
            try node.write()
            node.acknowledge()
        }
        try node.settle()
        let committed = node.replica.ledger.applied
        try node.submit(201, [.init(id: "open", note: 1)])
        node.turn()
        try node.write()
        let catalogue = node.replica.catalogue
        #expect(catalogue.lastIndex > committed && catalogue.firstHeldIndex > LogIndex(1))
        for after in 0...catalogue.lastIndex.value + 1 {
            var (expected, index) = ([UInt8](), LogIndex(after + 1))
            while index <= committed {
                let entry = try node.source.entry(at: index, in: catalogue)
                expected += entry.bytes
                if entry.header.kind == .seal { break }
                index = index.next
            }
            let reply = try node.entries(after: LogIndex(after))
            #expect(reply?.entries == expected && reply?.lastIndex == committed, "after \(after)")
        }
    }
}
