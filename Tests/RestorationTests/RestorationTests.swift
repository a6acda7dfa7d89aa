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

struct RestorationTests {
    private let founding = genesis(childCluster, token: 7, at: 5_000)

    private func parent() throws -> ParentLog {
        var log = try ParentLog()
        try log.append(events: ["a", "b", "c"])
        try log.createToken(11)
        try log.seal()
        try log.append(events: ["d", "e"])
        try log.append(events: ["f", "g", "h"])
        try log.seal()
        return log
    }

    private func restore(
        _ log: ParentLog, until: UInt64? = nil, keepsTokens: Bool = false,
        onto target: SimulatedDisk = SimulatedDisk()
    ) throws -> (restored: Restored, disk: SimulatedDisk) {
        try restore(log.disk, until: until, keepsTokens: keepsTokens, onto: target)
    }

    private func restore(
        _ source: SimulatedDisk, isNode: Bool = false, until: UInt64? = nil,
        keepsTokens: Bool, onto target: SimulatedDisk = SimulatedDisk()
    ) throws -> (restored: Restored, disk: SimulatedDisk) {
        let restoration = try Restoration(
            from: source, isNode: isNode, to: target, founding: founding,
            until: until.map { Sequence($0) }, keepsTokens: keepsTokens)
        let restored = try restoration.run { _ in }
        try LogDirectory.initialize(
            disk: target,
            identity: DiskIdentity(
                clusterID: childCluster, nodeID: NodeID(1),
                incarnation: Identifier(high: 1, low: 1)), archive: restored.manifest)
        return (restored, target)
    }

    /// Leaf entries of all events of a directory, in order.
    private func leaves(_ disk: SimulatedDisk) throws -> [[UInt8]] {
        var leaf = Leaf(hash: SHA256())
        var leaves: [[UInt8]] = []
        for file in try SegmentFiles(disk: disk).segments {
            let bytes = disk.contents(of: file.name) ?? []
            var entries = SegmentEntries(bytes.span, file: file)
            while case .entry(let entry, let offset) = entries.next(bytes.span) {
                var place = offset + entry.bodyRange.lowerBound
                for ordinal in 0..<entry.recordCount {
                    let record = try RecordView(
                        decoding: bytes.span, at: place, end: offset + entry.byteCount)
                    leaves.append(
                        leaf.entry(
                            of: record, in: bytes.span,
                            sequence: entry.firstSequence.advanced(by: ordinal),
                            recordedAt: entry.timestamp.advanced(byMicroseconds: ordinal)))
                    place = record.range.upperBound
                }
            }
        }
        return leaves
    }

    private func ledger(_ recovered: Recovered) throws -> Ledger {
        try StateTable.decode(try #require(recovered.state), clusterID: childCluster, index: nil)
    }

    private func damage(_ disk: SimulatedDisk) throws -> [Damage] {
        var damage: [Damage] = []
        var verification = Verification(disk: disk)
        try verification.run { _ in
        } report: {
            damage += $0.damage
        }
        return damage
    }

    @Test func `a restored log opens, holds all events and one that names its parent`() throws {
        let log = try parent()
        let (restored, disk) = try restore(log)
        let recovered = try LogDirectory.recover(disk: disk, clusterID: childCluster)
        #expect(recovered.catalogue.lastIndex == LogIndex(9))
        #expect(recovered.vote.term == Term(3) && recovered.vote.votedFor == nil)
        #expect(restored.parent.clusterID == parentCluster && restored.size == Sequence(9))
        let before = try leaves(log.disk)
        let after = try leaves(disk)
        #expect(before.count == 9 && after.count == 10 && Array(after.dropLast()) == before)
        #expect(try damage(disk).isEmpty)
        let ledger = try ledger(recovered)
        #expect(ledger.genesis?.clusterID == childCluster && ledger.origin == parentCluster)
        #expect(ledger.directory.tokens.map(\.id) == [TokenID(7)])
        #expect(ledger.nextSequence == Sequence(10))
    }

    @Test func `tokens stay where that is asked for`() throws {
        let (_, disk) = try restore(try parent(), keepsTokens: true)
        let ledger = try ledger(LogDirectory.recover(disk: disk, clusterID: childCluster))
        #expect(ledger.directory.tokens.map(\.id) == [TokenID(1), TokenID(7), TokenID(11)])
    }

    @Test(arguments: UInt64(0)...9)
    func `until leaves out exactly the events from there on`(until: UInt64) throws {
        let log = try parent()
        let (restored, disk) = try restore(log, until: until)
        #expect(restored.size == Sequence(until))
        let recovered = try LogDirectory.recover(disk: disk, clusterID: childCluster)
        #expect(recovered.catalogue.nextSequence == Sequence(until + 1))
        let kept = try leaves(log.disk).prefix(Int(until))
        #expect(Array(try leaves(disk).dropLast()) == Array(kept))
        #expect(try damage(disk).isEmpty)
        #expect(try ledger(recovered).directory.tokens.map(\.id) == [TokenID(7)])
    }

    @Test func `until may not be beyond the end`() throws {
        let log = try parent()
        #expect(throws: RestorationFailure.beyondEnd(Sequence(9))) {
            try restore(log, until: 10)
        }
    }

