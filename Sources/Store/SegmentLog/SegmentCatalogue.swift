import Bytes
package import Records

/// Where the entries of one segment are: 21 bytes an entry, enough to make every header again.
package struct SegmentCatalogue: Equatable, Sendable {
    // Invariants: the arrays have one element per entry and are never empty but inside `append`;
    // offsets rise strictly, the first is the header's length; sequences never fall.

    package let header: SegmentHeader
    /// Bytes up to the end of the last entry.
    package private(set) var end: Int
    package private(set) var nextSequence: Sequence
    private var offsets: [UInt32] = []
    /// First sequences, counted from the segment's.
    private var sequences: [UInt32] = []
    private var checksums: [UInt32] = []
    private var timestamps: [Int64] = []
    /// Kind in the upper five bits, bytes of padding in the lower three.
    private var kinds: [UInt8] = []
    /// Empty unless `header.hasExpiry`: only there are indexes not consecutive.
    private var indexes: [UInt64] = []

    package init(header: SegmentHeader) {
        self.header = header
        end = header.byteCount
        nextSequence = header.firstSequence
    }

    package var count: Int { offsets.count }
    package var firstIndex: LogIndex { header.firstIndex }
    package var lastIndex: LogIndex { index(at: count - 1) }
    package var isSealed: Bool { kinds.last.map { $0 >> 3 == EntryKind.seal.rawValue } ?? false }

    package mutating func append(_ entry: EntryHeader) {
        precondition(!isSealed, "entry \(entry.index) after the seal of \(firstIndex)")
        precondition(end + entry.byteCount <= Int(UInt32.max), "segment of \(end) bytes")
        let padding = entry.byteCount - EntryHeader.encodedSize - entry.bodyByteCount
        offsets.append(UInt32(end))
        sequences.append(UInt32(entry.firstSequence.value - header.firstSequence.value))
        checksums.append(entry.checksum)
        timestamps.append(entry.timestamp.microseconds)
        kinds.append(entry.kind.rawValue << 3 | UInt8(padding))
        if header.hasExpiry { indexes.append(entry.index.value) }
        end += entry.byteCount
        nextSequence = entry.nextSequence
    }

    /// Keeps the entries before `index`; at least one stays.
    mutating func truncate(from index: LogIndex) {
        let kept = Int(index.value - firstIndex.value)
        precondition(kept > 0 && kept < count, "keep \(kept) of \(count) entries")
        end = Int(offsets[kept])
        nextSequence = sequence(kept)
        offsets.removeSubrange(kept...)
        sequences.removeSubrange(kept...)
        checksums.removeSubrange(kept...)
        timestamps.removeSubrange(kept...)
        kinds.removeSubrange(kept...)
    }

    func offset(of index: LogIndex) -> Int { Int(offsets[position(of: index)]) }

    /// The index before all that the entry at `index` stands for.
    package func index(before index: LogIndex) -> LogIndex {
        let position: Int = position(of: index)
        return position == 0 ? firstIndex.previous : self.index(at: position - 1)
    }

    /// Where the entry is, or the pruned entry that stands for it; `term` is kept by the whole
    /// catalogue.
    package func place(of index: LogIndex, term: Term) -> Place {
        Place(
            segment: firstIndex, generation: header.compaction?.generation ?? 0,
            offset: offset(of: index), header: entryHeader(at: index, term: term),
            opens: position(of: index) == 0 ? header : nil)
    }

    /// The entry's header as it was appended; `term` is kept by the whole catalogue.
    func entryHeader(at index: LogIndex, term: Term) -> EntryHeader {
        let position = position(of: index)
        let begin = Int(offsets[position])
        let byteCount = (position + 1 < count ? Int(offsets[position + 1]) : end) - begin
        let next = position + 1 < count ? sequence(position + 1) : nextSequence
        guard let kind = EntryKind(rawValue: kinds[position] >> 3) else {
            preconditionFailure("kind \(kinds[position] >> 3) of entry \(index)")
        }
        return EntryHeader(
            kind: kind, byteCount: byteCount,
            bodyByteCount: byteCount - EntryHeader.encodedSize - Int(kinds[position] & 7),
            term: term, index: self.index(at: position), firstSequence: sequence(position),
            recordCount: Int(next.value - sequence(position).value),
            timestamp: Timestamp(microseconds: timestamps[position]),
            previousChecksum: position == 0 ? header.previousChecksum : checksums[position - 1],
            checksum: checksums[position])
    }

    /// The last entry that begins at or below `sequence`, which is not below the segment's first.
    package func index(holding sequence: Sequence) -> LogIndex {
        let relative = sequence.value - header.firstSequence.value
        let after = sequences.firstPosition { UInt64($0) > relative }
        return index(at: after - 1)
    }

    /// A sequence in front of which everything was recorded before `time`, close to the first that was not.
    package func sequence(before time: Timestamp) -> Sequence {
        let later = timestamps.firstPosition { $0 >= time.microseconds }
        return sequence(max(later, 1) - 1)
    }

    /// The first event that was recorded at `time` or later; the next segment's first when none was.
    package func firstSequence(since time: Timestamp) -> Sequence {
        let later = timestamps.firstPosition { $0 >= time.microseconds }
        guard later > 0 else { return header.firstSequence }
        // The events of an entry are a microsecond apart. Those of a pruned one are gone anyway.
        let ahead = time.microseconds - timestamps[later - 1]
        let next = later < count ? sequence(later) : nextSequence
        return min(next, sequence(later - 1).advanced(by: Int(ahead)))
    }

    private func sequence(_ position: Int) -> Sequence {
        header.firstSequence.advanced(by: Int(sequences[position]))
    }

    private func position(of index: LogIndex) -> Int {
        precondition(
            index >= firstIndex && index <= lastIndex,
            "entry \(index) is not in \(firstIndex)...\(lastIndex)")
        guard indexes.isEmpty else { return indexes.firstPosition { $0 >= index.value } }
        return Int(index.value - firstIndex.value)
    }

    private func index(at position: Int) -> LogIndex {
        indexes.isEmpty ? firstIndex.advanced(by: position) : LogIndex(indexes[position])
    }
}

