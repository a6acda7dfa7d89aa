package import Bytes
package import Crypto

/// Writes what `RecordStub` reads, over the bytes of records, with no memory for each of them.
package struct StubEncoder {
    /// Bytes of what an erasure leaves.
    package static let erasedByteCount = 8 + Leaf.entryByteCount + Digest.byteCount
    package static let expiredByteCount: Int = 8 + Leaf.entryByteCount

    private static let shortSaving: Int = Digest.byteCount - StubContent.shortByteCount

    private let hash: SHA256
    private var digests: RecordDigests
    /// Length, resource and leaf entry, in which the digest is zero.
    private var head = [UInt8](repeating: 0, count: 8 + Leaf.entryByteCount)

    package init(hash: SHA256) {
        self.hash = hash
        digests = RecordDigests(hash: hash)
        head[8] = Leaf.format
    }

    /// Bytes of what a compaction leaves of `record`, an audit event in `bytes`.
    package static func byteCount(
        compacting record: RecordView, in bytes: Span<UInt8>, keepingWriter: Bool, isShort: Bool
    ) -> Int {
        let withoutWriter =
            8 + Leaf.entryByteCount + Digest.byteCount + saltByteCount + 4 + 2
            + record.uniqueID.count - (isShort ? shortSaving : 0)
        guard keepingWriter else { return withoutWriter }
        let user = Writer.userRange(bytes, record.writtenBy)
        return withoutWriter + 2 + record.application.count + 2 + (user?.count ?? 0)
    }

    /// Appends what a compaction leaves of `record`, an audit event in `bytes`.
    package mutating func append(
        compacting record: RecordView, in bytes: Span<UInt8>, sequence: Sequence,
        recordedAt: Timestamp, keepingWriter: Bool, isShort: Bool, to output: inout [UInt8]
    ) {
        precondition(record.resource == .auditEvent, "a stub of \(record.resource)")
        let start = output.count
        appendHead(
            .stub,
            byteCount: Self.byteCount(
                compacting: record, in: bytes, keepingWriter: keepingWriter, isShort: isShort),
            record, bytes, sequence, recordedAt, to: &output)
        if keepingWriter {
            RecordLayout.put(
                foreignOwner: record.foreignOwner, isLateStart: record.isLateStart, at: start,
                in: &output)
        }
        digests.digest(of: record, in: bytes).append(to: &output)
        if isShort { shortenDigest(ofStubAt: start, in: &output) }
        output.append(bytes.extracting(record.salt))
        output.append(littleEndian: record.revision.value)
        // Texts follow their lengths in the record too.
        output.append(
            bytes.extracting((record.uniqueID.lowerBound - 2)..<record.uniqueID.upperBound))
        guard keepingWriter else { return }
        output.append(
            bytes.extracting((record.application.lowerBound - 2)..<record.application.upperBound))
        let user = Writer.userRange(bytes, record.writtenBy) ?? 0..<0
        output.append(littleEndian: UInt16(user.count))
        output.append(bytes.extracting(user))
    }

    /// The length of the short form of the compacted stub in `range`.
    package static func byteCount(
        shorteningStubIn range: Range<Int>, of bytes: Span<UInt8>
    ) throws(EntryDefect) -> Int {
        if RecordLayout.isShortStub(bytes, at: range.lowerBound) { return range.count }
        _ = try RecordStub(decoding: bytes, in: range)
        return range.count - shortSaving
    }

    /// Appends the short form of a compacted stub that `byteCount(shorteningStubIn:of:)` has accepted.
    package func append(
        shorteningStubIn range: Range<Int>, of bytes: Span<UInt8>, to output: inout [UInt8]
    ) {
        if RecordLayout.isShortStub(bytes, at: range.lowerBound) {
            return output.append(bytes.extracting(range))
        }
        let start = output.count
        let salt = range.lowerBound + 8 + Leaf.entryByteCount + Digest.byteCount
        output.append(bytes.extracting(range.lowerBound..<salt))
        shortenDigest(ofStubAt: start, in: &output)
        output.append(bytes.extracting(salt..<range.upperBound))
        output.put(littleEndian: UInt32(output.count - start), at: start)
    }

    /// Replaces the whole digest with which `output` ends.
    private func shortenDigest(ofStubAt start: Int, in output: inout [UInt8]) {
        let content = StubContent(shortening: output.span, at: start + 8, hash)
        output.removeLast(Digest.byteCount)
        content.append(toStubAt: start, in: &output)
    }

    /// Appends what an erasure leaves of `record`, which is in `bytes`.
    package mutating func append(
        erasing record: RecordView, in bytes: Span<UInt8>, sequence: Sequence,
        recordedAt: Timestamp, closedMark: Digest, to output: inout [UInt8]
    ) {
        appendHead(
            .erased, byteCount: Self.erasedByteCount, record, bytes, sequence, recordedAt,
            to: &output)
        closedMark.append(to: &output)
    }

    private mutating func appendHead(
        _ resource: Resource, byteCount: Int, _ record: RecordView, _ bytes: Span<UInt8>,
        _ sequence: Sequence, _ recordedAt: Timestamp, to output: inout [UInt8]
    ) {
        head.put(littleEndian: UInt32(byteCount), at: 0)
        head.put(littleEndian: UInt32(resource.rawValue), at: 4)
        head.put(littleEndian: sequence.value, at: 9)
        head.put(littleEndian: recordedAt.microseconds, at: 17)
        output.append(head.span)
        hash.begin()
        hash.update(bytes, in: record.salt.lowerBound..<record.canonical.upperBound)
        hash.finish(into: &output, at: output.count - Digest.byteCount)
    }

    /// Appends what an application's expiry leaves of `record`.
    package mutating func append(
        expiring record: RecordView, in bytes: Span<UInt8>, sequence: Sequence,
        recordedAt: Timestamp, to output: inout [UInt8]
    ) {
        appendHead(
            .expired, byteCount: Self.expiredByteCount, record, bytes, sequence, recordedAt,
            to: &output)
    }

    /// Appends what an erasure leaves of the stub that begins at `offset` in `bytes`.
    package func append(
        erasingStubAt offset: Int, in bytes: Span<UInt8>, closedMark: Digest,
        to output: inout [UInt8]
    ) {
        output.append(littleEndian: UInt32(Self.erasedByteCount))
        output.append(littleEndian: UInt32(Resource.erased.rawValue))
        output.append(bytes.extracting((offset + 8)..<(offset + 8 + Leaf.entryByteCount)))
        closedMark.append(to: &output)
    }
}

