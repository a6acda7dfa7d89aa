package import Bytes

/// The revisions that a case hold covers: those that meet all of its conditions. Texts are compared
/// as bytes and times are UTC, so that all replicas agree.
package struct HoldScope: Equatable, Sendable {
    /// Covers what an application wrote, and others' revisions of its events.
    package struct Application: Equatable, Sendable {
        package let slug: [UInt8]
        /// Its number in the directory, by which others' revisions name their owner.
        package let number: UInt32

        package init(slug: [UInt8], number: UInt32) {
            self.slug = slug
            self.number = number
        }
    }

    /// Precedes the start times, where a scope without them has `recordedSince`. No time has this value.
    private static let startTimesMarker: Int64 = .max

    package let application: Application?
    package let scriptName: [UInt8]?
    /// Recorded at or after this time.
    package let recordedSince: Timestamp?
    /// Recorded before this time.
    package let recordedUntil: Timestamp?
    /// Started at or after this time. A record keeps the UTC time that its start_time meant when it
    /// was posted, so a later change of zone moves nothing out of a hold.
    package let startedSince: Timestamp?
    /// Started before this time.
    package let startedBefore: Timestamp?

    package init(
        application: Application? = nil, scriptName: [UInt8]? = nil,
        recordedSince: Timestamp? = nil, recordedUntil: Timestamp? = nil,
        startedSince: Timestamp? = nil, startedBefore: Timestamp? = nil
    ) {
        self.application = application
        self.scriptName = scriptName
        self.recordedSince = recordedSince
        self.recordedUntil = recordedUntil
        self.startedSince = startedSince
        self.startedBefore = startedBefore
    }

    /// The only application whose events it covers; nil if it covers those of all.
    package var owner: String? { application.map { String(decoding: $0.slug, as: UTF8.self) } }

    package var hasStartTimes: Bool { startedSince != nil || startedBefore != nil }

    /// A compacted stub has neither script nor start time, so only scopes without them cover it.
    package var mayCoverStubs: Bool { scriptName == nil && !hasStartTimes }

    package func covers(_ record: RecordView, in bytes: Span<UInt8>, recordedAt: Timestamp) -> Bool
    {
        guard record.resource == .auditEvent, includes(recordedAt) else { return false }
        if hasStartTimes, !includes(start: record.startedAt) { return false }
        if let scriptName, !bytes.equals(scriptName.span, in: record.scriptName) { return false }
        guard let application else { return true }
        let slug: [UInt8] = application.slug
        return bytes.equals(slug.span, in: record.application)
            || record.foreignOwner.map { UInt32($0) } == application.number
    }

    package func covers(_ stub: RecordStub) -> Bool {
        guard stub.resource == .stub, mayCoverStubs, includes(stub.recordedAt) else {
            return false
        }
        guard let application else { return true }
        guard let authorship = stub.authorship else { return false }
        return authorship.writer.application == application.slug
            || authorship.foreignOwner.map { UInt32($0) } == application.number
    }

    package func covers(
        _ stored: StoredRecords.Stored, in bytes: Span<UInt8>, recordedAt: Timestamp
    ) -> Bool {
        switch stored {
        case .record(let record): covers(record, in: bytes, recordedAt: recordedAt)
        case .stub(let stub): covers(stub)
        case .pruned: false
        }
    }

    private func includes(_ time: Timestamp) -> Bool {
        recordedSince ?? time <= time && recordedUntil.map { time < $0 } ?? true
    }

    private func includes(start: Timestamp) -> Bool {
        guard start != .absent, startedSince ?? start <= start else { return false }
        return startedBefore.map { start < $0 } ?? true
    }

    package init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        let slug: [UInt8] = try Self.shortText(&cursor, bytes)
        application =
            slug.isEmpty ? nil : Application(slug: slug, number: try cursor.integer(bytes))
        let script: [UInt8] = try Self.text(upTo: Limits.longStringBytes, &cursor, bytes)
        scriptName = script.isEmpty ? nil : script
        var ahead = cursor
        let isMarked = try ahead.integer(bytes, as: Int64.self) == Self.startTimesMarker
        if isMarked { cursor = ahead }
        startedSince = isMarked ? try Self.time(&cursor, bytes) : nil
        startedBefore = isMarked ? try Self.time(&cursor, bytes) : nil
        recordedSince = try Self.time(&cursor, bytes)
        recordedUntil = try Self.time(&cursor, bytes)
        guard isMarked == hasStartTimes else { throw ByteDefect(offset: ahead.offset) }
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.append(counted: application?.slug ?? [])
        if let application { bytes.append(littleEndian: application.number) }
        bytes.append(counted: scriptName ?? [])
        if hasStartTimes {
            bytes.append(littleEndian: Self.startTimesMarker)
            bytes.append(littleEndian: (startedSince ?? .absent).microseconds)
            bytes.append(littleEndian: (startedBefore ?? .absent).microseconds)
        }
        bytes.append(littleEndian: (recordedSince ?? .absent).microseconds)
        bytes.append(littleEndian: (recordedUntil ?? .absent).microseconds)
    }

    static func shortText(
        _ cursor: inout ByteCursor, _ bytes: Span<UInt8>
    ) throws(ByteDefect) -> [UInt8] {
        try text(upTo: Limits.shortStringBytes, &cursor, bytes)
    }

    private static func text(
        upTo limit: Int, _ cursor: inout ByteCursor, _ bytes: Span<UInt8>
    ) throws(ByteDefect) -> [UInt8] {
        let range: Range<Int> = try cursor.counted(bytes)
        guard range.count <= limit else {
            throw ByteDefect(offset: range.lowerBound)
        }
        return bytes.copy(range)
    }

    private static func time(
        _ cursor: inout ByteCursor, _ bytes: Span<UInt8>
    ) throws(ByteDefect) -> Timestamp? {
        let time = Timestamp(microseconds: try cursor.integer(bytes))
        guard time != .absent else { return nil }
        guard CivilTime.writable.contains(time) else { throw ByteDefect(offset: cursor.offset - 8) }
        return time
    }
}

/// The case holds as they were at a COMPACT entry.
package struct HeldScopes: Equatable, Sendable {
    package static let empty: HeldScopes = .init([], changedAt: .zero, end: .zero)

    package let scopes: [HoldScope]
    /// The entry that last added or released a case hold. While that stays the same, nothing that
    /// the scopes cover has been removed.
    package let changedAt: LogIndex
    /// The next sequence at the COMPACT entry. Covered revisions before it keep the other revisions
    /// of their unique_ids, also from beyond the run's cut.
    package let end: Sequence

    package init(_ scopes: [HoldScope], changedAt: LogIndex, end: Sequence) {
        self.scopes = scopes
        self.changedAt = changedAt
        self.end = end
    }

    package var isEmpty: Bool { scopes.isEmpty }
}
