import Records
import SegmentLog
import Simulation
import Testing

struct BadBlockTests {
    private let size: Int = SimulatedDisk.sectorSize
    private let file: String = FileName.segment(LogIndex(1))

    @Test(arguments: 0..<4)
    func `a read loses only the bad block, and a write to a part of it succeeds`(sector: Int) throws
    {
        let disk = SimulatedDisk()
        var expected = (0..<1_800).map { UInt8($0 % 200) }
        disk.replace("a", with: expected)
        disk.breakSector(sector, of: "a")
        for offset in expected.indices where offset / size == sector {
            expected[offset] = BadBlocks.filler
        }
        for start in [0, 1, 511, 512, 1_799] {
            #expect(try disk.read("a", at: start, count: 5_000) == Array(expected[start...]))
        }
        let offset = sector * size + 9
        #expect(throws: DiskError.self) { try disk.readIntact("a", at: offset, count: 1) }
        #expect(throws: DiskError.self) { try disk.writeOnce([[7]], to: "a", at: offset) }
        try disk.write([[7]], to: "a", at: offset)
        expected[offset] = 7
        #expect(try disk.readIntact("a", at: 0, count: 5_000) == expected)
    }

    @Test(arguments: [false, true], 0..<8)
    func `a bad block is damage where an entry lies, and costs nothing after the last`(
        isRecorded: Bool, sector: Int
    ) throws {
        var log = try TestLog()
        try log.append([600])
        let last = log.plan(.events, bodyByteCount: 1_400, records: 2)
        if isRecorded {
            try log.perform([last.task])
        } else {
            let step = try log.writer.advance([last.task], from: 0)
            #expect(!step.awaitsRecord)
        }
        log.disk.breakSector(sector, of: file)
        guard sector * size > log.catalogue.end().offset else {
            let faulty = try #require(try LogDirectory.inspect(disk: log.disk).faulty)
            #expect(faulty.defect == .badBlock)
            #expect(faulty.isDoubtful || faulty.lastPosition.index >= log.catalogue.lastIndex)
            return
        }
        var reopened = try log.reopened()
        #expect(reopened.entries == log.entries + [last.entry])
        try reopened.appendEach([300, 300, 300, 300, 300])
        #expect(try reopened.reopened().entries == reopened.entries)
    }

    @Test(arguments: [false, true])
    func `a bad block that begins at the end is cut only if every acknowledgement has a record`(
        isOpen: Bool
    ) throws {
        var log = try TestLog()
        log.catalogue.leavesEndOpen = isOpen
        try log.append([8])
        try log.append([size - log.catalogue.end().offset - EntryHeader.encodedSize])
        try #require(log.catalogue.end().offset == size)
        log.disk.breakSector(1, of: file)
        #expect(corruptFile(of: log.disk) == (isOpen ? file : nil))
    }

    @Test func `a bad block of a compressed segment costs at most two chunks`() throws {
        let made = CompressibleSegment()
        _ = try made.compress()
        let last = (made.stored.count - 1) / size
        for sector in [0, last / 2, last] {
            let disk = SimulatedDisk(copying: made.disk)
            disk.breakSector(sector, of: made.file)
            let bytes = try disk.read(made.file, at: 0, count: made.bytes.count)
            try #require(bytes.count == made.bytes.count)
            let wrong = bytes.indices.filter { bytes[$0] != made.bytes[$0] }
            #expect(Set(wrong.map { $0 / ChunkDigests.chunkBytes }).count <= 2)
        }
    }
}
