import Bytes
import PeerWire
import Records
import Testing

@testable import Replica

struct FetcherTests {
    private let peers = [NodeID(2), NodeID(3)]
    private let patience: UInt64 = 500_000_000

    private func digests(_ firstIndex: UInt64) -> FetchItem {
        .chunkDigests(SegmentName(firstIndex: LogIndex(firstIndex), generation: 0))
    }

    private func asked(
        _ fetcher: inout Fetcher, _ now: Instant
    ) -> [(peer: NodeID, question: Fetch)] {
        var asked: [(NodeID, Fetch)] = []
        fetcher.turn(now: now) { asked.append(($0, $1)) }
        return asked
    }

    @Test func `a peer that does not answer is asked last, until it is heard or nobody is`() {
        var now = Instant(nanoseconds: 1)
        var fetcher = Fetcher(bytesPerSecond: 1 << 30, answerNanoseconds: patience, seed: 1)
        fetcher.want(digests(1), from: peers)
        #expect(asked(&fetcher, now).map(\.peer) == [NodeID(2)])
        now = now.advanced(byNanoseconds: patience)
        let again = asked(&fetcher, now)
        #expect(again.map(\.peer) == [NodeID(3)])
        fetcher.want(digests(2), from: peers)
        #expect(asked(&fetcher, now).map(\.peer) == [NodeID(3)], "not the one that is silent")
        now = now.advanced(byNanoseconds: patience)
        let last = asked(&fetcher, now)
        #expect(last.map(\.peer) == [NodeID(2)], "nobody answers, so all are tried")
        let answer = Fetched(id: last[0].question.id, outcome: .found)
        #expect(fetcher.take(answer, from: NodeID(2), now: now)?.item == digests(2))
        fetcher.want(digests(3), from: peers)
        #expect(asked(&fetcher, now).map(\.peer) == [NodeID(2)], "it was heard")
    }

    @Test func `a peer that speaks is asked again although it did not answer`() {
        for isHeard in [false, true] {
            var now = Instant(nanoseconds: 1)
            var fetcher = Fetcher(bytesPerSecond: 1 << 30, answerNanoseconds: patience, seed: 1)
            fetcher.want(.manifest, from: peers)
            #expect(asked(&fetcher, now).map(\.peer) == [NodeID(2)])
            now = now.advanced(byNanoseconds: patience)
            #expect(asked(&fetcher, now).map(\.peer) == [NodeID(3)])
            if isHeard { fetcher.heard(NodeID(2)) }
            fetcher.want(.manifest, from: peers)
            #expect(asked(&fetcher, now).map(\.peer) == [NodeID(isHeard ? 2 : 3)])
        }
    }

    @Test func `what the responding peer lacks is missing without a timeout for each segment`() {
        var now = Instant(nanoseconds: 1)
        var fetcher = Fetcher(bytesPerSecond: 1 << 30, answerNanoseconds: patience, seed: 1)
        let names = (1...20).map { SegmentName(firstIndex: LogIndex($0), generation: 0) }
        for name in names { fetcher.want(.chunkDigests(name), from: peers) }
        _ = asked(&fetcher, now)
        now = now.advanced(byNanoseconds: patience)
        var silentCount = 0
        for _ in 0..<40 {
            for (peer, question) in asked(&fetcher, now) {
                guard peer == NodeID(3) else {
                    silentCount += 1
                    continue
                }
                _ = fetcher.take(Fetched(id: question.id, outcome: .absent), from: peer, now: now)
            }
        }
        #expect(silentCount > 0, "the silent peer may have recovered")
        #expect(names.dropFirst(2).allSatisfy(fetcher.missingSegments.contains))
        #expect(fetcher.segments(deniedBy: peers).isEmpty, "the silent peer may have them")
        #expect(names.dropFirst(2).allSatisfy(fetcher.segments(deniedBy: [NodeID(3)]).contains))
    }

    @Test(arguments: [76 * 3_600_000_000_000, 1 << 60, .max - 1] as [UInt64])
    func `pieces are asked for after any time in which none was`(idle: UInt64) {
        for rate: UInt64 in [1 << 20, 64 << 20, 10_000 << 20] {
            var fetcher = Fetcher(bytesPerSecond: rate, answerNanoseconds: patience, seed: 1)
            fetcher.want(.manifest, from: peers)
            #expect(asked(&fetcher, Instant(nanoseconds: 1)).count == 1)
            for number in 0..<UInt32(8) {
                let name = SegmentName(firstIndex: LogIndex(1), generation: 0)
                fetcher.want(.chunk(name, number: number), from: peers, byteCount: 1_000)
            }
            // The manifest's time is over too, so the other peer is asked for it.
            let later = Instant(nanoseconds: 1).advanced(byNanoseconds: idle)
            #expect(asked(&fetcher, later).count == 9)
        }
    }

    /// A part of a file of which all bytes are `byte`, as many as it counts.
    private func part(_ byte: UInt8, from offset: UInt64) -> [UInt8] {
        var answer: [UInt8] = []
        FilePart(
            digest: Digest([UInt8](repeating: byte, count: Digest.byteCount)),
            byteCount: UInt64(byte),
            bytes: [UInt8](repeating: byte, count: min(4, Int(byte) - Int(offset)))
        ).append(to: &answer)
        return answer
    }

    @Test func `a file that is replaced while its parts come is begun again`() throws {
        var now = Instant(nanoseconds: 1)
        var fetcher = Fetcher(bytesPerSecond: 1 << 30, answerNanoseconds: patience, seed: 1)
        fetcher.want(.manifest, from: peers)
        var offsets: [UInt64] = []
        var files: [[UInt8]] = []
        for _ in 0..<10 {
            now = now.advanced(byNanoseconds: 1_000_000)
            for (peer, question) in asked(&fetcher, now) {
                guard case .manifestPart(let offset) = question.item else {
                    Issue.record("asks for \(question.item)")
                    return
                }
                // All parts but the first are of another file.
                let bytes = part(offsets.isEmpty ? 9 : 10, from: offset)
                offsets.append(offset)
                let answer = Fetched(id: question.id, outcome: .found, bytes: bytes)
                if let whole = fetcher.take(answer, from: peer, now: now) {
                    files.append(whole.bytes)
                }
            }
        }
        #expect(offsets.count { $0 == 0 } == 2)
        #expect(files == [[UInt8](repeating: 10, count: 10)])
    }
}