// MARK: - Bytes

extension SegmentCatalogue {
    /// Appends the arrays, one after the other, behind the count of entries and the end.
    func append(to bytes: inout [UInt8]) {
        bytes.append(littleEndian: UInt32(count))
        bytes.append(littleEndian: UInt32(end))
        bytes.append(littleEndian: nextSequence.value)
        for offset in offsets { bytes.append(littleEndian: offset) }
        for sequence in sequences { bytes.append(littleEndian: sequence) }
        for checksum in checksums { bytes.append(littleEndian: checksum) }
        for timestamp in timestamps { bytes.append(littleEndian: timestamp) }
        bytes.append(contentsOf: kinds)
        for index in indexes { bytes.append(littleEndian: index) }
    }

    /// Reads what `append(to:)` writes; `header` is the segment's.
    init(
        header: SegmentHeader, _ cursor: inout ByteCursor, _ bytes: Span<UInt8>
    ) throws(ByteDefect) {
        self.header = header
        let count = Int(try cursor.integer(bytes, as: UInt32.self))
        end = Int(try cursor.integer(bytes, as: UInt32.self))
        nextSequence = Sequence(try cursor.integer(bytes))
        guard count > 0, count * 21 <= cursor.remaining else {
            throw ByteDefect(offset: cursor.offset)
        }
        offsets = try cursor.integers(count, bytes)
        sequences = try cursor.integers(count, bytes)
        checksums = try cursor.integers(count, bytes)
        timestamps = try cursor.integers(count, bytes)
        kinds = try cursor.integers(count, bytes)
        if header.hasExpiry { indexes = try cursor.integers(count, bytes) }
    }

    /// Whether these are well-formed entries that fill exactly the archived `segment`. Look-ups rely
    /// on it, and a checksum does not show it: the file may be of another history.
    func describes(_ segment: SegmentDescriptor) -> Bool {
        guard isSealed, lastIndex == segment.lastIndex, end == segment.byteCount,
            nextSequence == segment.nextSequence, nextSequence >= header.firstSequence,
            offsets[0] == header.byteCount, sequences[0] == 0, index(at: 0) >= firstIndex,
            zip(indexes, indexes.dropFirst()).allSatisfy({ $0 < $1 })
        else { return false }
        var nextOffset = end
        var nextRelative = nextSequence.value - header.firstSequence.value
        for position in offsets.indices.reversed() {
            let byteCount = nextOffset - Int(offsets[position])
            let relative = UInt64(sequences[position])
            guard byteCount >= EntryHeader.encodedSize + Int(kinds[position] & 7),
                byteCount <= Limits.entryBytes, relative <= nextRelative,
                EntryKind(rawValue: kinds[position] >> 3) != nil,
                timestamps[position].magnitude < LogIndex.limit
            else { return false }
            (nextOffset, nextRelative) = (Int(offsets[position]), relative)
        }
        return true
    }
}

extension ByteCursor {
    fileprivate mutating func integers<Integer: FixedWidthInteger & BitwiseCopyable>(
        _ count: Int, _ bytes: Span<UInt8>
    ) throws(ByteDefect) -> [Integer] {
        var offset = try take(count * MemoryLayout<Integer>.size).lowerBound
        var integers: [Integer] = []
        integers.reserveCapacity(count)
        for _ in 0..<count {
            integers.append(bytes.littleEndian(at: offset))
            offset += MemoryLayout<Integer>.size
        }
        return integers
    }
}

extension RandomAccessCollection where Index == Int {
    /// The first position whose element satisfies `condition`, which holds for none before some
    /// element and for all from it on; `endIndex` when for none.
    package func firstPosition(where condition: (Element) -> Bool) -> Int {
        var low = startIndex
        var high = endIndex
        while low < high {
            let middle = low + (high - low) / 2
            if condition(self[middle]) { high = middle } else { low = middle + 1 }
        }
        return low
    }
}

extension SegmentHeader {
    /// Whether a catalogue's 32-bit offsets and sequences reach the end of `entry`, which continues
    /// this segment at `offset`.
    func canHold(_ entry: EntryHeader, at offset: Int) -> Bool {
        offset + entry.byteCount <= Int(UInt32.max)
            && entry.nextSequence.value - firstSequence.value <= UInt64(UInt32.max)
    }
}
