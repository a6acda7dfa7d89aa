import Bytes
import Crypto
import Testing

@testable import Records

@Suite struct StubEncoderTests {
    private let sequence = Sequence(41)
    private let time = Timestamp(microseconds: 1_795_478_400_000_007)

    /// Who wrote a record, and what a stub keeps of that.
    static let authors: [(writtenBy: String, owner: UInt16?, kept: RecordStub.Authorship?)] = [
        ("00112233445566aa", nil, nil),
        (
            "00112233445566aa", nil,
            .init(writer: Writer(application: Array("planox2".utf8)))
        ),
        (
            "00112233445566aa/00000000000000ff", 3,
            .init(
                writer: Writer(application: Array("planox2".utf8), user: UserID(255)),
                foreignOwner: 3)
        ),
    ]

    @Test(arguments: authors.indices, [false, true])
    func `stubs are written as they are read`(_ author: Int, isShort: Bool) throws {
        let (writtenBy, owner, kept) = Self.authors[author]
        let event = TestEvent(uniqueID: "Übung-2", notes: "{\"a\":1}")
        let prefix: [UInt8] = [1, 2, 3]
        var bytes =
            prefix
            + (try event.record(
                revision: Revision(7), salt: Array(16...31), writtenBy: writtenBy))
        RecordLayout.put(foreignOwner: owner, isLateStart: false, at: 3, in: &bytes)
        let record = try RecordView(decoding: bytes.span, at: 3, end: bytes.count)
        var leaf = Leaf(hash: SHA256())
        let leafEntry = leaf.entry(
            of: record, in: bytes.span, sequence: sequence, recordedAt: time)
        var encoder = StubEncoder(hash: SHA256())

        var compacted: [UInt8] = []
        encoder.append(
            compacting: record, in: bytes.span, sequence: sequence, recordedAt: time,
            keepingWriter: kept != nil, isShort: isShort, to: &compacted)
        let digest = Digest(try event.digest)
        let content =
            isShort
            ? StubContent(shortening: digest, leafEntry: leafEntry, SHA256()) : .digest(digest)
        var expected: [UInt8] = []
        RecordStub.compacted(
            leafEntry: leafEntry, content: content, salt: Array(16...31),
            revision: Revision(7), uniqueID: Array("Übung-2".utf8), authorship: kept
        ).append(to: &expected)
        #expect(compacted == expected)
        #expect(
            compacted.count
                == StubEncoder.byteCount(
                    compacting: record, in: bytes.span, keepingWriter: kept != nil, isShort: isShort
                ))
        let stub = try RecordStub(decoding: compacted.span, in: 0..<compacted.count)
        #expect(stub.authorship == kept)

        let mark = Golden.digest(0x5C)
        var erased: [UInt8] = []
        encoder.append(
            erasing: record, in: bytes.span, sequence: sequence, recordedAt: time,
            closedMark: mark, to: &erased)
        expected = []
        RecordStub.erased(leafEntry: leafEntry, closedMark: mark).append(to: &expected)
        #expect(erased == expected)
        #expect(erased.count == StubEncoder.erasedByteCount)

        var both = compacted
        encoder.append(
            erasingStubAt: 0, in: compacted.span, closedMark: mark, to: &both)
        #expect(Array(both[compacted.count...]) == erased)
    }

    @Test func `every bit of a digest counts, also where the digest is not stored`() throws {
        let event = TestEvent(notes: "{\"b\": 1.0, \"a\": \"\\u0041\"}")
        let (whole, digest) = (try event.record(revision: Revision(1)), try event.digest)
        let record = try RecordView(decoding: whole.span, at: 0, end: whole.count)
        var (digests, encoder) = (RecordDigests(), StubEncoder(hash: SHA256()))
        var (omitted, short) = ([UInt8](), [UInt8]())
        digests.append(omittingDigestOf: record, in: whole.span, to: &omitted)
        let restored = digests.restored(record, in: omitted.span)
        #expect(Digest(Array(omitted[record.digest])) == .zero && restored == whole)
        encoder.append(
            compacting: record, in: omitted.span, sequence: sequence, recordedAt: time,
            keepingWriter: true, isShort: true, to: &short)
        let stub = try RecordStub(decoding: short.span, in: 0..<short.count)
        let others = (0..<256).map { bit in
            var other = digest
            other[bit / 8] ^= UInt8(1) << (bit % 8)
            return other
        }
        for stored in [StoredRecords.Stored.record(record), .stub(stub)] {
            let accepted = ([digest] + others).filter {
                stored.hasContent(Digest($0), in: omitted.span, SHA256())
            }
            #expect(accepted == [digest])
        }
    }

    @Test func `a wrong digest is not omitted`() throws {
        var bytes = try TestEvent().record()
        bytes[RecordLayout.digestOffset] ^= 1
        let record = try RecordView(decoding: bytes.span, at: 0, end: bytes.count)
        var (digests, output) = (RecordDigests(), [UInt8]())
        digests.append(omittingDigestOf: record, in: bytes.span, to: &output)
        #expect(output == bytes)
    }

    @Test func `the head of anything stored says where it ends`() throws {
        let record = try TestEvent().record()
        var bytes = record
        RecordStub.erased(
            leafEntry: [1] + [UInt8](repeating: 0, count: 48), closedMark: .zero
        ).append(to: &bytes)
        let first = try StoredHead(decoding: bytes.span, at: 0, end: bytes.count)
        #expect(first.resource == .auditEvent && first.range == 0..<record.count)
        let second = try StoredHead(
            decoding: bytes.span, at: record.count, end: bytes.count)
        #expect(second.resource == .erased && second.range.upperBound == bytes.count)
        #expect(throws: EntryDefect.self) {
            try StoredHead(decoding: bytes.span, at: record.count, end: bytes.count - 1)
        }
        bytes[4] = 9
        #expect(throws: EntryDefect.self) {
            try StoredHead(decoding: bytes.span, at: 0, end: bytes.count)
        }
    }

    @Test func `a mark depends on the cluster and the unique_id`() {
        let one = ClosedMark(genesis: Identifier(high: 1, low: 2))
        let other = ClosedMark(genesis: Identifier(high: 1, low: 3))
        let id = Array("CASE-a1".utf8)
        #expect(one.mark(of: id) == one.mark(of: id))
        #expect(one.mark(of: id) != other.mark(of: id))
        #expect(one.mark(of: id) != one.mark(of: Array("CASE-a2".utf8)))
    }
}