    @Test func `every member makes the same log`() throws {
        let log = try parent()
        for until in [nil, UInt64(7)] {
            let (first, second) = (try restore(log, until: until), try restore(log, until: until))
            #expect(first.restored == second.restored)
            for file in try first.disk.list() {
                #expect(
                    first.disk.contents(of: file) == second.disk.contents(of: file), "\(file)")
            }
        }
    }

    @Test func `an erased id stays closed, and is known by the mark of the first cluster`() throws {
        var log = try parent()
        try log.erase("e")
        try log.append(events: ["z"])
        try log.seal()
        for until in [nil, UInt64(5), UInt64(9)] {
            let (restored, disk) = try restore(log, until: until)
            let recovered = try LogDirectory.recover(disk: disk, clusterID: childCluster)
            let ledger = try ledger(recovered)
            #expect(ledger.isClosed(Array("e".utf8)) && !ledger.isClosed(Array("d".utf8)))
            // The event that records the restore takes the first sequence that was left out.
            let end = restored.size
            #expect(
                ledger.retention.erased.allSatisfy { $0.index <= recovered.catalogue.lastIndex })
            #expect(ledger.retention.erased.flatMap(\.sequences).allSatisfy { $0 < end })
        }
    }

    @Test func `a restored cluster can be backed up and restored again`() throws {
        let (_, disk) = try restore(try parent())
        let next = genesis(Identifier(high: 31, low: 32), token: 8, at: 9_000)
        let target = SimulatedDisk()
        let restored = try Restoration(
            from: disk, to: target, founding: next, until: nil, keepsTokens: false
        ).run { _ in }
        #expect(restored.parent.clusterID == childCluster && restored.size == Sequence(10))
        #expect(try leaves(target).count == 11)
    }

    @Test func `damage of the backup is named, and nothing that starts is left`() throws {
        let log = try parent()
        for file in log.manifest.segments.map(\.file) {
            let count = try #require(log.disk.contents(of: file)).count
            for byte in stride(
                from: SegmentHeader.encodedSize, to: count - EntryHeader.encodedSize, by: 7)
            {
                let damaged = log
                let copy = SimulatedDisk(copying: damaged.disk)
                copy.flipBit(byte * 8 + 3, of: file)
                let target = SimulatedDisk()
                let restoration = try Restoration(
                    from: copy, to: target, founding: founding, until: nil, keepsTokens: false)
                do {
                    _ = try restoration.run { _ in }
                    Issue.record("\(file) at \(byte)")
                } catch {
                    guard case .lost(let loss) = error else {
                        Issue.record("\(file) at \(byte): \(error)")
                        continue
                    }
                    #expect(loss.gaps.map(\.file) == [file])
                }
                #expect(try target.byteCount(of: FileName.identity) == nil)
            }
        }
    }

    @Test func `damage that the manifest's digests cover up is refused all the same`() throws {
        let log = try parent()
        let segment = log.manifest.segments[0]
        let bytes = try #require(log.disk.contents(of: segment.file))
        for byte in stride(from: SegmentHeader.encodedSize, to: bytes.count, by: 7) {
            let copy = SimulatedDisk(copying: log.disk)
            copy.flipBit(byte * 8 + 3, of: segment.file)
            try log.forge(copy)
            #expect(throws: RestorationFailure.self, "\(byte)") {
                try Restoration(
                    from: copy, to: SimulatedDisk(), founding: founding, until: nil,
                    keepsTokens: false
                ).run { _ in }
            }
        }
    }

    @Test(arguments: [(Revision.greatest, false), (Revision(.max), true)])
    func `a revision has to leave room for the next one`(_ revision: Revision, isRefused: Bool) {
        var body: [UInt8] = []
        ParentLog.appendRecord("a", SHA256(), to: &body)
        let salts = KeyStream(key: [UInt8](repeating: 5, count: 32))
        RecordEncoder.decide(revision: revision, salts: salts, at: 0, in: &body)
        let entry = Entry(
            kind: .events, term: Term(1), after: nil, recordCount: 1,
            timestamp: Timestamp(microseconds: 1), body: body)
        #expect((entry.header.eventDefect(at: 0, in: entry.bytes.span) != nil) == isRefused)
    }

    @Test func `a manifest that speaks of more events than there are is refused`() throws {
        let log = try parent()
        let copy = SimulatedDisk(copying: log.disk)
        try log.forge(copy, moreEvents: 1_000)
        #expect(throws: RestorationFailure.self) {
            try Restoration(
                from: copy, to: SimulatedDisk(), founding: founding, until: Sequence(900),
                keepsTokens: false
            ).run { _ in }
        }
        #expect(try damage(copy).contains { $0.reason == LogDefect.otherEntries.text })
    }

    @Test func `a full disk is reported, and a missing state is rebuilt`() throws {
        let log = try parent()
        #expect(throws: RestorationFailure.self) {
            try restore(log, onto: SimulatedDisk(capacity: 1_500))
        }
        let whole = try restore(log).restored
        for segment in log.manifest.segments.reversed() {
            try log.disk.remove(FileName.state(segment.lastIndex))
            #expect(try restore(log).restored == whole)
        }
    }

    @Test func `a backup of a later release is named for what it is`() throws {
        var log = try parent()
        try log.seal(format: StateFormat.current.rawValue + 1)
        #expect(
            throws: RestorationFailure.newer(file: FileName.state(log.manifest.lastIndex))
        ) { try restore(log) }
    }

    // MARK: - The last node of a lost cluster

    private func restoreNode(
        _ disk: SimulatedDisk, until: UInt64? = nil
    ) throws -> (restored: Restored, disk: SimulatedDisk) {
        try restore(disk, isNode: true, until: until, keepsTokens: true)
    }

    /// `archived` segments, and behind them one that is sealed and not archived, and an open one.
    private func lostNode(archived: Int) throws -> (log: ParentLog, disk: SimulatedDisk) {
        var log = try ParentLog()
        var disk = SimulatedDisk()
        for part in 0..<(archived + 1) {
            if part == archived { disk = SimulatedDisk(copying: log.disk) }
            try log.append(events: ["a\(part)", "b\(part)"])
            try log.createToken(UInt64(20 + part))
            try log.seal()
        }
        let sealed = try #require(log.manifest.segments.last).file
        disk.replace(sealed, with: try #require(log.disk.contents(of: sealed)))
        try log.append(events: ["y"])
        try log.append(events: ["z"])
        let open = log.openSegment
        disk.replace(open.name, with: open.bytes + [UInt8](repeating: 0, count: 4_096))
        return (log, disk)
    }

    @Test(arguments: 0...2)
    func `a node's tail comes along: sealed, open and without any archive`(archived: Int) throws {
        let (log, disk) = try lostNode(archived: archived)
        let (restored, target) = try restoreNode(disk)
        #expect(restored.size == log.ledger.nextSequence && restored.cut == nil)
        #expect(restored.lastRecordedAt != nil)
        let leaves = try leaves(target)
        #expect(leaves.count == Int(restored.size.value) + 1)
        #expect(try damage(target).isEmpty)
        let recovered = try LogDirectory.recover(disk: target, clusterID: childCluster)
        let tokens = Set(try ledger(recovered).directory.tokens.map(\.id))
        #expect(tokens == Set(log.ledger.directory.tokens.map(\.id)).union([TokenID(7)]))
        for until in 0...restored.size.value {
            let (part, target) = try restoreNode(disk, until: until)
            #expect(part.size.value == until)
            #expect(try damage(target).isEmpty)
        }
    }

    @Test func `the older of two state tables is enough, and damage of the archive is refused`()
        throws
    {
        let (log, disk) = try lostNode(archived: 2)
        try disk.remove(FileName.state(log.manifest.segments[1].lastIndex))
        #expect(try restoreNode(disk).restored.size == log.ledger.nextSequence)
        disk.flipBit(900, of: log.manifest.segments[0].file)
        #expect(throws: RestorationFailure.self) { try restoreNode(disk) }
    }
}
