package import Bytes
package import Records

// Invariant: `targets` has exactly the events that a row in `loaded` links to from another block.

/// A sparse set of sequences.
struct SequencePages {
    private static let wordsPerPage: Int = 64

    private var pages: [UInt64: [UInt64]] = [:]

    var heldBytes: Int { pages.count * (8 * Self.wordsPerPage + 64) }

    mutating func set(_ sequence: UInt64, to isMember: Bool) {
        let (word, bit): (Int, UInt64) = (Int(sequence >> 6 & 63), 1 << (sequence & 63))
        if isMember {
            pages[sequence >> 12, default: [UInt64](repeating: 0, count: Self.wordsPerPage)][
                word] |=
                bit
        } else {
            pages[sequence >> 12]?[word] &= ~bit
        }
    }

    /// Adds its members to the rows of a block that begins at `base`.
    func insert(into rows: inout RowSet, base: UInt64) {
        var index: Int = 0
        while index < rows.words.count {
            let number: UInt64 = base >> 6 + UInt64(index)
            let first = Int(number & 63)
            let count: Int = min(Self.wordsPerPage - first, rows.words.count - index)
            if let page = pages[number >> 6] {
                for offset in 0..<count { rows.words[index + offset] |= page[first + offset] }
            }
            index += count
        }
    }
}

/// Tells which events have a later revision before a sequence.
package struct Supersession: Sendable {
    /// It knows nothing of earlier events.
    package let first: Sequence
    let end: Sequence
    let farTargets: SequencePages

    package func superseded(in block: ColumnBlock) throws(ByteDefect) -> RowSet {
        var rows: RowSet = try block.superseded(before: end)
        farTargets.insert(into: &rows, base: block.base)
        return rows
    }
}

/// The links between blocks, for a part of the log that grows in both directions as counts need it.
///
/// Each row links to the previous revision of its unique_id, and an event is superseded if a row before
/// the search's end links to it. So a count needs the links of all later segments. Late starts count as
/// superseded from the beginning. One bit for each event from the index tables was rejected: a pass
/// reads the whole index, and cannot go back to a cursor's moment.
///
/// A link can become wrong although its own segment is unchanged. A file is rebuilt when a segment that
/// it links into expires, so clients that revise events of all ages make every expiry rebuild most
/// files. All files are removed before a takeover or an undone expiry brings revisions back. An erasure
/// needs neither, because it hides all revisions of its id.
struct FarLinks {
    /// The blocks of the segment with a sequence, at least up to a second one; nil if they are not to be had.
    typealias Source = (Sequence, Sequence) -> SegmentBlocks?

    /// The block's section is damaged.
    struct Damage: Error { let block: Range<Sequence> }

    private(set) var loaded: Range<Sequence>?
    private var targets: SequencePages = .init()

    var heldBytes: Int { targets.heldBytes }

    /// Loads the links up to `end`, and back to `first` as far as `source` gives them. nil if some
    /// before `end` are lacking. After damage this value must be discarded.
    mutating func supersession(
        from first: Sequence, before end: Sequence, _ loader: SectionLoader, _ source: Source
    ) throws(Damage) -> Supersession? {
        var range: Range<Sequence> = loaded ?? end..<end
        defer { loaded = range.isEmpty ? nil : range }
        while range.upperBound < end {
            guard let segment = source(range.upperBound, end) else { return nil }
            try Self.set(&targets, to: true, segment.blocks, loader, from: range.upperBound)
            range = range.lowerBound..<segment.sequences.upperBound
        }
        while first < range.lowerBound,
            let segment = source(range.lowerBound.advanced(by: -1), range.lowerBound)
        {
            try Self.set(&targets, to: true, segment.blocks, loader, from: .zero)
            range =
                segment.sequences.lowerBound..<max(range.upperBound, segment.sequences.upperBound)
        }
        var visible: SequencePages = targets
        // A revision is linked to only once, so undoing the later links leaves the state at `end`.
        var next: Sequence = max(end, range.lowerBound)
        while next < range.upperBound {
            guard let segment = source(next, range.upperBound) else { return nil }
            try Self.set(&visible, to: false, segment.blocks, loader, from: next)
            next = segment.sequences.upperBound
        }
        return Supersession(first: range.lowerBound, end: end, farTargets: visible)
    }

    private static func set(
        _ targets: inout SequencePages, to isMember: Bool, _ blocks: [StoredBlock],
        _ loader: SectionLoader,
        from first: Sequence
    ) throws(Damage) {
        for block in blocks where block.sequences.upperBound > first {
            do {
                try ColumnBlock(block, loader).forEachFarLink(from: first) {
                    targets.set($0, to: isMember)
                }
            } catch { throw Damage(block: block.sequences) }
        }
    }
}
