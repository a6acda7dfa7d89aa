import Bytes
import Ledger
import Maintenance
import PeerWire
import Reading
import Records
import SegmentLog
import Simulation
import Testing

@testable import Columns
@testable import Replica

struct ColumnFileTests {
    private static let recipe = ColumnRecipe(blockRows: 5, mayRevisionsRestart: true)

    private static func isBuild(_ task: MaintenanceTask) -> Bool {
        if case .columns(.build) = task { true } else { false }
    }

    @Test func `every flipped bit and every cut of a file is noticed`() throws {
        var node = try ColumnNode(seed: 1, ColumnSettings())
        while node.archive.segments.count < 2 { try node.post(entries: 1) }
        let (archive, disk): (Manifest, SimulatedDisk) = (node.archive, SimulatedDisk())
        let segment: SegmentDescriptor = archive.segments[1]
        let original: [UInt8] = try #require(node.node.disk.contents(of: segment.columns))
        let loader = SectionLoader(disk: disk, cache: NoLock(SectionCache(byteLimit: 0)))
        disk.replace(segment.columns, with: original)
        let sections: [Section] = try #require(
            ColumnDirectory.load(segment, of: archive, from: disk)
        )
        .directory.blocks.flatMap(\.sections)
        func isReadable(at offset: Int) -> Bool {
            guard let section = sections.first(where: { $0.stored.contains(offset) }) else {
                return ColumnDirectory.load(segment, of: archive, from: disk) != nil
            }
            return (try? loader.load(section, from: .file(segment.columns))) != nil
        }
        #expect(isReadable(at: 0) && isReadable(at: original.count - 1))
        var unnoticed: [Int] = []
        for bit in 0..<8 * original.count {
            disk.flipBit(bit, of: segment.columns)
            if isReadable(at: bit / 8) { unnoticed.append(bit) }
            disk.flipBit(bit, of: segment.columns)
        }
        for count in 0..<original.count {
            disk.replace(segment.columns, with: Array(original.prefix(count)))
            if isReadable(at: original.count) { unnoticed.append(-count) }
        }
        #expect(unnoticed == [])
    }

    @Test func `missing, damaged, cut and misplaced files change no answer, and are rebuilt`()
        throws
    {
        var node = try ColumnNode(seed: 2)
        while node.files.count < 6 { try node.post(entries: 1) }
        let (files, disk): ([String], SimulatedDisk) = (node.files, node.node.disk)
        let originals: [[UInt8]] = files.compactMap(disk.contents(of:))
        try #require(files.count >= 6 && files.count == node.archive.segments.count)
        try node.restart()
        disk.lose(files[0])
        disk.replace(files[1], with: Array(originals[1].dropLast(20)))
        disk.replace(files[2], with: originals[3])
        disk.overwrite([UInt8](repeating: 7, count: 900), of: files[4], at: 0)
        try node.compare(reads: 40)
        #expect(node.missingCount == 4)
        try node.node.write()
        #expect(node.missingCount == 0 && files.compactMap(disk.contents(of:)) == originals)
        try node.compare(node.count)
        let encoded: Int = try node.store.statistics.encodedEntries
        try node.compare(reads: 10)
        #expect(try node.store.statistics.encodedEntries == encoded && node.node.maintenance == [])
    }

    @Test func `a count encodes missing segments unless scanning its own is cheaper`() throws {
        var settings: ColumnSettings = .small
        settings.missingSegments = 2
        var node = try ColumnNode(seed: 3, settings, writesFiles: false)
        try node.post(entries: 40)
        #expect(node.files == [] && Int(node.missingCount ?? 0) == node.archive.segments.count)
        var request: SliceRequest = node.count
        request.until = node.archive.segments[0].nextSequence
        try node.compare(request)
        #expect(node.columnReads == 0)
        request.until = node.archive.nextSequence
        #expect(try node.compare(request).count == 1 && node.columnReads == 1)
        let encoded: Int = try node.store.statistics.encodedEntries
        try node.compare(request)
        #expect(try node.store.statistics.encodedEntries == encoded && node.columnReads == 2)
        try node.compare(reads: 30)
    }

    @Test(arguments: [true, false])
    func `an erasure's outputs have their files before they count, if there is room`(
        hasRoom: Bool
    ) throws {
        var node = try ColumnNode(seed: 9)
        try node.post(entries: 20, ids: 0..<5)
        let inputs: [SegmentDescriptor] = node.archive.segments
        if !hasRoom {
            node.node.replica.measured(free: 83_000, total: 1 << 30, &node.node.current)
        }
        node.node.command(999, .erase(uniqueID: Array("id 1".utf8), reason: "asked for"))
        var outputs: [SegmentDescriptor] = []
        for _ in 0..<200 where outputs.isEmpty {
            node.node.turn()
            for case .compaction(.made(_, let made)) in try node.node.round() {
                outputs = made.map(\.descriptor).filter { !inputs.contains($0) }
            }
            node.node.pass(100)
        }
        try #require(outputs.count > 1 && !outputs.contains(where: node.archive.names))
        #expect(outputs.allSatisfy { node.files.contains($0.columns) == hasRoom })
        let written = outputs.map { node.node.disk.contents(of: $0.columns) }
        try node.node.write()
        try node.compare(reads: 30)
        #expect(outputs.map { node.node.disk.contents(of: $0.columns) } == written)
    }

    @Test func `old segments in memory give way to new ones`() throws {
        var settings: ColumnSettings = .small
        (settings.memoryBytes, settings.missingSegments) = (120_000, 1_000)
        var node = try ColumnNode(seed: 10, settings, writesFiles: false)
        try node.post(entries: 150)
        try node.compare(node.count)
        let encoded: Int = try node.store.statistics.encodedEntries
        try #require(encoded < 150, "all segments fit")
        var request: SliceRequest = node.count
        request.from = node.node.replica.ledger.nextSequence
        try node.post(entries: 8)
        for _ in 0..<10 { try node.compare(request) }
        let before: Int = node.columnReads
        #expect(try node.compare(request).count == 1 && node.columnReads == before + 1)
        #expect(try node.store.statistics.encodedEntries >= encoded + 8)
    }

    @Test func `without an expiry, skipping the look-ups of first revisions changes no block`()
        throws
    {
        var node = try ColumnNode(seed: 11)
        try node.post(entries: 30)
        try node.run(.erase(uniqueID: Array("id 1".utf8), reason: "asked for"))
        let recipe = ColumnRecipe(
            blockRows: ColumnSettings.small.blockRows, mayRevisionsRestart: true)
        for segment in node.archive.segments {
            let written = try #require(node.node.disk.contents(of: segment.columns))
            let blocks = ColumnDirectory.load(segment, of: node.archive, from: node.node.disk)?
                .directory.blocks
            _ = try node.node.maintainer.perform(.columns(.build(segment, recipe)))
            let again = ColumnDirectory.load(segment, of: node.archive, from: node.node.disk)
            #expect(again?.directory.blocks == blocks && again?.byteCount == written.count)
        }
    }

    @Test func `an erasure leaves neither the file nor the reader's copy of its segment`() throws {
        var node = try ColumnNode(seed: 4)
        try node.post(["secret"])
        try node.post(entries: 20)
        try node.compare(reads: 20)
        let (first, held): (String, Int) = (node.files[0], try node.store.heldBytes)
        try node.run(.erase(uniqueID: Array("secret".utf8), reason: "asked for"))
        #expect(!node.files.contains(first) && node.files == node.archive.segments.map(\.columns))
        let store: ColumnStore = try node.store
        store.follow(node.archive)
        #expect(store.heldBytes < held)
    }

    @Test func `a takeover removes all files, and the maintainer writes no more`() throws {
        var node = try ColumnNode(seed: 5)
        try node.post(entries: 20)
        let archive: Manifest = node.archive
        let last: SegmentDescriptor = try #require(archive.segments.last)
        let state = StateTableFile(
            seal: last.lastIndex,
            bytes: try #require(node.node.disk.contents(of: FileName.state(last.lastIndex))))
        #expect(
            try node.node.maintainer.perform(.install(archive, state, erased: [])) == .installed)
        let report: MaintenanceReport = try node.node.maintainer.perform(
            .columns(.build(last, Self.recipe)))
        #expect(report == .columns([.postponed]) && node.files == [])
    }

    @Test func `a low disk has no files, and a full one is left with none half written`() throws {
        var node = try ColumnNode(seed: 6)
        try node.post(entries: 20)
        let lost: String = node.files[0]
        node.node.disk.lose(lost)
        node.node = try ScriptedNode(on: node.node.disk, settings: node.node.settings)
        node.node.replica.measured(free: 1_000, total: 1 << 30, &node.node.current)
        try node.node.lead()
        #expect(node.files == [] && node.missingCount == UInt32(node.archive.segments.count))
        node.node.replica.measured(free: 1 << 29, total: 1 << 30, &node.node.current)
        node.node.disk.capacity = node.node.disk.usedByteCount + 100
        let names: [String] = node.node.disk.names
        let report: MaintenanceReport = try node.node.maintainer.perform(
            .columns(.build(node.archive.segments[0], Self.recipe)))
        #expect(report == .columns([.postponed]) && node.node.disk.names == names)
        node.node.disk.capacity = nil
        node.node.pass(10_000)
        node.node.turn()
        try node.node.write()
        #expect(node.missingCount == 0 && node.files.contains(lost))
    }

    @Test func `the newest file is written first, and posts make the next one wait`() throws {
        var node = try ColumnNode(seed: 7)
        try node.post(entries: 20)
        let files: [String] = node.files
        for file in files.prefix(2) { node.node.disk.lose(file) }
        try node.compare(node.count)
        try #require(node.node.maintenance.contains(where: Self.isBuild))
        try node.post(["a"], isWritten: false)
        try node.node.write()
        #expect(node.files == Array(files.dropFirst()))
        node.node.pass(19 * 7)
        node.node.turn()
        try node.node.write()
        #expect(node.files.starts(with: files))
    }

    @Test func `a damaged segment gets no file`() throws {
        var node = try ColumnNode(seed: 8)
        try node.post(entries: 20)
        let segment: SegmentDescriptor = node.archive.segments[0]
        node.node.disk.lose(segment.columns)
        node.node.disk.flipBit(8 * (segment.byteCount / 2), of: segment.file)
        try node.restart()
        #expect(
            node.missingCount == 1
                && !node.node.disk.names.contains { $0.hasPrefix(segment.columns) })
    }
}
