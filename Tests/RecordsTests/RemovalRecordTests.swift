import Bytes
import Crypto
import Records
import Testing

struct RemovalRecordTests {
    private static func bitmaps() -> RemovalBitmaps {
        var bitmaps = RemovalBitmaps(Sequence(10)..<Sequence(19))
        for sequence: UInt64 in [9, 10, 12, 19] {
            bitmaps.insert(Resource.stub, at: Sequence(sequence))
        }
        bitmaps.insert(Resource.erased, at: Sequence(18))
        bitmaps.insert(Resource.auditEvent, at: Sequence(11))
        return bitmaps
    }

    private func decode(_ bytes: [UInt8], sequence: UInt64 = 19) throws -> RemovalRecord? {
        let view = try RecordView(decoding: bytes.span, at: 0, end: bytes.count)
        return RemovalRecord(view, in: bytes.span, sequence: Sequence(sequence))
    }

    private func record(_ details: String, action: String = RemovalRecord.action) -> [UInt8] {
        RecordEncoder.administration(
            action: action, subject: "", details: Array(details.utf8), application: "",
            writtenBy: "w") ?? []
    }

    @Test func `bitmaps have the lowest bit first, and nothing outside their range`() {
        let bitmaps = Self.bitmaps()
        #expect(bitmaps.compacted == [0b101, 0] && bitmaps.erased == [0, 1])
        #expect(bitmaps.range.compacted == Digest(SHA256().hash([0b101, 0])))
        #expect(bitmaps.isCompacted(Sequence(12)) && !bitmaps.isCompacted(Sequence(18)))
        #expect(bitmaps.isErased(Sequence(18)) && !bitmaps.isErased(Sequence(.max)))
    }

    @Test func `supplied bitmaps count only if they have the digests`() {
        let range = Self.bitmaps().range
        #expect(RemovalBitmaps(compacted: [5, 0], erased: [0, 1], matching: range) != nil)
        #expect(RemovalBitmaps(compacted: [7, 0], erased: [0, 1], matching: range) == nil)
        #expect(RemovalBitmaps(compacted: [0, 1], erased: [5, 0], matching: range) == nil)
        #expect(RemovalBitmaps(compacted: [5], erased: [0, 1], matching: range) == nil)
    }

    @Test func `a record reads back, and covers only earlier sequences`() throws {
        let written = RemovalRecord(
            cause: "newer-than", cut: Sequence(19), timeBound: Timestamp(microseconds: 5),
            isBaselineComplete: true, ranges: [Self.bitmaps().range])
        var bytes: [UInt8] = []
        written.append(to: &bytes)
        #expect(try decode(bytes) == written)
        #expect(try decode(bytes, sequence: 18) == nil)
    }

    @Test func `unknown causes and members are accepted, other actions are not`() throws {
        let details = #"{"cause":"expiry","cut":1,"later":[],"ranges":[]}"#
        #expect(try decode(record(details))?.cause == "expiry")
        #expect(try decode(record(details, action: "holds/create")) == nil)
    }

    @Test(arguments: [
        "", "[]", #"{"cause":"latest","cut":1}"#, #"{"cause":"latest","cut":-1,"ranges":[]}"#,
        #"{"cause":"latest","cut":1,"ranges":[7]}"#,
        #"{"cause":"latest","cut":1,"ranges":[{"first":0,"count":1,"compacted":"","erased":""}]}"#,
    ])
    func `malformed details are no record`(details: String) throws {
        #expect(try decode(record(details)) == nil)
    }

    @Test func `an entry has room for the outputs and records of the largest step`() {
        let range = RemovalRange(
            first: Sequence(1 << 62 - 1), count: 1 << 62 - 1, compacted: .zero, erased: .zero)
        var body: [UInt8] = []
        RemovalRecord(
            cause: "before-upgrade", cut: Sequence(.max), timeBound: Timestamp(microseconds: 0),
            isBaselineComplete: true,
            ranges: [RemovalRange](repeating: range, count: RemovalRecord.rangeLimit)
        ).append(to: &body)
        let recordCount = Compaction.inputLimit / RemovalRecord.rangeLimit + 1
        let outputBytes = Compaction.inputLimit * Digest.byteCount
        #expect(recordCount * body.count + outputBytes + 1_024 <= Limits.entryBytes)
    }
}

extension Compaction {
    /// The most inputs that any release has named in one entry.
    static let inputLimit: Int = 32_768
}