/// Length and kind of anything that an entry holds for events: a record, a stub or a pruned run.
package struct StoredHead: Equatable, Sendable {
    package let resource: Resource
    package let range: Range<Int>
    /// 1, except for a pruned run.
    package let sequenceCount: Int

    /// Reads the head at `offset`; what it stands for must end at or before `end`.
    package init(decoding bytes: Span<UInt8>, at offset: Int, end: Int) throws(EntryDefect) {
        guard end - offset >= StubEncoder.expiredByteCount else { throw .record(offset: offset) }
        guard let resource = Resource(rawValue: bytes[offset + RecordLayout.resourceOffset])
        else { throw .record(offset: offset + RecordLayout.resourceOffset) }
        // Expired stubs and pruned runs can be shorter than any record.
        let byteCount: Int =
            resource == .expired || resource == .pruned
            ? Int(bytes.littleEndian(UInt32.self, at: offset))
            : try RecordView.byteCount(bytes, at: offset, end: end)
        guard byteCount <= end - offset else { throw .record(offset: offset) }
        let isErased = byteCount == StubEncoder.erasedByteCount
        guard resource != .erased || isErased else { throw .record(offset: offset) }
        if resource == .pruned {
            guard byteCount > PrunedRun.headByteCount else { throw .record(offset: offset) }
            sequenceCount = Int(bytes.littleEndian(UInt32.self, at: offset + PrunedRun.countOffset))
            guard sequenceCount > 0 else { throw .record(offset: offset) }
        } else {
            guard resource != .expired || byteCount == StubEncoder.expiredByteCount else {
                throw .record(offset: offset)
            }
            sequenceCount = 1
        }
        self.resource = resource
        range = offset..<(offset + byteCount)
    }
}
