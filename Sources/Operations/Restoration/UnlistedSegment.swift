import Bytes
import Records
import SegmentInspection
import SegmentLog

/// The intact entries of a segment that no manifest lists: one of the tail, or any if both manifests
/// are lost.
struct UnlistedSegment {
    let header: SegmentHeader
    /// The file up to the end of `last`.
    private(set) var bytes: [UInt8]
    private(set) var last: EntryHeader?
    /// Lost entries get the term of the entry before them.
    private(set) var runs: [Manifest.TermRun] = []
    /// Whether the entries up to `last` continue the log without a gap.
    private(set) var isContiguous: Bool = true
    /// Whether the file has bytes other than zeros after `last`.
    private(set) var hasRemains: Bool = false
    private let before: EntryHeader?

    /// `file` is nil if it is missing. Damage after the entry `durable` is a torn write, and ends the log.
    init(
        _ file: SegmentFile?, bytes stored: [UInt8], header: SegmentHeader, before: EntryHeader?,
        durable: LogIndex?
    ) {
        self.header = header
        self.before = before
        bytes = header.encoded
        guard let file else { return }
        let whole = bytes + stored.dropFirst(header.byteCount)
        var end = header.byteCount
        var entries = SegmentEntries(whole.span, file: file)
        while let step = entries.next(whole.span) {
            guard case .entry(let entry, let offset) = step, fits(entry),
                entry.eventDefect(at: offset, in: whole.span) == nil
            else {
                hasRemains = true
                if let durable, nextIndex > durable { break }
                continue
            }
            let first = entry.asFirst(from: nextIndex)
            if offset != end || !first.follows(last ?? before) { isContiguous = false }
            addTerm(of: first)
            (last, end, hasRemains) = (entry, offset + entry.byteCount, false)
        }
        hasRemains = hasRemains || entries.unfinished != nil
        bytes = Array(whole[..<end])
    }

    var nextIndex: LogIndex { last?.index.next ?? header.firstIndex }
    var nextSequence: Sequence { last?.nextSequence ?? header.firstSequence }
    private var term: Term { last?.term ?? header.previousTerm }

    private func fits(_ entry: EntryHeader) -> Bool {
        entry.index >= nextIndex && entry.term >= term && entry.firstSequence >= nextSequence
    }

    private mutating func addTerm(of entry: EntryHeader) {
        if runs.isEmpty, entry.index > nextIndex {
            runs.append(.init(firstIndex: nextIndex, term: term))
        }
        if runs.last?.term != entry.term {
            runs.append(.init(firstIndex: entry.index, term: entry.term))
        }
    }

    // MARK: - The SEAL

    /// The file's own SEAL, with the checksum that the next segment refers to.
    var storedSeal: EntryHeader? {
        guard var seal = last, seal.kind == .seal else { return nil }
        seal.checksum = header.compaction?.sealChecksum ?? seal.checksum
        return seal
    }

    /// Appends a SEAL to the open segment.
    mutating func close() -> EntryHeader {
        let seal = nextSeal
        bytes += seal.bytes
        return seal.header
    }

    /// Ends the segment after lost entries, with a SEAL at `index`.
    mutating func close(at index: LogIndex, before sequence: Sequence) -> EntryHeader {
        let seal = lostSeal(at: index, before: sequence)
        addTerm(of: seal)
        isContiguous = false
        return seal
    }

    /// Takes the lost SEAL from the beginning of a later segment; nil if that does not show it.
    mutating func close(before file: SegmentFile, _ stored: [UInt8]) -> EntryHeader? {
        var entries = SegmentEntries(stored.span, file: file)
        var first: EntryHeader?
        while first == nil, let step = entries.next(stored.span) {
            if case .entry(let entry, _) = step { first = entry }
        }
        guard let sequence = entries.header?.firstSequence ?? first?.firstSequence,
            sequence >= nextSequence, sequence.value < LogIndex.limit, file.firstIndex > nextIndex
        else { return nil }
        var seal = lostSeal(at: file.firstIndex.previous, before: sequence)
        seal.term = max(term, entries.header?.previousTerm ?? term)
        seal.checksum = entries.header?.previousChecksum ?? first?.previousChecksum ?? 0
        seal.timestamp = first?.timestamp.advanced(byMicroseconds: -1) ?? seal.timestamp
        guard seal.isCountable else { return nil }
        addTerm(of: seal)
        isContiguous = false
        return seal
    }

    private var nextSeal: Entry {
        var open = OpenSegment(header: header, before: last ?? before)
        return open.seal(term: term)
    }

    private func lostSeal(at index: LogIndex, before sequence: Sequence) -> EntryHeader {
        var seal = nextSeal.header
        let lostCount = Int(UInt32(clamping: sequence.value - nextSequence.value))
        seal.timestamp = seal.timestamp.advanced(byMicroseconds: lostCount)
        (seal.index, seal.firstSequence) = (index, sequence)
        return seal
    }
}
