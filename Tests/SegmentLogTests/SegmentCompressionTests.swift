import Bytes
import SegmentLog
import Simulation
import Testing

struct SegmentCompressionTests {
    @Test func `a compressed segment has its documented header and tables, and the predicted size`()
        throws
    {
        let made = CompressibleSegment()
        var predicted = CompressedSize()
        predicted.append(Array(made.bytes.prefix(100)))
        predicted.append(Array(made.bytes.dropFirst(100)))
        #expect(try made.compress() == .stored(byteCount: predicted.storedByteCount))
        let stored: [UInt8] = made.stored
        #expect(stored.count == predicted.storedByteCount)
        #expect(stored.starts(with: Array("DAYBKSEG".utf8) + [0, 1, 0, 0]))
        var fields: [UInt8] = []
        fields.append(littleEndian: UInt32(made.bytes.count))
        fields.append(littleEndian: UInt32(stored.count))
        #expect(Array(stored[16..<60]) == fields + repeatElement(0, count: 36))
        #expect(Array(stored.suffix(88)) == Array(stored[64..<88] + stored[..<64]))
        #expect(Array(stored[88..<92]) == [0x28, 0xb5, 0x2f, 0xfd])
        #expect(try made.disk.list() == [made.file])
        #expect(made.disk.names == [made.file, FileName.compressionMark])
    }

    @Test func `a second run writes nothing`() throws {
        let made: CompressibleSegment = try CompressibleSegment.compressed()
        let operations: Int = made.disk.operationCount
        #expect(try made.compress() == .stored(byteCount: made.stored.count))
        #expect(made.disk.operationCount == operations)
    }

    @Test(arguments: [(4_096, 64), (70_000, 1)])
    func `a segment that would save nothing stays as it is`(byteCount: Int, share: Int) throws {
        let made = CompressibleSegment(
            byteCount: byteCount, randomShare: share)
        #expect(try made.compress() == .stored(byteCount: byteCount))
        #expect(made.stored == made.bytes && made.disk.names == [made.file])
    }

    @Test func `a damaged, unreadable or missing segment is reported and left alone`() throws {
        let made = CompressibleSegment()
        made.disk.unreadableFile = made.file
        #expect(try made.compress() == .damaged)
        made.disk.unreadableFile = nil
        made.disk.flipBit(800_000, of: made.file)
        let damaged: [UInt8] = made.stored
        #expect(try made.compress() == .damaged)
        #expect(made.stored == damaged && made.disk.names == [made.file])
        made.disk.lose(made.file)
        #expect(try made.compress() == .damaged)
    }

    @Test(arguments: [SimulatedDisk.Fault.crash, .inputOutputError, .noSpace])
    func `a fault at any operation leaves the whole segment`(fault: SimulatedDisk.Fault) throws {
        let made = CompressibleSegment()
        let count: Int = try CompressibleSegment.compressed().disk.operationCount
        #expect(count >= 6)
        var random = RandomSource(seed: 1)
        for operation in 0..<count {
            for _ in 0..<4 {
                let disk = SimulatedDisk(copying: made.disk)
                disk.plan(fault, at: operation)
                let outcome: CompressionOutcome? = try? made.compress(on: disk)
                #expect(outcome == (fault == .noSpace ? .noSpace : nil), "\(disk.interrupted)")
                if fault == .noSpace { #expect(try disk.list() == [made.file]) }
                disk.restartAfterPowerLoss(&random)
                #expect(try made.badChunks(on: disk) == [], "\(disk.interrupted)")
                let isCompressed: Bool = try disk.storedByteCount(of: made.file) != made.bytes.count
                #expect(!isCompressed || disk.names.contains(FileName.compressionMark))
                _ = try made.compress(on: disk)
                #expect(try disk.storedByteCount(of: made.file) != made.bytes.count)
            }
        }
    }

    @Test func `on a full disk nothing is left over`() throws {
        let made = CompressibleSegment()
        made.disk.capacity = made.bytes.count + 1_000
        #expect(try made.compress() == .noSpace)
        #expect(made.stored == made.bytes && made.disk.names == [made.file])
    }
}
