import Bytes
import Crypto
import Ledger
import Records
import Replica
import SegmentInspection
import SegmentLog
import Simulation
import Testing

@testable import Restoration

/// A node without tree files whose log has an archived, a sealed and an open segment.
struct SalvageTests {
    private let disk: SimulatedDisk
    private let hidden: [Sequence]

    init() throws {
        var log = try ParentLog()
        try log.append(events: ["a", "b"])
        try log.seal()
        let disk = SimulatedDisk(copying: log.disk)
        try log.append(events: ["c", "d"])
        try log.createToken(11)
        try log.seal()
        let sealed = log.manifest.segments[1].file
        disk.replace(sealed, with: try #require(log.disk.contents(of: sealed)))
        try log.append(events: ["e"])
        for id in ["a", "c", "e"] { try log.erase(id) }
        try log.append(events: ["f"])
        disk.replace(log.openSegment.name, with: log.openSegment.bytes)
        self.disk = disk
        hidden = log.ledger.retention.hidden(in: .zero..<log.ledger.nextSequence)
    }

    /// The entries with readable records, in log order.
    private func entries(on disk: SimulatedDisk) throws -> [Entry] {
        try SegmentFiles(disk: disk).segments
            .flatMap { try $0.entries(in: disk.contents(of: $0.name) ?? []) }
            .filter { $0.header.kind != .pruned && $0.header.recordCount > 0 }
    }

    @Test(arguments: [false, true])
    func `a flipped bit costs its entry, and other erasures apply`(losesState: Bool) throws {
        for file in try SegmentFiles(disk: disk).segments {
            var offset = file.headerByteCount
            for entry in try file.entries(in: disk.contents(of: file.name) ?? []) {
                for byte in stride(from: offset, to: offset + entry.bytes.count, by: 29) {
                    let copy = SimulatedDisk(copying: disk)
                    copy.flipBit(byte * 8 + byte % 8, of: file.name)
                    if losesState { copy.lose(FileName.state(LogIndex(3))) }
                    try check(copy, without: entry)
                }
                offset += entry.bytes.count
            }
        }
    }

    private func check(_ copy: SimulatedDisk, without lost: Entry) throws {
        let loss = try ClosedLog(on: copy, isNode: true).loss
        #expect(loss.isEmpty == (lost.header.kind == .seal))
        #expect(loss.eventCount == UInt64(lost.header.recordCount) || !loss.isExact)
        #expect(loss.mayIncludeCommands || lost.header.kind != .erase)
        let target = SimulatedDisk()
        let restored = try Restoration(
            from: copy, isNode: true, to: target, founding: genesis(childCluster, token: 7),
            until: nil, keepsTokens: true, dropsDamaged: true
        ).run { _ in }
        #expect((restored.parent.root == nil) == (loss.eventCount > 0))
        let all = try entries(on: disk)
        let (expected, found) = (all.filter { $0 != lost }, try entries(on: target).dropLast())
        #expect(found.map(\.header.firstSequence) == expected.map(\.header.firstSequence))
        for (new, old) in zip(found, expected) {
            #expect(new.bytes[new.header.bodyRange] == old.bytes[old.header.bodyRange])
        }
        let result = try ClosedLog(on: target, isNode: false)
        #expect(result.loss.isEmpty)
        for (erasure, sequence) in zip(all.filter { $0.header.kind == .erase }, hidden) {
            let isGone = (lost.header.firstSequence..<lost.header.nextSequence).contains(sequence)
            #expect(isGone || result.ledger.retention.isHidden(sequence) == (erasure != lost))
        }
    }
}
