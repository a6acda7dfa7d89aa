import Records
import SegmentLog

extension Maintainer {
    /// Continues the history through one more segment. The unreadable part of one counts as a gap:
    /// waiting for a repair that may never come would keep all later errors off the list.
    func readClocks(_ known: ClockHistory, tail: [SegmentDescriptor]) -> CompactionTaskReport {
        let all: [SegmentDescriptor] = segments(with: tail)
        var history: ClockHistory = known
        guard let offset = all.firstIndex(where: { $0.lastIndex > known.lastIndex }) else {
            return .readClocks(history, isComplete: true)
        }
        do {
            try walk(all[offset]) { step, walk throws(ReadFailure) in
                let header: EntryHeader = step.header
                guard header.index > known.lastIndex else { return true }
                if header.kind == .directory, header.recordCount == 0,
                    let entry = try? Entry(verifying: Array(walk.window[step.range])),
                    case .directory(.setClock(let clock, _))? =
                        (try? entry.directoryCommand())?.change
                {
                    history.add(header, reading: clock)
                } else {
                    history.add(header)
                }
                return true
            }
        } catch {}
        let isLast: Bool = offset == all.count - 1
        if !isLast, history.lastIndex < all[offset].lastIndex { history.add(all[offset].seal) }
        return .readClocks(history, isComplete: isLast)
    }
}
