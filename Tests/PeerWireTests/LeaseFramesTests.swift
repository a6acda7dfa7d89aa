import Bytes
import PeerWire
import Records
import Testing

@Suite struct LeaseFramesTests {
    private static func request(_ random: inout RandomSource) -> LeaseRequest {
        let generation = RowGeneration(
            createdAt: Timestamp(microseconds: Int64(truncatingIfNeeded: random.next())),
            round: UInt32(truncatingIfNeeded: random.next()))
        let change = LeaseChange(
            subject: random.next() % 3 == 0 ? .mail : .subscription(SubscriptionID(random.next())),
            generation: generation, holder: Identifier(high: random.next(), low: random.next()),
            action: [.hold, .release, .acknowledge][Int(random.next() % 3)],
            position: Sequence(random.next() >> 3))
        return LeaseRequest(change, sentAt: Instant(nanoseconds: random.next()))
    }

    @Test func `an entry of leases has its golden bytes`() throws {
        let change = LeaseChange(
            subject: .subscription(SubscriptionID(3)),
            generation: RowGeneration(createdAt: Timestamp(microseconds: 4), round: 5),
            holder: Identifier(high: 6, low: 7), action: .release, position: Sequence(8))
        let command: DirectoryCommand.Change = .directory(.leases([change]))
        let fields: [(value: UInt8, size: Int)] = [
            (32, 1), (1, 4), (2, 1), (3, 8), (4, 8), (5, 4), (6, 8), (7, 8), (2, 1), (8, 8),
        ]
        var golden: [UInt8] = []
        for field in fields {
            golden += [field.value] + [UInt8](repeating: 0, count: field.size - 1)
        }
        var written: [UInt8] = []
        command.append(to: &written)
        var cursor = ByteCursor(0..<golden.count)
        let read = try DirectoryCommand.Change(&cursor, golden.span)
        #expect(written == golden && read == command)
    }

    @Test func `frames are read as written, and damaged ones are refused or read exactly`() throws {
        var random = RandomSource(seed: 32)
        for _ in 0..<2_000 {
            let requests: [LeaseRequest] = (0...random.next() % 4).map { _ in Self.request(&random)
            }
            let grants: [LeaseGrant] = requests.map { LeaseGrant(for: $0) }
            var asked: [UInt8] = []
            var granted: [UInt8] = []
            LeaseFrames.append(requests[...], to: &asked)
            LeaseFrames.append(grants, to: &granted)
            let readRequests: [LeaseRequest] = try LeaseFrames.requests(0..<asked.count, asked.span)
            let readGrants: [LeaseGrant] = try LeaseFrames.grants(0..<granted.count, granted.span)
            #expect(readRequests == requests && readGrants == grants)

            asked[Int(random.next() % UInt64(asked.count))] = UInt8(random.next() % 256)
            asked.removeLast(Int(random.next() % 2))
            var again: [UInt8] = []
            if let read = try? LeaseFrames.requests(0..<asked.count, asked.span) {
                LeaseFrames.append(read[...], to: &again)
                #expect(again == asked)
            }
            granted.removeLast()
            let cut: [LeaseGrant]? = try? LeaseFrames.grants(0..<granted.count, granted.span)
            #expect(cut == nil)
        }
    }
}
