import Bytes
import PeerWire
import Records
import Testing

@testable import Replica

/// A fetcher behind a line with a virtual clock. All peers share the line.
struct FetchLineTests {
    private struct Line {
        static let name = SegmentName(firstIndex: LogIndex(1), generation: 0)
        static let peers = [NodeID(2), NodeID(3)]
        static let oneWay: UInt64 = 25_000_000

        let bitsPerSecond: UInt64
        var fetcher = Fetcher(bytesPerSecond: 1 << 30, answerNanoseconds: 500_000_000, seed: 1)
        var now: UInt64 = 1
        /// The bytes that a request for a manifest gets.
        var file: [UInt8] = []
        /// Node 2 answers nothing that would arrive later.
        var failsAt = UInt64.max
        /// Nothing is sent before this.
        var busyUntil: UInt64 = 0
        var replies: [(at: UInt64, peer: NodeID, reply: Fetched)] = []
        var requestCount = 0
        var longestQueue: UInt64 = 0
        var received: [(item: FetchItem, byteCount: Int)] = []

        mutating func want(chunks: Int) {
            for number in 0..<chunks {
                fetcher.want(
                    .chunk(Self.name, number: UInt32(number)), from: Self.peers,
                    byteCount: Fetcher.pieceBytes)
            }
        }

        /// Until nothing is wanted, or for ten minutes.
        mutating func run() {
            while !fetcher.isIdle, now < 600_000_000_000 {
                var asked: [(NodeID, Fetch)] = []
                fetcher.turn(now: Instant(nanoseconds: now)) {
                    asked.append(($0, $1))
                }
                for (peer, fetch) in asked { reply(to: fetch, of: peer) }
                now = max(now, min(fetcher.deadline.nanoseconds, replies.first?.at ?? .max))
                guard let next = replies.first, next.at <= now else { continue }
                replies.removeFirst()
                let time = Instant(nanoseconds: now)
                if let taken = fetcher.take(next.reply, from: next.peer, now: time) {
                    received.append((taken.item, taken.bytes.count))
                    if taken.item == .manifest { #expect(taken.bytes == file) }
                }
            }
        }

        private mutating func reply(to fetch: Fetch, of peer: NodeID) {
            requestCount += 1
            var bytes = [UInt8](repeating: 0, count: Fetcher.pieceBytes)
            if case .manifestPart(let offset) = fetch.item {
                bytes = []
                FilePart(
                    digest: Digest([UInt8](repeating: 1, count: Digest.byteCount)),
                    byteCount: UInt64(file.count),
                    bytes: Array(file[Int(offset)...].prefix(Fetcher.pieceBytes))
                ).append(to: &bytes)
            }
            let arrival = now + Self.oneWay
            let end = max(busyUntil, arrival) + UInt64(bytes.count) * 8_000_000_000 / bitsPerSecond
            guard peer != NodeID(2) || end < failsAt else { return }
            busyUntil = end
            longestQueue = max(longestQueue, end - arrival)
            replies.append(
                (end + Self.oneWay, peer, Fetched(id: fetch.id, outcome: .found, bytes: bytes)))
        }

        /// The share of the line's bandwidth that was of use, in percent.
        var usefulPercent: UInt64 {
            let bytes = UInt64(received.reduce(0) { $0 + $1.byteCount })
            return bytes * 8_000_000_000 / bitsPerSecond * 100 / now
        }
    }

    @Test(arguments: [2, 3, 4, 5, 10, 20, 100] as [UInt64])
    func `chunks fill the line, once each, and its queue stays short`(mbit: UInt64) {
        var line = Line(bitsPerSecond: mbit * 1_000_000)
        line.want(chunks: 400)
        line.run()
        #expect(line.received.count == 400 && line.requestCount == 400)
        #expect(line.usefulPercent >= 70)
        #expect(line.longestQueue < 400_000_000)
    }

    @Test func `late replies count, and the timeout grows to fit the line`() {
        var line = Line(bitsPerSecond: 250_000)
        line.want(chunks: 40)
        line.run()
        #expect(line.received.count == 40)
        #expect(line.requestCount <= 46)
    }

    @Test func `a stall does not have the whole window requested again`() {
        var line = Line(bitsPerSecond: 100_000_000)
        line.want(chunks: 200)
        line.run()
        line.busyUntil = line.now + 800_000_000
        line.want(chunks: 200)
        line.run()
        #expect(line.received.count == 400)
        #expect(line.requestCount <= 403)
    }

    @Test func `a peer that dies costs one timeout`() {
        var healthy = Line(bitsPerSecond: 20_000_000)
        healthy.want(chunks: 200)
        var failing = healthy
        failing.failsAt = 2_000_000_000
        healthy.run()
        failing.run()
        #expect(failing.received.count == 200)
        #expect(failing.now < healthy.now + 1_000_000_000)
    }

    @Test(arguments: [2, 20] as [UInt64], [UInt64.max, 1_000_000_000])
    func `a long manifest fills the line too, whoever sends its parts`(
        mbit: UInt64, failsAt: UInt64
    ) {
        var line = Line(bitsPerSecond: mbit * 1_000_000)
        line.file = (0..<160).flatMap { [UInt8](repeating: UInt8($0), count: 60_001) }
        line.failsAt = failsAt
        line.fetcher.want(.manifest, from: Line.peers)
        line.run()
        #expect(line.received.map(\.byteCount) == [line.file.count])
        #expect(line.usefulPercent >= 70)
        #expect(line.longestQueue < 400_000_000)
    }
}
