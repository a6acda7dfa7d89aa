package import Bytes

/// The remainder of a record after a compaction (resource 3), an erasure (4) or an expiry (5).
///
/// A stub starts with a length and a resource, like every stored record. Then comes the leaf entry,
/// which holds sequence and recorded_at; docs/reference/record-format.md has the tables.
///
/// A start's text repeats in its stop, so after compression a start costs little more than its 48
/// random bytes of digest and salt. A stub needs the leaf's commitment (32) for proofs, the salt (16)
/// for the receipt of a repeated post, and enough of the digest to recognise that post. So a stub is
/// always larger than a start without notes, and a changed segment makes up for it:
/// - A short stub keeps 128 bits in place of the digest. Half of them depend on the salt, so no writer
///   can prepare two contents that collide.
/// - Records that stay omit their digest, which `RecordDigests` recomputes.
///
/// Sequence and time would follow from the entry. They stay, for about 4 compressed bytes, so that a
/// stub can be read alone.
package enum RecordStub: Equatable, Sendable {
    /// A compacted record. Keeps enough to give a retried post its original receipt and, since
    /// `LogRules.v3`, to identify the event's owner.
    case compacted(
        leafEntry: [UInt8], content: StubContent, salt: [UInt8], revision: Revision,
        uniqueID: [UInt8], authorship: Authorship? = nil)
    /// Keeps enough for Merkle proofs, and to recognize later posts of the erased unique_id.
    case erased(leafEntry: [UInt8], closedMark: Digest)
    /// Keeps only the leaf entry, for Merkle proofs.
    case expired(leafEntry: [UInt8])

    /// The record's writer, and the flags that the leader set on the record.
    package struct Authorship: Equatable, Sendable {
        package let writer: Writer
        /// The number of the application that owns the event, if another writer made this revision.
        package let foreignOwner: UInt16?
        package let isLateStart: Bool

        package init(writer: Writer, foreignOwner: UInt16? = nil, isLateStart: Bool = false) {
            self.writer = writer
            self.foreignOwner = foreignOwner
            self.isLateStart = isLateStart
        }
    }

    package var leafEntry: [UInt8] {
        switch self {
        case .compacted(let leafEntry, _, _, _, _, _), .erased(let leafEntry, _),
            .expired(let leafEntry):
            leafEntry
        }
    }

    package var resource: Resource {
        switch self {
        case .compacted: .stub
        case .erased: .erased
        case .expired: .expired
        }
    }

    /// The writer of a compacted record; nil if compacted before `LogRules.v3`, erased or expired.
    package var authorship: Authorship? {
        if case .compacted(_, _, _, _, _, let authorship) = self { authorship } else { nil }
    }

    package var isLateStart: Bool { authorship?.isLateStart ?? false }
    package var sequence: Sequence { Sequence(leafEntry.span.littleEndian(at: 1)) }
    package var recordedAt: Timestamp {
        Timestamp(microseconds: leafEntry.span.littleEndian(at: 9))
    }

    /// Reads the stub that is exactly the bytes in `range`.
    package init(decoding bytes: Span<UInt8>, in range: Range<Int>) throws(EntryDefect) {
        do throws(ByteDefect) {
            var cursor = ByteCursor(range)
            let length = try cursor.integer(bytes, as: UInt32.self)
            let resource = try cursor.integer(bytes, as: UInt8.self)
            let ownership = try cursor.take(3)
            guard Int(length) == range.count else { throw ByteDefect(offset: range.lowerBound) }
            let leafEntry = bytes.copy(try cursor.take(Leaf.entryByteCount))
            let leafSequence = Sequence(leafEntry.span.littleEndian(at: 1))
            guard leafEntry[0] == Leaf.format, leafSequence < .greatest else {
                throw ByteDefect(offset: cursor.offset - Leaf.entryByteCount)
            }
            switch resource {
            case Resource.stub.rawValue:
                self = try Self.compacted(leafEntry, &cursor, bytes, of: range.lowerBound)
            case Resource.erased.rawValue:
                self = .erased(leafEntry: leafEntry, closedMark: try Digest(&cursor, bytes))
            case Resource.expired.rawValue: self = .expired(leafEntry: leafEntry)
            default: throw ByteDefect(offset: range.lowerBound + 4)
            }
            let allowedFlags = self.resource == .stub ? RecordLayout.shortStubFlag : 0
            let isUnmarked =
                bytes[ownership.lowerBound] & ~allowedFlags == 0
                && ownership.dropFirst().allSatisfy { bytes[$0] == 0 }
            guard authorship != nil || isUnmarked else {
                throw ByteDefect(offset: ownership.lowerBound)
            }
            try cursor.finish()
        } catch {
            throw .record(offset: error.offset)
        }
    }

    private static func compacted(
        _ leafEntry: [UInt8], _ cursor: inout ByteCursor, _ bytes: Span<UInt8>, of stub: Int
    ) throws(ByteDefect) -> RecordStub {
        let content: StubContent =
            RecordLayout.isShortStub(bytes, at: stub)
            ? .short(prefix: try cursor.integer(bytes), check: try cursor.integer(bytes))
            : .digest(try Digest(&cursor, bytes))
        let salt = bytes.copy(try cursor.take(saltByteCount))
        let revision = Revision(try cursor.counter(bytes))
        let count = try cursor.integer(bytes, as: UInt16.self)
        let uniqueID = try cursor.take(Int(count))
        guard revision > .zero, (1...Limits.shortStringBytes).contains(uniqueID.count),
            UTF8Validation.firstDefect(bytes, in: uniqueID) == nil
        else { throw ByteDefect(offset: uniqueID.lowerBound) }
        return .compacted(
            leafEntry: leafEntry, content: content, salt: salt, revision: revision,
            uniqueID: bytes.copy(uniqueID), authorship: try authorship(&cursor, bytes, of: stub))
    }

    /// Decodes the optional authorship that follows the unique_id.
    private static func authorship(
        _ cursor: inout ByteCursor, _ bytes: Span<UInt8>, of stub: Int
    ) throws(ByteDefect) -> Authorship? {
        guard cursor.remaining > 0 else { return nil }
        let application = try cursor.take(Int(try cursor.integer(bytes, as: UInt16.self)))
        let user = try cursor.take(Int(try cursor.integer(bytes, as: UInt16.self)))
        guard user.isEmpty || user.count == Writer.userByteCount,
            UTF8Validation.firstDefect(bytes, in: application) == nil
        else { throw ByteDefect(offset: user.lowerBound) }
        return Authorship(
            writer: Writer(
                application: bytes.copy(application),
                user: user.isEmpty ? nil : Writer.user(bytes.extracting(user))),
            foreignOwner: RecordLayout.foreignOwner(bytes, at: stub),
            isLateStart: RecordLayout.isLateStart(bytes, at: stub))
    }

    package func append(to output: inout [UInt8]) {
        precondition(leafEntry.count == Leaf.entryByteCount, "a leaf of \(leafEntry.count) bytes")
        let start = output.count
        output.append(littleEndian: UInt32(0))
        output.append(littleEndian: UInt32(resource.rawValue))
        output.append(contentsOf: leafEntry)
        switch self {
        case .compacted(_, let content, let salt, let revision, let uniqueID, let authorship):
            precondition(salt.count == saltByteCount, "a salt of \(salt.count) bytes")
            RecordLayout.put(
                foreignOwner: authorship?.foreignOwner, isLateStart: isLateStart, at: start,
                in: &output)
            content.append(toStubAt: start, in: &output)
            output.append(contentsOf: salt)
            output.append(littleEndian: revision.value)
            output.append(littleEndian: UInt16(uniqueID.count))
            output.append(contentsOf: uniqueID)
            authorship?.append(to: &output)
        case .erased(_, let closedMark): closedMark.append(to: &output)
        case .expired: break
        }
        output.put(littleEndian: UInt32(output.count - start), at: start)
    }
}

extension RecordStub.Authorship {
    fileprivate func append(to output: inout [UInt8]) {
        let user = writer.user.map { Array($0.description.utf8) } ?? []
        for text in [writer.application, user] {
            output.append(littleEndian: UInt16(text.count))
            output.append(contentsOf: text)
        }
    }
}
