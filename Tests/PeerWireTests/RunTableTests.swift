import Bytes
import Records
import Testing

@testable import PeerWire

struct RunTableTests {
    private static func name(_ script: String, host: String = "") -> [UInt8] {
        var name: [UInt8] = []
        for value in ["app", "file", script, host] { name.append(counted: value) }
        return name
    }

    private static func run(_ sequence: UInt64, _ start: Int64) -> CountedRun {
        CountedRun(
            sequenceNumber: sequence, start: start,
            duration: sequence % 2 == 0 ? CountedRun.running : sequence, isFailed: sequence % 3 == 0
        )
    }

    private static func encode(_ runs: [([UInt8], CountedRun)], _ selection: RunSelection)
        -> [UInt8]
    {
        var table = RunTable(selection)
        for (name, run) in runs {
            let series: [Int32] = [table.index(ofSeries: name.span)]
            let batch: [CountedRun] = [run]
            table.add(batch.span, series: series.span)
        }
        var bytes: [UInt8] = []
        table.append(to: &bytes)
        #expect(bytes.count <= table.byteCount)
        return bytes
    }

    private static let runs: [([UInt8], CountedRun)] = [
        (name("a"), run(1, 9)), (name("b"), run(2, .min)), (name("a"), run(3, .max)),
        (name("a", host: "h"), run(4, 10)), (name("a"), run(Sequence.greatest.value, 10)),
        (name("a"), run(6, -5)),
    ]

    private static func list(_ selection: RunSelection) throws -> [RunSeries] {
        let bytes: [UInt8] = encode(runs, selection)
        return try RunSeries.list(bytes.span, seed: selection.seed)
    }

    @Test func `runs since a time are listed by series, and earlier ones are counted`() throws {
        var selection = RunSelection()
        selection.since = Timestamp(microseconds: 10)
        let list: [RunSeries] = try Self.list(selection)
        #expect(list.map(\.script.scriptName) == [[0x61], [0x62], [0x61]])
        #expect(list.map(\.hostName) == [[], [], [0x68]])
        #expect(list.map(\.runs) == [[Self.runs[2].1, Self.runs[4].1], [], [Self.runs[3].1]])
        #expect(list.map(\.earlierCount) == [2, 1, 0])
        #expect(list.map(\.lastEarlierStart) == [Timestamp(microseconds: 9), .absent, .absent])
    }

    @Test func `periods leave out other series and later runs`() throws {
        var selection = RunSelection()
        selection.seed = 7
        let keys: [RevisionKey] = try Self.list(selection).map(\.key)
        selection.periods = [
            .init(
                series: keys[0], starts: Timestamp(microseconds: 9)..<Timestamp(microseconds: 10)),
            .init(series: keys[1], starts: Timestamp.absent..<Timestamp.absent),
        ]
        let list: [RunSeries] = try Self.list(selection)
        #expect(list.map(\.key) == [keys[0]])
        #expect(list.map(\.runs) == [[Self.runs[0].1]] && list.map(\.earlierCount) == [1])
    }

    @Test func `the encoding is fixed`() {
        let name: [UInt8] = Self.name("a")
        let bytes: [UInt8] = Self.encode([(name, Self.run(3, 2))], RunSelection())
        let head: [UInt8] = [1, 0, 0, 0, 24, 0, 0, 0]
        let earlier: [UInt8] = [0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0x80]
        let listed: [UInt8] = [
            1, 0, 0, 0, 7, 0, 0, 0, 0, 0, 0, 0, 2, 0, 0, 0, 0, 0, 0, 0, 3, 0, 0, 0, 0, 0, 0, 0,
        ]
        #expect(bytes == [head, name, earlier, listed].flatMap { $0 })
    }

    @Test func `cut or extended rows are a defect, and changed ones give no impossible run`() {
        let bytes: [UInt8] = Self.encode(Self.runs, RunSelection())
        for other in bytes.indices.map({ Array(bytes[..<$0]) }) + [bytes + [0]] {
            #expect((try? RunSeries.list(other.span, seed: 0)) == nil)
        }
        for offset in bytes.indices {
            var changed: [UInt8] = bytes
            changed[offset] ^= 0xFF
            let runs: [CountedRun] = ((try? RunSeries.list(changed.span, seed: 0)) ?? []).flatMap(
                \.runs)
            #expect(runs.allSatisfy { $0.sequence <= .greatest })
        }
    }

    @Test func `a request carries its selection, and a reversed period is a defect`() throws {
        var request = SliceRequest(
            from: .zero, until: nil, form: .runs, byteLimit: 1, filter: EventFilter())
        (request.runs.seed, request.runs.since) = (5, Timestamp(microseconds: -3))
        let starts: Range<Timestamp> = Timestamp.absent..<Timestamp(microseconds: 4)
        request.runs.periods = [.init(series: RevisionKey(high: 1, low: 2), starts: starts)]
        var bytes: [UInt8] = []
        request.append(to: &bytes)
        var cursor = ByteCursor(0..<bytes.count)
        let read = try SliceRequest(&cursor, bytes.span)
        #expect(read == request)

        bytes = []
        request.runs.append(to: &bytes)
        bytes.put(littleEndian: Int64(5), at: bytes.count - 16)
        cursor = ByteCursor(0..<bytes.count)
        let reversed: RunSelection? = try? RunSelection(&cursor, bytes.span)
        #expect(reversed == nil)
    }
}
