import Bytes
import Crypto
import ExportVerification
import Records
import Tar
import Transparency

@testable import ExportFormat

/// A signed log of eight events and the files that prove them, for tests and the fuzzer.
///
/// The period has the sequences 1 to 5. Event 2 is compacted and 3 is erased; 5 records the erasure,
/// and 7 the compaction.
struct SampleLog: TreeHashes {
    typealias Member = (name: String, bytes: [UInt8])

    let signer: LogSigner
    private var records: [[UInt8]] = []
    private var leaves: [Digest] = []
    private var bitmaps: RemovalBitmaps = .init(Sequence(0)..<Sequence(5))

    init() {
        signer = LogSigner(name: "daybook/sample", secret: [UInt8](repeating: 7, count: 32))
        bitmaps.insert(Resource.stub, at: Sequence(2))
        var removal: [UInt8] = []
        RemovalRecord(cause: "latest", cut: Sequence(5), timeBound: nil, ranges: [bitmaps.range])
            .append(to: &removal)
        let exact: [String] = ["2026-11-01T10:00:00Z", "2026-11-01T11:00:02+01:00"]
        records = [
            Self.event("before", exact), Self.event("paid 200", exact), Self.event("old", exact),
            Self.event("secret", exact), Self.event("local", ["11/01/2026 10:00:00 AM"]),
            Self.administration(RemovalRecord.erasureAction, #"{"reason":"r","sequences":[3]}"#),
            Self.event("after", exact), removal,
        ]
        var leaf = Leaf(hash: SHA256())
        leaves = records.indices.map { leaf.hash(entry: entry($0)) }
    }

    func hashes(level: Int, _ range: Range<UInt64>) -> [Digest] { range.map { leaves[Int($0)] } }

    var keys: TrustedKeys { TrustedKeys(log: signer.key) }

    func note(origin: String? = nil) -> String {
        var hash = TreeHash()
        let root = TreeRoot(size: 8, hash: root(size: 8, &hash))
        return Checkpoint(origin: origin ?? signer.key.name, root: root).signed(by: signer)
    }

    // MARK: Records

    /// The stored form of a canonical record, with a salt of zeros.
    static func stored(_ canonical: [UInt8]) -> [UInt8] {
        var record = [UInt8](repeating: 0, count: 72)
        record.put(littleEndian: UInt32(72 + canonical.count), at: 0)
        record[4] = canonical.count > 1 ? canonical[1] : 0
        return record + canonical
    }

    static func administration(_ action: String, _ details: String) -> [UInt8] {
        var record: [UInt8] = []
        RecordEncoder.appendAdministration(
            action: action, subject: "", details: Array(details.utf8), application: "",
            writtenBy: "01", to: &record)
        return record
    }

    private static func event(_ id: String, _ times: [String]) -> [UInt8] {
        var canonical: [UInt8] = [1, 1, UInt8(times.count - 1), 0, 1, 0, 0, 0]
        for field in ["shop", "01", id, "script", "host", "file"] + times {
            canonical.append(littleEndian: UInt16(field.utf8.count))
            canonical += field.utf8
        }
        return stored(canonical)
    }

    /// Event N was recorded N seconds after 2026-11-01T00:00:00Z.
    static func time(_ sequence: Int) -> Timestamp {
        Timestamp(microseconds: (1_793_491_200 + Int64(sequence)) * 1_000_000)
    }

    /// The line of a complete export; empty if `record` is none.
    static func line(of record: [UInt8], sequence: Int) -> [UInt8] {
        guard let view = try? RecordView(decoding: record.span, at: 0, end: record.count) else {
            return []
        }
        var (leaf, output): (Leaf, [UInt8]) = (Leaf(hash: SHA256()), [])
        EvidenceRow.appendSigned(
            view, in: record.span, sequence: Sequence(UInt64(sequence)),
            recordedAt: time(sequence), leaf: &leaf, to: &output)
        return output
    }

    private func entry(_ sequence: Int) -> [UInt8] {
        var entry: [UInt8] = [Leaf.format]
        entry.append(littleEndian: UInt64(sequence))
        entry.append(littleEndian: Self.time(sequence).microseconds)
        return entry + SHA256().hash(Array(records[sequence][56...]))
    }

    func line(_ sequence: Int, as label: EvidenceRow.Reason? = nil) -> [UInt8] {
        guard let label else { return Self.line(of: records[sequence], sequence: sequence) }
        var output: [UInt8] = []
        EvidenceRow.append(entry(sequence), of: Sequence(UInt64(sequence)), label, to: &output)
        return output
    }

    // MARK: Files

    static let labels: [EvidenceRow.Reason?] = [
        .outside, nil, .compacted, .erased, nil, nil, .outside,
    ]
    static let request: String =
        #""recorded_since":"2026-11-01T00:00:01Z","recorded_until":"2026-11-01T00:00:06Z""#

    /// A complete export of the sequences from `first` on, with these labels.
    func export(
        first: Int = 0, _ labels: [EvidenceRow.Reason?] = SampleLog.labels,
        request: String = SampleLog.request
    ) -> [Member] {
        let lines: [[UInt8]] = labels.indices.map { line(first + $0, as: labels[$0]) }
        let run: Range<UInt64> = UInt64(first)..<UInt64(first + labels.count)
        var hash = TreeHash()
        let proof = RunProof(
            first: run.lowerBound, count: UInt64(run.count),
            outside: outside(of: run, size: 8, &hash), note: note())
        let counts: [String] = EvidenceRow.Reason.listed(
            for: [.expired: UInt64(labels.count { $0 == .expired })]
        ).map { label in
            "\"\(label.rawValue)\":\(labels.count { $0 == label })"
        }
        let manifest: String = """
            {"made_at":"2026-12-01T00:00:00.000000Z","made_by":"01","version":"1","request":\
            {\(request)},"events":\(labels.count { $0 == nil }),"left_out":\
            {\(counts.joined(separator: ","))},"parts":1,"complete":true}

            """
        return [
            ("README.txt", Array(ExportReadme.complete.utf8)),
            ("proof.txt", Array(proof.text.utf8)), ("removals-00001.ndjson", removals),
            ("events-00001.ndjson", Array(lines.joined())),
            ("events-00001.csv", Self.table(lines, ofAdministration: false)),
            ("administration-00001.csv", Self.table(lines, ofAdministration: true)),
            ("manifest.json", Array(manifest.utf8)),
        ]
    }

    static func table(_ lines: [[UInt8]], ofAdministration: Bool) -> [UInt8] {
        let rows: [UInt8] = Array(
            lines.filter { $0.starts(with: #"{"action":"#.utf8) == ofAdministration }.joined())
        return ProofArchive.table(of: rows.span, ofAdministration: ofAdministration)
    }

    static func inclusionLine(_ path: [Digest]) -> [UInt8] {
        let hashes: [String] = path.map { digest in
            var bytes: [UInt8] = []
            digest.append(to: &bytes)
            return "\"\(Base64.encode(bytes))\""
        }
        return Array("{\"inclusion\":[\(hashes.joined(separator: ","))]}\n".utf8)
    }

    /// A record with its inclusion path, as `removals-*.ndjson` has it.
    func included(_ sequence: Int) -> [UInt8] {
        var hash = TreeHash()
        return line(sequence) + Self.inclusionLine(inclusion(of: UInt64(sequence), size: 8, &hash))
    }

    private var removals: [UInt8] {
        let bitmapLine: String =
            "{\"first\":0,\"compacted\":\"\(Base64.encode(bitmaps.compacted))\","
            + "\"erased\":\"\(Base64.encode(bitmaps.erased))\"}\n"
        return included(5) + included(7) + Array(bitmapLine.utf8)
    }

    /// The `.tlog-proof` of event 1.
    func eventProof(note: String? = nil) -> [UInt8] {
        var hash = TreeHash()
        let proof = InclusionProof(
            leafEntry: entry(1), leaf: 1, path: inclusion(of: 1, size: 8, &hash),
            note: note ?? self.note())
        return Array(proof.text.utf8)
    }

    static func tar(_ members: [Member]) -> [UInt8] {
        var output: [UInt8] = []
        for member in members {
            TarWriter(modifiedSeconds: 0)
                .append(member.bytes, named: member.name, mode: 0o644, to: &output)
        }
        output += TarWriter.end
        return output
    }

    /// Makes the checksum of the header at `offset` right again.
    static func fixChecksum(of tar: inout [UInt8], at offset: Int) {
        tar.replaceSubrange((offset + 148)..<(offset + 156), with: "        ".utf8)
        let sum: Int = tar[offset..<(offset + 512)].reduce(0) { $0 + Int($1) }
        let digits = String(String(sum + 0o1_000_000, radix: 8).dropFirst())
        tar.replaceSubrange((offset + 148)..<(offset + 155), with: "\(digits)\0".utf8)
    }

    /// Gives the bytes in short pieces, as a pipe may.
    static func source(_ bytes: [UInt8]) -> ByteSource {
        var rest: ArraySlice<UInt8> = bytes[...]
        return { (output: inout [UInt8], limit: Int) -> Bool in
            let piece: ArraySlice<UInt8> = rest.prefix(min(limit, 300))
            output += piece
            rest = rest.dropFirst(piece.count)
            return !piece.isEmpty
        }
    }

    func verify(_ tar: [UInt8]) throws(ProofError) -> Verdict {
        try ExportVerifier.verify(Self.source(tar), keys: keys) { _ in }
    }
}
