import Bytes
import Crypto
import Records
import SegmentLog

/// The last segment of a restored log while it is made.
struct OpenSegment {
    /// The new cluster's administrator, and a secret for salts that all its members have.
    struct Author {
        let id: TokenID
        let secret: [UInt8]
    }

    private let header: SegmentHeader
    /// The entry before the segment; nil in front of the log.
    let before: EntryHeader?
    private(set) var last: EntryHeader?
    private(set) var runs: [Manifest.TermRun] = []
    private var entries: [UInt8] = []

    init(header: SegmentHeader, before: EntryHeader?) {
        self.header = header
        self.before = before
    }

    var term: Term { (last ?? before)?.term ?? .zero }
    var nextSequence: Sequence { (last ?? before)?.nextSequence ?? header.firstSequence }
    /// How many sealed segments it counts as. A merged one keeps its number when it is cut.
    var sealCount: UInt64 { UInt64(header.compaction?.sealCount ?? 1) }
    /// Behind the time of the last record.
    var nextTimestamp: Timestamp {
        guard let end = last ?? before else { return Timestamp(microseconds: 0) }
        return end.timestamp.advanced(byMicroseconds: max(end.recordCount, 1))
    }

    /// The time of the last record, or of the last entry if that has none.
    var lastTimestamp: Timestamp? {
        (last ?? before).map { $0.timestamp.advanced(byMicroseconds: max($0.recordCount - 1, 0)) }
    }

    mutating func append(_ entry: EntryHeader, _ bytes: [UInt8]) {
        let next: LogIndex = (last ?? before)?.index.next ?? LogIndex(1)
        precondition(entry.asFirst(from: next).index == next, "entry \(entry.index)")
        if runs.last?.term != entry.term { runs.append(.init(firstIndex: next, term: entry.term)) }
        entries += bytes
        last = entry
    }

    mutating func append(_ entry: Entry) { append(entry.header, entry.bytes) }

    /// Appends an entry with an administrative event, behind which `payload` writes its command.
    @discardableResult
    mutating func append(
        _ kind: EntryKind, action: String, subject: String, details: [UInt8], by author: Author,
        notBefore time: Timestamp = .absent, payload: (inout [UInt8]) -> Void
    ) -> EntryHeader {
        var body: [UInt8] = []
        RecordEncoder.appendAdministration(
            action: action, subject: subject, details: details, application: "",
            writtenBy: author.id.description, to: &body)
        let salts = KeyStream(key: SHA256().hash(author.secret + body))
        RecordEncoder.decide(revision: Revision(1), salts: salts, at: 0, in: &body)
        payload(&body)
        let entry = Entry(
            kind: kind, term: term, after: last ?? before, recordCount: 1,
            timestamp: max(time, nextTimestamp), body: body)
        append(entry)
        return entry.header
    }

    @discardableResult
    mutating func seal(term: Term) -> Entry {
        let seal = Entry(kind: .seal, term: term, after: last ?? before, timestamp: nextTimestamp)
        append(seal)
        return seal
    }

    /// The file, sealed. In a compacted one the SEAL is another than it was.
    var encoded: [UInt8] { sealedHeader.encoded + entries }

    private var sealedHeader: SegmentHeader {
        guard let compaction = header.compaction, let last else { return header }
        return SegmentHeader(
            clusterID: header.clusterID, after: before,
            compaction: CompactedHeader(
                generation: compaction.generation, cut: compaction.cut,
                compaction: compaction.compaction, sealChecksum: last.checksum,
                sealCount: compaction.hasExpiry ? compaction.sealCount : nil))
    }

    func descriptor(state: StateTableFile, _ hash: SHA256) -> SegmentDescriptor {
        guard let last else { preconditionFailure("a segment without entries") }
        let bytes = encoded
        var hasher = ChunkHasher()
        hasher.update(bytes.span, in: 0..<bytes.count)
        return SegmentDescriptor(
            header: sealedHeader, seal: last, byteCount: bytes.count,
            digest: hasher.finish().root(hash),
            stateTable: StateTableFile.digest(of: state.bytes, hash))
    }
}
