package import Bytes
package import Records

// The question that search, replay and follow share. A slice is as much of the log as a node reads
// at a time; the next question goes on where it ended.

/// A part of the log to be read: a stretch in either direction, or some events by their sequences.
package struct SliceRequest: Equatable, Sendable {
    /// The data returned for each match.
    package enum Form: UInt8, Sendable {
        /// Nothing: matches are counted alone.
        case count = 0
        /// Its place.
        case places = 1
        /// Its place and its whole row.
        case rows = 2
        /// Its place, and a row with what names it.
        case summaries = 3
        /// The place and recording time of every event, matching or not. Pruned runs have no times
        /// and are skipped.
        case moments = 5
        /// Its place, and a row with the beginning of its notes.
        case listings = 6
        /// The place and Merkle leaf data (`EvidenceRow`) of everything stored.
        case evidence = 7
        /// The same with only what follows from signed bytes.
        case signedEvidence = 8
        /// The place and `RemovalMark` of each stub and each event that an erasure hides.
        case removed = 9
        /// The place, recording time and stored bytes of each removal or erasure record.
        case removalRecords = 10
        /// Its place and its whole row, within an `ExportSlice` that counts removed revisions.
        case export = 11
        /// The place, recording time and stored record of each event that is not removed.
        case records = 12
        /// Nothing of each: an `Aggregate` of all of them.
        case aggregate = 13
        /// Its start, duration and outcome, by script and host: a list of `RunSeries`.
        case runs = 14

        /// Whether a slice has one table for all its matches, which columns can give.
        package var isTable: Bool { self == .aggregate || self == .runs }

        /// Whether it has a row for every sequence, whatever the filter says.
        package var isEvidence: Bool { self == .evidence || self == .signedEvidence }
    }

    /// Events of one question by their sequences.
    package static let nameLimit = 1_024

    package var from: Sequence
    /// Exclusive; nil for as far as there is.
    package var until: Sequence?
    /// The newest first.
    package var isFalling = false
    /// These events of the stretch alone, in ascending order; empty for all.
    package var named: [Sequence] = []
    package var form: Form
    /// Sent only with the form `export`.
    package var export: ExportOptions = .init()
    /// Sent only with the form `aggregate`.
    package var grouping: Grouping = .init()
    /// Sent only with the form `runs`.
    package var runs: RunSelection = .init()
    /// Matches after which the slice ends.
    package var matchLimit = UInt32.max
    /// Bytes of rows after which it ends.
    package var byteLimit: UInt32
    /// When there is nothing from `from` on yet, wait for it (within the node's own bound).
    package var waits = false
    package var filter: EventFilter
    package var check: MissingCheck?
    /// The members of audit events in the forms `rows` and `export`.
    package var fields: RowFields = .all
    /// Whether the node may answer with a `StoredSlice`. Needs protocol 11.
    package var takesStored: Bool = false

    /// In the byte of the form: `check` follows.
    private static let checkBit: UInt8 = 0x80
    /// In the same byte: `fields` follows.
    private static let fieldsBit: UInt8 = 0x40
    /// In the byte of `waits`: `takesStored`.
    private static let storedBit: UInt8 = 0x02

    package init(
        from: Sequence, until: Sequence?, form: Form, byteLimit: UInt32, filter: EventFilter
    ) {
        self.from = from
        self.until = until
        self.form = form
        self.byteLimit = byteLimit
        self.filter = filter
    }

    init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        from = Sequence(try cursor.integer(bytes))
        let end = try cursor.integer(bytes, as: UInt64.self)
        until = end == .max ? nil : Sequence(end)
        isFalling = try cursor.integer(bytes, as: UInt8.self) != 0
        let code = try cursor.integer(bytes, as: UInt8.self)
        guard let form = Form(rawValue: code & ~(Self.checkBit | Self.fieldsBit)) else {
            throw ByteDefect(offset: cursor.offset - 1)
        }
        self.form = form
        if code & Self.checkBit != 0 { check = try MissingCheck(&cursor, bytes) }
        if code & Self.fieldsBit != 0 {
            fields = RowFields(rawValue: try cursor.integer(bytes))
            guard fields.isStrictSubset(of: .all) else {
                throw ByteDefect(offset: cursor.offset - 4)
            }
        }
        if form == .export { export = try ExportOptions(&cursor, bytes) }
        if form == .aggregate { grouping = try Grouping(&cursor, bytes) }
        if form == .runs { runs = try RunSelection(&cursor, bytes) }
        matchLimit = try cursor.integer(bytes)
        byteLimit = try cursor.integer(bytes)
        let flags: UInt8 = try cursor.integer(bytes)
        (waits, takesStored) = (flags & ~Self.storedBit != 0, flags & Self.storedBit != 0)
        let count = Int(try cursor.integer(bytes, as: UInt16.self))
        guard count <= Self.nameLimit else { throw ByteDefect(offset: cursor.offset - 2) }
        for _ in 0..<count {
            let sequence = Sequence(try cursor.integer(bytes))
            guard named.last.map({ $0 < sequence }) ?? true else {
                throw ByteDefect(offset: cursor.offset - 8)
            }
            named.append(sequence)
        }
        filter = try EventFilter(ofSlice: &cursor, bytes)
    }

    func append(to payload: inout [UInt8]) {
        payload.append(littleEndian: from.value)
        payload.append(littleEndian: until?.value ?? .max)
        payload.append(isFalling ? 1 : 0)
        let bits = (check == nil ? 0 : Self.checkBit) | (fields == .all ? 0 : Self.fieldsBit)
        payload.append(form.rawValue | bits)
        check?.append(to: &payload)
        if fields != .all { payload.append(littleEndian: fields.rawValue) }
        if form == .export { export.append(to: &payload) }
        if form == .aggregate { grouping.append(to: &payload) }
        if form == .runs { runs.append(to: &payload) }
        payload.append(littleEndian: matchLimit)
        payload.append(littleEndian: byteLimit)
        payload.append((waits ? 1 : 0) | (takesStored ? Self.storedBit : 0))
        payload.append(littleEndian: UInt16(named.count))
        for sequence in named { payload.append(littleEndian: sequence.value) }
        filter.append(toSlice: &payload)
    }
}

