import Records
import SegmentLog

/// Last groups that no persist record names yet: every bit of those that were acknowledged, and every way
/// in which a crash cuts their writes.
package struct OpenEndSuite {
    package struct Counts: Equatable, Sendable {
        /// Flips of bits in acknowledged groups: they were said to be faulty.
        package var faulty = 0
        /// Sets of sectors that a crash left of a write: the log ended in front of them, or within.
        package var cut = 0
    }

    private typealias Planned = (task: LogTask, entry: Entry)

    private static let settings = LogSettings(segmentBytes: 16 * 1_024, groupEntries: 4)

    package init() {}

    /// Throws a Violation when damage would be cut, or a cut write asked for.
    package func run() throws -> Counts {
        var counts = Counts()
        let isAhead = try check("several entries", &counts) { log in
            [log.events(700), log.events(5), log.events(1_300)]
        }
        guard isAhead else { throw Violation("no group is acknowledged ahead of its record") }
        try check("sectors of zeros", &counts) { log in
            [
                log.events(40),
                log.plan(.events, body: [UInt8](repeating: 0, count: 1_500), records: 2),
            ]
        }
        try check("one byte in the last sector", &counts) { log in
            let room = 1_024 - log.catalogue.end().offset - EntryHeader.encodedSize
            return [log.plan(.events, body: [UInt8](repeating: 7, count: room + 1), records: 2)]
        }
        try check("the end of a segment", &counts) { [$0.events(60), $0.plan(.seal)] }
        try check("the begin of a segment", &counts, after: { try $0.append([nil]) }) {
            [$0.events(700)]
        }
        try check("the first group after a start", &counts, after: { $0 = try $0.reopened() }) {
            [$0.events(700)]
        }
        let truncate = { (log: inout ScriptedLog) throws in
            try log.append([200, 300])
            try log.truncate(from: 3)
        }
        try check("the first group after a truncation", &counts, after: truncate) {
            [$0.events(700)]
        }
        return counts
    }

    /// Writes one group and no record. Returns whether it is acknowledged then.
    @discardableResult
    private func check(
        _ name: String, _ counts: inout Counts,
        after prepare: (inout ScriptedLog) throws -> Void = { _ in },
        plan: (inout ScriptedLog) -> [Planned]
    ) throws -> Bool {
        var log = try ScriptedLog(settings: Self.settings)
        try log.append([100])
        try prepare(&log)
        let tasks = plan(&log).map(\.task)
        guard case .append(_, let place) = tasks[0] else { return false }
        let before = log.disk.contents(of: place.file) ?? []
        let step = try log.writer.advance(tasks, from: 0)
        guard step.taskCount == tasks.count else { throw Violation("\(name): two groups") }
        let end = log.catalogue.end().offset
        if !step.awaitsRecord {
            for bit in (place.offset * 8)..<(end * 8) {
                log.disk.flipBit(bit, of: place.file)
                let faulty = try inspect(log.disk, name).faulty
                log.disk.flipBit(bit, of: place.file)
                guard let faulty, faulty.lastPosition.index >= log.catalogue.lastIndex else {
                    throw Violation("\(name): bit \(bit) is not noticed, or some entries are not")
                }
                counts.faulty += 1
            }
        }
        if !before.isEmpty { try cut(log, place, upTo: end, before, name, &counts) }
        return !step.awaitsRecord
    }

    /// Leaves every set of the write's sectors.
    private func cut(
        _ log: ScriptedLog, _ place: Place, upTo end: Int, _ before: [UInt8], _ name: String,
        _ counts: inout Counts
    ) throws {
        let size = SimulatedDisk.sectorSize
        let whole = log.disk.contents(of: place.file) ?? []
        let sectors = Array(place.offset / size...(end - 1) / size)
        for kept in 0..<(1 << sectors.count) {
            var bytes = before
            for (number, sector) in sectors.enumerated() where kept >> number & 1 == 1 {
                let range = sector * size..<min((sector + 1) * size, whole.count)
                bytes.replaceSubrange(range, with: whole[range])
            }
            log.disk.replace(place.file, with: bytes)
            if let faulty = try inspect(log.disk, name).faulty {
                throw Violation("\(name): a cut write is taken for damage: \(faulty)")
            }
            counts.cut += 1
        }
    }

    private func inspect(_ disk: SimulatedDisk, _ name: String) throws -> Recovered {
        do { return try LogDirectory.inspect(disk: disk) } catch {
            throw Violation("\(name): \(error)")
        }
    }
}

extension ScriptedLog {
    fileprivate mutating func events(_ byteCount: Int) -> (task: LogTask, entry: Entry) {
        plan(.events, bodyByteCount: byteCount, records: 2)
    }
}
