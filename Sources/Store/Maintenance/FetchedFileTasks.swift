import Records
import SegmentLog
import TreeFiles

// Files that are fetched from peers: segments under repair, and the segments of a takeover.
//
// Nothing names the file of a takeover yet, so its chunks are not synced one by one. It is durable
// when a survey has found all of it good.

extension Maintainer {
    func store(_ bytes: [UInt8], in file: String, at offset: Int) throws(ReadFailure) {
        try onDisk { disk throws(DiskError) in
            let isNew = try disk.byteCount(of: file) == nil
            if FetchedFiles.isName(file) {
                if isNew { try disk.createUnsynced(file) }
                try disk.writeUnsynced([bytes], to: file, at: offset)
            } else {
                if isNew { try disk.create(file, byteCount: 0) }
                try disk.write([bytes], to: file, at: offset)
            }
        }
    }

    /// The chunks that are not good.
    func survey(
        _ file: String, _ digests: ChunkDigests, isResumed: Bool
    ) throws(ReadFailure) -> [Int] {
        let bad = try survey(file, digests, digests.chunks.indices)
        if isResumed { try rewrite(file, digests, except: Set(bad)) }
        guard bad.isEmpty else { return bad }
        try onDisk { disk throws(DiskError) in
            let hasTableDamage: Bool = try disk.tableDamage(of: file) != nil
            if try disk.byteCount(of: file) != digests.byteCount || hasTableDamage {
                try disk.resize(file, byteCount: digests.byteCount)
            }
            if FetchedFiles.isName(file) { try disk.sync([file]) }
        }
        return bad
    }

    /// Writes the same bytes again: after a failed write they may be in the page cache only.
    private func rewrite(
        _ file: String, _ digests: ChunkDigests, except bad: Set<Int>
    ) throws(ReadFailure) {
        try onDisk { disk throws(DiskError) in
            for number in digests.chunks.indices where !bad.contains(number) {
                let range = digests.range(of: number)
                let bytes = try disk.readIntact(file, at: range.lowerBound, count: range.count)
                try disk.writeUnsynced([bytes], to: file, at: range.lowerBound)
            }
        }
    }

    /// Removes the fetched files that `segments` replace, since they may hold erased events.
    /// Returns the sizes of the files that are there of `segments`.
    func resumeFetching(_ segments: [SegmentDescriptor]) throws(ReadFailure) -> [String: Int] {
        var sizes: [String: Int] = [:]
        try onDisk { disk throws(DiskError) in
            var replaced: [String] = []
            for name in try disk.list() {
                guard let found = FetchedFiles.segment(named: name) else { continue }
                // An expiry may have merged the segment into an earlier one.
                let index = segments.partitionPoint { $0.lastIndex < found.firstIndex }
                guard index < segments.count, segments[index].firstIndex <= found.firstIndex
                else { continue }
                let segment = segments[index]
                if found.generation < segment.generation { replaced.append(name) }
                guard found.generation == segment.generation, found.firstIndex == segment.firstIndex
                else { continue }
                // A takeover that was cut just before its manifest has renamed its files.
                let file = FetchedFiles.name(of: segment)
                if name != file { try disk.rename(name, to: file) }
                sizes[file] = try disk.byteCount(of: file)
            }
            try disk.remove(replaced)
        }
        return sizes
    }

    /// Removes segments whose events a whole, durable fetched file has too. The manifest still names
    /// them, so a mark tells the next start that they are not lost. Returns those that it removed.
    func giveUp(
        _ segments: [SegmentDescriptor], for fetched: SegmentDescriptor
    ) throws(ReadFailure) -> [SegmentDescriptor] {
        var isWhole = false
        try onDisk { disk throws(DiskError) in
            // An earlier task may have refused the file, or the disk may have damaged it.
            let file = FetchedFiles.name(of: fetched)
            let digest = try SegmentEvents(file, byteCount: fetched.byteCount, on: disk).digest
            isWhole = digest == fetched.digest
            guard isWhole else { return }
            let marks = segments.map(FetchedFiles.replacedName)
            for mark in marks { try disk.createAnew(mark) }
            try disk.sync(marks)
            let files = Set(segments.flatMap { [$0.file, $0.places, $0.columns] })
            try disk.remove(try disk.list().filter(files.contains))
        }
        return isWhole ? segments : []
    }

    /// Whether the fetched files have another entry where this node had a committed one. An expired
    /// entry cannot be compared. Nor can the first: a joining node begins with its cluster's genesis,
    /// and a restored log with that of the original cluster.
    func contradictsCommitMark(_ fetched: [SegmentDescriptor]) throws(ReadFailure) -> Bool {
        guard let mark = CommitMark.load(from: disk), case let index = mark.position.index,
            index.value > 1,
            let segment = fetched.first(where: { $0.firstIndex <= index && index <= $0.lastIndex })
        else { return false }
        do throws(ReadFailure) {
            var walk = try SegmentWalk(
                disk, file: FetchedFiles.name(of: segment), byteCount: segment.byteCount,
                expected: nil)
            while let entry = try walk.next()?.header {
                if entry.index >= index {
                    return entry.kind != .pruned && CommitMark(entry) != mark
                }
            }
        } catch {
            // Damage since the fetch is repaired like any other.
            guard error.isCorrupt || error.isUnreadable else { throw error }
        }
        return false
    }

    /// Removes all fetched files, or only the `refused` ones if segments were given up for others.
    func removeRefused(_ refused: [SegmentDescriptor]) throws(ReadFailure) {
        try onDisk { disk throws(DiskError) in
            let names = try disk.list()
            let hasGivenUp = names.contains(where: FetchedFiles.isReplacedName)
            try disk.remove(
                hasGivenUp ? refused.map(FetchedFiles.name) : names.filter(FetchedFiles.isName))
        }
    }

    /// Removes the marks of segments that were given up, and all fetched files but those of `segments`.
    func removeFetched(except segments: [SegmentDescriptor]) throws(ReadFailure) {
        let kept = Set(
            segments.flatMap { [FetchedFiles.name(of: $0), FetchedFiles.verifiedName(of: $0)] })
        try onDisk { disk throws(DiskError) in
            try disk.remove(
                try disk.list().filter {
                    FetchedFiles.isName($0) && !kept.contains($0) || FetchedFiles.isReplacedName($0)
                })
        }
    }
}
