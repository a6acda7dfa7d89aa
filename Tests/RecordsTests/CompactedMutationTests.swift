import Bytes
import Crypto
import Testing

@testable import Records

/// Gives changed stubs and records straight to their decoders, as if the entry's checksum were good.
struct CompactedMutationTests {
    /// Runs `check` on seeded mutants of `original`. It must refuse some and accept some.
    private func checkMutants(of original: [UInt8], _ check: ([UInt8]) throws -> Void) throws {
        var random = RandomSource(seed: 1)
        var refused = 0
        for _ in 0..<1_000 {
            var bytes = original
            for _ in 0...random.below(3) {
                let offset = random.below(bytes.count)
                switch random.below(8) {
                case 0: bytes.remove(at: offset)
                case 1: bytes[offset] = 0
                case 2: bytes.put(littleEndian: UInt64.max, at: min(offset, bytes.count - 8))
                case 3: bytes[RecordLayout.flagsOffset] = random.below(16)
                default: bytes[offset] = UInt8(truncatingIfNeeded: random.next())
                }
            }
            bytes.put(littleEndian: UInt32(bytes.count), at: 0)
            do { try check(bytes) } catch is EntryDefect { refused += 1 }
        }
        #expect((50..<950).contains(refused))
    }

    private func decodeStub(_ bytes: [UInt8]) throws -> RecordStub {
        try RecordStub(decoding: bytes.span, in: 0..<bytes.count)
    }

    @Test(arguments: [Sequence.greatest.value, UInt64(Int64.max), UInt64.max])
    func `a stub with a sequence beyond any log is refused`(sequence: UInt64) throws {
        var leafEntry = try decodeStub(Golden.bytes("record-short-stub")).leafEntry
        leafEntry.put(littleEndian: sequence, at: 1)
        var bytes: [UInt8] = []
        RecordStub.expired(leafEntry: leafEntry).append(to: &bytes)
        #expect(throws: EntryDefect.record(offset: 8)) { try decodeStub(bytes) }
    }

    @Test(arguments: [false, true], [false, true])
    func `a changed stub is refused, or can be shortened`(isShort: Bool, hasWriter: Bool) throws {
        let whole = try TestEvent().record(writtenBy: "00112233445566aa/00000000000000ff")
        let record = try RecordView(decoding: whole.span, at: 0, end: whole.count)
        var encoder = StubEncoder(hash: SHA256())
        var original: [UInt8] = []
        encoder.append(
            compacting: record, in: whole.span, sequence: Sequence(41), recordedAt: Golden.day,
            keepingWriter: hasWriter, isShort: isShort, to: &original)
        try checkMutants(of: original) { bytes in
            let stub = try decodeStub(bytes)
            #expect(stub.sequence < Sequence.greatest)
            var encoded: [UInt8] = []
            stub.append(to: &encoded)
            let reread = try? decodeStub(encoded)
            #expect(reread == stub)
            guard stub.resource == .stub else { return }
            let count = try StubEncoder.byteCount(shorteningStubIn: bytes.indices, of: bytes.span)
            var shortened: [UInt8] = []
            encoder.append(shorteningStubIn: bytes.indices, of: bytes.span, to: &shortened)
            let short = try? decodeStub(shortened)
            #expect(shortened.count == count)
            #expect(short?.leafEntry == stub.leafEntry)
            #expect(short?.authorship == stub.authorship)
        }
    }

    @Test func `a changed record is refused, or keeps its digest through omission`() throws {
        var original = try TestEvent(notes: #"{"b": [1.0, {}], "a": "\u0041\ud83d\ude00"}"#)
            .record()
        original.put([UInt8](repeating: 0, count: Digest.byteCount), at: RecordLayout.digestOffset)
        var digests = RecordDigests()
        try checkMutants(of: original) { bytes in
            let record = try RecordView(decoding: bytes.span, at: 0, end: bytes.count)
            guard record.resource == .auditEvent else { return }
            let digest = digests.digest(of: record, in: bytes.span)
            let restored = digests.restored(record, in: bytes.span)
            #expect(Digest(Array(restored[record.digest])) == digest)
            var omitted: [UInt8] = []
            digests.append(omittingDigestOf: record, in: restored.span, to: &omitted)
            #expect(omitted == bytes)
        }
    }
}
