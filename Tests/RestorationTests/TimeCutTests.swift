import Records
import SegmentInspection
import SegmentLog
import Simulation
import Testing

@testable import Restoration

struct TimeCutTests {
    @Test func `every moment cuts the log before the first event that is not earlier`() throws {
        var log = try ParentLog()
        try log.append(events: ["a", "b", "c"])
        try log.seal()
        try log.seal()
        try log.append(events: ["d", "e"])
        try log.createToken(11)
        try log.seal()
        try log.seal()
        var times: [Timestamp] = []
        for file in try SegmentFiles(disk: log.disk).segments {
            try file.forEachEvent(in: log.disk.contents(of: file.name) ?? []) { _, _, time in
                times.append(time)
            }
        }
        #expect(UInt64(times.count) == log.manifest.nextSequence.value)
        let marks = times + log.manifest.segments.map(\.seal.timestamp)
        for moment in marks.flatMap({ mark in (-1...1).map { mark.advanced(byMicroseconds: $0) } })
        {
            let cut = try TimeCut(at: moment, on: log.disk, isNode: false)
            let kept = times.filter { $0 < moment }
            #expect(cut.until == Sequence(UInt64(kept.count)))
            #expect(cut.lastKeptAt == kept.last)
            #expect(cut.dropsEvents == (kept.count < times.count))
        }
    }
}