extension EventFilter {
    init(
        ofSlice cursor: inout ByteCursor, _ bytes: Span<UInt8>
    ) throws(ByteDefect) {
        try self.init(&cursor, bytes)
        recordedSince = try Self.time(&cursor, bytes)
        recordedUntil = try Self.time(&cursor, bytes)
        longerThan = try Self.duration(&cursor, bytes)
        shorterThan = try Self.duration(&cursor, bytes)
        for _ in 0..<(try cursor.integer(bytes, as: UInt8.self)) {
            guard
                let attribute = AttributeValue.Attribute(rawValue: try cursor.integer(bytes))
            else { throw ByteDefect(offset: cursor.offset - 1) }
            let isExcluded = try cursor.integer(bytes, as: UInt8.self) != 0
            let value = bytes.copy(try cursor.counted(bytes))
            values.append(AttributeValue(attribute, value, isExcluded: isExcluded))
        }
        reach = try EventReach.ending(&cursor, bytes)
    }

    func append(toSlice payload: inout [UInt8]) {
        append(to: &payload)
        payload.append(littleEndian: (recordedSince ?? .absent).microseconds)
        payload.append(littleEndian: (recordedUntil ?? .absent).microseconds)
        payload.append(littleEndian: longerThan ?? .max)
        payload.append(littleEndian: shorterThan ?? .max)
        payload.append(UInt8(values.count))
        for value in values {
            payload.append(value.attribute.rawValue)
            payload.append(value.isExcluded ? 1 : 0)
            payload.append(counted: value.value)
        }
        reach.append(toEndOf: &payload)
    }

    private static func time(
        _ cursor: inout ByteCursor, _ bytes: Span<UInt8>
    ) throws(ByteDefect) -> Timestamp? {
        let time = Timestamp(microseconds: try cursor.integer(bytes))
        return time == .absent ? nil : time
    }

    private static func duration(
        _ cursor: inout ByteCursor, _ bytes: Span<UInt8>
    ) throws(ByteDefect) -> UInt64? {
        let duration = try cursor.integer(bytes, as: UInt64.self)
        return duration == .max ? nil : duration
    }
}

/// The way an event was removed: the first byte of its row in the form `removed`.
package enum RemovalMark: UInt8, Sendable {
    case compacted = 1
    case erased = 2
    /// It is erased, but its content is still stored.
    case hidden = 3
    /// Consecutive expired events from its place on. Their number follows, in 4 bytes.
    case expired = 4
}

/// Where a match stands in the log, and in a sort by start_time.
package struct EventPlace: Equatable, Sendable {
    package let sequence: Sequence
    /// Absent of what is not whole any more.
    package let startedAt: Timestamp

    package init(sequence: Sequence, startedAt: Timestamp) {
        self.sequence = sequence
        self.startedAt = startedAt
    }
}

/// The answer to a `SliceRequest`.
package struct Slice: Equatable, Sendable {
    /// `next`: rising the sequence to go on from, falling the one behind what is left.
    package var head: RowsHead
    package var matchCount: UInt32 = 0
    /// The places of the matches, in reading order; empty if they are only counted.
    package var places: [EventPlace] = []
    /// Their rows, each ended by a line feed. Of damage a text that says where.
    package var rows: [UInt8] = []

    /// Whether it stands for damaged events and no match, so that a reader may continue at `head.next`.
    /// The receiver derives it from `head`.
    package var isGap: Bool = false

    package init(head: RowsHead) { self.head = head }

    /// Reads what stands behind the head.
    package init(
        head: RowsHead, _ range: Range<Int>, _ bytes: Span<UInt8>
    ) throws(ByteDefect) {
        self.head = head
        var cursor = ByteCursor(range)
        if head.outcome == .found {
            matchCount = try cursor.integer(bytes)
            let count = Int(try cursor.integer(bytes, as: UInt32.self))
            guard count <= cursor.remaining / 16 else { throw ByteDefect(offset: cursor.offset) }
            places.reserveCapacity(count)
            for _ in 0..<count {
                let sequence = Sequence(try cursor.integer(bytes))
                let startedAt = Timestamp(microseconds: try cursor.integer(bytes))
                places.append(EventPlace(sequence: sequence, startedAt: startedAt))
            }
        }
        rows = bytes.copy(cursor.offset..<range.upperBound)
    }

    package func append(to payload: inout [UInt8]) {
        head.append(to: &payload)
        if head.outcome == .found {
            payload.append(littleEndian: matchCount)
            payload.append(littleEndian: UInt32(places.count))
            let words = places.map {
                ($0.sequence.value.littleEndian, $0.startedAt.microseconds.littleEndian)
            }
            unsafe words.withUnsafeBytes { unsafe payload.append(contentsOf: $0) }
        }
        payload.append(contentsOf: rows)
    }
}
