import Bytes
package import Records

// Invariants:
// - the log is never shorter afterwards than what was durable, unless the caller says that the rest
//   was never committed
// - where that is said, the records name the new end, as that of a truncation, before anything goes or comes:
//   whatever a crash leaves is faulty until the log ends there, and what it has in other places is given up

/// What is whole of a log with a faulty tail: everything before it, and entries in and behind it
/// that are known by their checksums.
package struct TailRemains<D: Disk> {
    private struct Found {
        let header: EntryHeader
        let file: String
        let offset: Int
    }

    package let recovered: Recovered
    package let tail: FaultyTail
    /// The latest term that this node promised, durably.
    package var promised: Term { vote.term }
    private var vote: DurableVote
    private var voteCounter: UInt64
    private let disk: D
    /// In the order of the files.
    private var found: [Found] = []

    /// Reads and verifies everything, and changes nothing. nil when the log is not faulty.
    package init?(disk: D, clusterID: Identifier? = nil) throws(RecoveryFailure) {
        let recovered = try LogDirectory.inspect(disk: disk, clusterID: clusterID)
        guard let tail = recovered.faulty else { return nil }
        self.recovered = recovered
        self.tail = tail
        self.disk = disk
        vote = recovered.vote
        voteCounter = recovered.voteCounter
        let names = try recovering { () throws(DiskError) in try disk.list() }
        for name in names where name >= tail.file {
            guard let known = FileName.segment(named: name), known.generation == 0 else {
                continue
            }
            try scan(name, from: name == tail.file ? tail.offset : 0)
        }
    }

    /// Notes every whole entry that lies at a multiple of 8 and belongs behind the good ones.
    private mutating func scan(_ name: String, from begin: Int) throws(RecoveryFailure) {
        let disk = disk
        let bytes = try recovering { () throws(DiskError) in
            try disk.read(name, at: 0, count: try disk.byteCount(of: name) ?? 0)
        }
        let span = bytes.span
        var offset = max(begin, SegmentHeader.encodedSize)
        while offset + EntryHeader.encodedSize <= bytes.count {
            if bytes[offset] == EntryHeader.format,
                LogIndex(span.littleEndian(at: offset + 16)) >= tail.firstIndex,
                let header = try? EntryHeader(verifying: span, at: offset)
            {
                found.append(Found(header: header, file: name, offset: offset))
                offset += header.byteCount
            } else {
                offset += EntryHeader.alignment
            }
        }
    }

    /// The entry, when it is in the faulty part and whole.
    package func entry(at index: LogIndex, checksum: UInt32) -> Entry? {
        guard
            let known = found.first(where: {
                $0.header.index == index && $0.header.checksum == checksum
            }),
            let bytes = try? disk.read(
                known.file, at: known.offset, count: known.header.byteCount),
            let entry = try? Entry(verifying: bytes), entry.header == known.header
        else { return nil }
        return entry
    }

    /// Writes `entries`, which follow the entry at `base`, to their places. Durable on return; may
    /// be cut short and run again.
    ///
    /// `endsThere`: what lay behind them was never committed, and goes.
    package mutating func mend(
        after base: LogIndex, with entries: [Entry], endsThere: Bool
    ) throws(RecoveryFailure) {
        var catalogue = recovered.catalogue
        precondition(
            base == catalogue.lastIndex || endsThere,
            "entries after \(base) take the place of others")
        if base < catalogue.lastIndex { _ = catalogue.truncate(from: base.next) }
        var places: [Place] = []
        for entry in entries {
            guard entry.header.follows(catalogue.lastHeader) else {
                throw .corrupt(
                    file: tail.file, offset: tail.offset,
                    defect: .contradicted(by: entry.header.position))
            }
            places.append(
                catalogue.append(entry.header, setting: try? entry.membership()))
        }
        try recovering { () throws(DiskError) in
            // Entries that others committed may be of a later term than this node has seen.
            try raiseTerm(to: catalogue.lastPosition.term)
            try settleGoodPart()
            if endsThere {
                // From here on a start goes on with this mending, whatever it finds behind the good part.
                try PersistFile.void(after: catalogue.end(isTruncation: true), on: disk)
                try cut(behind: catalogue)
            }
            for (place, entry) in zip(places, entries) { try write(entry, at: place) }
        }
    }

    /// Promises `term`, if it is later than what was promised. Durable on return.
    package mutating func promise(_ term: Term) throws(RecoveryFailure) {
        do { try raiseTerm(to: term) } catch { throw .disk(error) }
    }

    private mutating func raiseTerm(to term: Term) throws(DiskError) {
        guard term > promised else { return }
        let raised = vote.changed(term: term, votedFor: nil)
        try VoteRecord(counter: voteCounter + 1, vote: raised).store(on: disk)
        voteCounter += 1
        vote = raised
    }

    /// Makes durable what was read and is not written now: the write or the cut that was under way when an
    /// earlier repair was killed may be in the page cache only.
    private func settleGoodPart() throws(DiskError) {
        let good = recovered.catalogue.tail
        for segment in good {
            try disk.rewrite(FileName.segment(segment.firstIndex), byteCount: segment.end)
        }
        try disk.sync(good.map { FileName.segment($0.firstIndex) })
    }

    /// Removes the files of the tail in which `catalogue` has no entry: it may end in an earlier one, or
    /// have a SEAL elsewhere. Newest first, so that what a crash leaves has no gap. Then cuts the last.
    private func cut(behind catalogue: Catalogue) throws(DiskError) {
        let kept = catalogue.tail.map(\.firstIndex)
        for name in try disk.list().reversed() {
            guard let known = FileName.segment(named: name), known.generation == 0,
                known.firstIndex > catalogue.archive.lastIndex, !kept.contains(known.firstIndex)
            else { continue }
            try disk.remove(name)
        }
        guard let last = catalogue.tail.last else { return }
        try cut(FileName.segment(last.firstIndex), to: last.end)
    }

    private func cut(_ file: String, to byteCount: Int) throws(DiskError) {
        guard let known = try disk.byteCount(of: file), known > byteCount else { return }
        try disk.resize(file, byteCount: byteCount)
    }

    private func write(_ entry: Entry, at place: Place) throws(DiskError) {
        if try disk.byteCount(of: place.file) == nil { try disk.create(place.file, byteCount: 0) }
        // In front of the SEAL: what lies behind one is never taken for the rest of a write.
        if place.seals { try cut(place.file, to: place.end) }
        if let opens = place.opens { try disk.write([opens.encoded], to: place.file, at: 0) }
        try disk.write([entry.bytes], to: place.file, at: place.offset)
    }
}
