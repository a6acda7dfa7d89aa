import Maintenance
import PeerWire
import Records
import RevisionTables
import SegmentLog

// A transfer needs room for its result, and not for that beside the node's own archive.
//
// Invariants:
// - a segment is begun only if all of it fits, so a transfer that waits holds no half files
// - a segment is given up only on a nearly low disk, and for a whole, durable fetched one that has all its
//   entries and agrees with the tree
// - while segments are given up, no fetched file is swept, and the node takes no part in compactions
// - a start reads none of the segments that may be given up

extension Archiver {
    mutating func beginSegments(_ log: ReplicatedLog) {
        let count = fetches.count
        plan.beginSegments(
            &fetches, &fetcher,
            fits: { segment, byteCount in
                let job = log.catalogue.archive.fetchJob(from: segment.firstIndex)
                return byteCount == 0 || log.hasFree(log.neededFree(for: job, writing: byteCount))
            })
        if fetches.count > count { blockedSince = nil }
    }

    /// Notes that the transfer has no room to go on. After a while it asks for the manifest again: an
    /// expiry may have made the archive fit.
    mutating func block(needing free: UInt64, _ log: ReplicatedLog, _ turn: Turn) {
        guard let since = blockedSince else { return blockedSince = turn.now }
        guard turn.now.nanoseconds(since: since) >= ArchiveTransfer.noRoomNanoseconds else {
            return
        }
        restartRound(needing: free, log)
    }

    mutating func restartRound(needing free: UInt64, _ log: ReplicatedLog) {
        needs.catchUp = free
        let leader = transfer?.leader
        endTransfer(log)
        if let leader { beginRound(from: leader, log) }
    }

    /// About the free bytes with which the rest of this round fits, if it compresses like the archive.
    func roomToCatchUp(_ log: ReplicatedLog) -> UInt64 {
        let archive = log.catalogue.archive
        let saving = Double(log.storedSizes.savedByteCount) / Double(max(archive.byteCount, 1))
        var (growth, most) = (0, 0)
        for (segment, byteCount) in plan.lacking {
            most = max(most, growth + 2 * byteCount)
            growth += Int(Double(byteCount) * (1 - saving)) + Self.bytes(beside: segment, archive)
            growth -= replaceable(by: segment, log).reduce(0) {
                $0 + log.storedSizes.byteCount(of: $1)
            }
        }
        return log.neededFree(for: .fetching, writing: max(most, growth))
    }

    /// Free bytes for the new manifest, and for the index tables that the start after it makes.
    func roomToInstall(
        _ manifest: Manifest, _ state: StateTableFile, erasedCount: Int, _ log: ReplicatedLog
    ) -> UInt64 {
        let stored =
            RoomNeeds.bytes(toStore: manifest, erasedCount: erasedCount) + state.bytes.count
        return UInt64(
            manifest.segments.reduce(stored) { $0 + Self.bytes(beside: $1, log.catalogue.archive) })
    }

    private static func bytes(beside segment: SegmentDescriptor, _ archive: Manifest) -> Int {
        guard segment.nextSequence > archive.nextSequence else { return 0 }
        // Expired events have no rows, and any other takes more than 100 bytes.
        let count = Int(segment.nextSequence.value - segment.firstSequence.value)
        return RoomNeeds.bytes(besideEvents: min(count, segment.byteCount / 100))
    }

    /// Whether the node's own segments may be compressed although a transfer is under way.
    func mayCompressWhileShort(_ log: ReplicatedLog) -> Bool {
        (log.disks.own.isLow || shortage(log) != nil) && !isSwapping && log.replaced.isEmpty
            && pendingGiveUps == 0
    }

    // MARK: Giving up segments

    /// Has the segments removed that fetched ones replace, if the disk would soon be low.
    mutating func giveUpReplaced(_ log: ReplicatedLog, _ turn: inout Turn) {
        let comfortable = log.disks.own.watermark + 2 * UInt64(log.settings.segmentBytes)
        guard !log.hasFree(comfortable), pendingResumes == 0, !isSwapping,
            [nil, .waiting, .failed].contains(compacting.parts.first?.phase)
        else { return }
        while let fetched = plan.spendable.popLast() {
            let own = replaceable(by: fetched, log)
            guard !own.isEmpty else { continue }
            turn.maintenance += own.map { .findEdit($0) } + [.giveUp(own, for: fetched)]
            pendingGiveUps += 1
        }
    }

    private func replaceable(by fetched: SegmentDescriptor, _ log: ReplicatedLog)
        -> [SegmentDescriptor]
    {
        let (archive, tables) = (log.catalogue.archive, log.index.tables)
        let entries = fetched.firstIndex...fetched.lastIndex
        return archive.segments[archive.places(overlapping: entries)].filter { own in
            let sequences = own.firstSequence..<own.nextSequence
            let isReadAtStart =
                own.lastIndex == archive.lastIndex
                || own.hasExpiry
                    && tables.tables.contains {
                        $0.sequences.overlaps(sequences) && tables.expired.isStale($0)
                    }
            return entries.contains(own.firstIndex) && entries.contains(own.lastIndex)
                && !isReadAtStart && !log.replaced.contains(own.firstIndex)
        }
    }

    /// The maintainer has removed the segments.
    mutating func gaveUp(
        _ segments: [SegmentDescriptor], _ log: inout ReplicatedLog, _ turn: inout Turn
    ) {
        pendingGiveUps = max(pendingGiveUps - 1, 0)
        for segment in segments {
            log.replaced.insert(segment.firstIndex)
            log.note(damaged: segment.firstIndex)
            if let place = repair(of: segment.firstIndex) {
                fetcher.forget(fetches.remove(at: place).name)
            }
        }
        turn.hasNews = true
    }

    /// The manifest has followed `earlier`. A segment that it still names is repaired like a lost one.
    mutating func endReplacing(
        in earlier: Manifest, _ log: inout ReplicatedLog, _ turn: inout Turn
    ) {
        guard !log.replaced.isEmpty else { return }
        let replaced = earlier.segments.filter {
            log.replaced.contains($0.firstIndex) && !log.catalogue.archive.names($0)
        }
        log.replaced = []
        for segment in replaced { endRepair(of: segment.firstIndex, &log, &turn) }
    }
}
