// Invariants:
// - every byte of every member is regenerated from signed bytes and compared, or it belongs to a part
//   that the verdict lists as not proven
// - one part of the export is in memory at a time

import Bytes
import Crypto
import ExportFormat
import Records
package import Transparency

/// Verifies a tar export or a receipt (docs/reference/export-format.md).
package struct ExportVerifier {
    /// Which tables follow the lines of each part.
    private enum Layout { case audit, administration, complete }

    /// SHA-256 of the texts that earlier releases put into README.txt.
    private static let earlierReadmes: [String] = [
        "ff93e37b56651cd46ae98b193229972ca93711ff1223594bf92f26b765ce3ca3"
    ]
    /// Bytes of an export's README.txt and proof.txt; a longer one is refused.
    private static let textBytes: Int = 128 * 1_024

    private var tar: TarReader
    private var tally: RunTally
    private var removals: ProvenRemovals
    private var evidence: EvidenceReader = .init()
    /// nil until a member shows it.
    private var layout: Layout?
    private var partCount: Int = 0
    /// Erasures among the run's first and last line.
    private var outerErasureCount: Int = 0
    /// The hashes of the current part that the root has not taken yet, each with its number of leaves.
    private var leaves: ArraySlice<(hash: Digest, count: UInt64)> = []

    private init(_ tar: TarReader, run: Range<UInt64>, root: TreeRoot) {
        self.tar = tar
        tally = RunTally(run: run)
        removals = ProvenRemovals(run: run, root: root)
    }

    /// Reads the whole file. `onErasure` gets a line for each erasure among the events; these are
    /// proven only if the call returns, and may have characters that a terminal must not get.
    package static func verify(
        _ source: @escaping ByteSource, keys: TrustedKeys, onErasure: (String) -> Void
    ) throws(ProofError) -> Verdict {
        var tar = try TarReader(source)
        let readme: [UInt8] = try tar.take(ExportReadme.name, limit: textBytes)
        let proof: RunProof = try parse(try tar.take(ProofArchive.proofName, limit: textBytes))
        let signed: TrustedKeys.Verified = try keys.verify(note: Array(proof.note.utf8))
        let root: TreeRoot = signed.checkpoint.root
        let run: Range<UInt64> = proof.first..<(proof.first + proof.count)
        guard !run.isEmpty else { throw ProofError("its proof covers no event") }
        guard run.upperBound <= root.size else {
            throw ProofError("its proof covers more events than its checkpoint")
        }
        var verifier = ExportVerifier(tar, run: run, root: root)
        try verifier.readRemovals()
        try verifier.readRun(proof, root, onErasure)
        let manifest: ExportManifest = try verifier.readManifest()
        try verifier.tar.finish()
        return Verdict(
            signed: signed, tally: verifier.tally,
            period: try ProvenPeriod(verifier.tally, manifest, treeSize: root.size),
            isReadmeKnown: verifier.knows(readme: readme),
            isReceipt: verifier.layout == .administration && verifier.outerErasureCount == 2)
    }

    /// Only one spelling of each hash and number is accepted.
    private static func parse(_ bytes: [UInt8]) throws(ProofError) -> RunProof {
        guard let proof = RunProof(String(decoding: bytes, as: UTF8.self)),
            proof.text.utf8.elementsEqual(bytes)
        else { throw ProofError("\(ProofArchive.proofName) is damaged") }
        return proof
    }

    private mutating func readRemovals() throws(ProofError) {
        for number in 1... {
            let name: String = MemberLines.name("removals", number, "ndjson")
            guard tar.nextName == name else { return }
            layout = .complete
            try removals.add(try tar.take(name), named: name)
        }
    }

    private mutating func readRun(
        _ proof: RunProof, _ root: TreeRoot, _ onErasure: (String) -> Void
    ) throws(ProofError) {
        var failure: ProofError?
        var hash = TreeHash()
        // A subtree is aligned, so its line is the next one when the walk comes to its root.
        let computed: Digest? = proof.root(size: root.size, &hash) { () -> Digest? in
            fill(&failure, onErasure)
            return leaves.popFirst()?.hash
        } isGiven: { range in
            guard range.lowerBound >= proof.first else { return false }
            fill(&failure, onErasure)
            return leaves.first?.count == range.upperBound - range.lowerBound
        }
        if let failure { throw failure }
        guard computed == root.hash else {
            throw ProofError("its events are not those that were signed")
        }
    }

    private mutating func fill(_ failure: inout ProofError?, _ onErasure: (String) -> Void) {
        guard leaves.isEmpty, failure == nil else { return }
        do throws(ProofError) { try readPart(onErasure) } catch { failure = error }
    }

    /// Reads the lines of the next part and its tables.
    private mutating func readPart(_ onErasure: (String) -> Void) throws(ProofError) {
        guard tar.nextName != "manifest.json" else {
            throw ProofError("event \(tally.next) is missing")
        }
        partCount += 1
        let name: String = MemberLines.name("events", partCount, "ndjson")
        var lines = try MemberLines(try tar.take(name), of: name)
        var hashes: [(hash: Digest, count: UInt64)] = []
        var (audit, administration): ([UInt8], [UInt8]) = ([], [])
        while !lines.isAtEnd {
            let text: [UInt8] = lines.next() + [0x0A]
            let line: EvidenceReader.Line = try read(text)
            try tally.add(line, removals)
            hashes.append((line.leafHash, line.subtreeCount ?? 1))
            if line.record?.resource == .auditEvent { audit += text }
            if line.record?.resource == .administration { administration += text }
            guard let erasure = ErasureLine.text(of: line) else { continue }
            onErasure(erasure)
            if line.sequence.value == tally.run.lowerBound || tally.next == tally.run.upperBound {
                outerErasureCount += 1
            }
        }
        try readTables(audit: audit, administration: administration)
        leaves = hashes[...]
    }

    private mutating func read(_ text: [UInt8]) throws(ProofError) -> EvidenceReader.Line {
        do {
            return try evidence.read(text.span.extracting(0..<(text.count - 1)))
        } catch {
            throw ProofError(
                error == .differs
                    ? "event \(tally.next) is not what its record says"
                    : "its line for event \(tally.next) is damaged")
        }
    }

    private mutating func readTables(audit: [UInt8], administration: [UInt8]) throws(ProofError) {
        let name: String = MemberLines.name("events", partCount, "csv")
        let secondName: String = MemberLines.name("administration", partCount, "csv")
        let table: [UInt8] = try tar.take(name)
        let auditTable: [UInt8] = ProofArchive.table(of: audit.span, ofAdministration: false)
        let otherTable: [UInt8] = ProofArchive.table(
            of: administration.span, ofAdministration: true)
        if layout == nil, tar.nextName == secondName { layout = .complete }
        let found: Layout = layout ?? (table == otherTable ? .administration : .audit)
        layout = found
        let isRight: Bool =
            switch found {
            case .audit: table == auditTable && administration.isEmpty
            case .administration: table == otherTable && audit.isEmpty
            case .complete: table == auditTable
            }
        guard isRight else { throw ProofError("\(name) is not the table of its events") }
        guard found == .complete else { return }
        guard try tar.take(secondName) == otherTable else {
            throw ProofError("\(secondName) is not the table of its events")
        }
        guard tally.leftOut[.other] == nil, tally.leftOut[.administration] == nil,
            tally.unsignedTimeCount == 0, tally.writerNameCount == 0
        else { throw ProofError("it has a line that no complete export has") }
    }

    private mutating func readManifest() throws(ProofError) -> ExportManifest {
        let bytes: [UInt8] = try tar.take("manifest.json", limit: ExportManifest.byteLimit)
        guard let manifest = ExportManifest(bytes) else {
            throw ProofError("manifest.json is damaged")
        }
        guard
            manifest.hasCounts(
                events: tally.eventCount, leftOut: tally.leftOut, parts: partCount,
                isComplete: layout == .complete)
        else { throw ProofError("the counts in manifest.json are not those of its events") }
        return manifest
    }

    private func knows(readme: [UInt8]) -> Bool {
        let text: String = layout == .complete ? ExportReadme.complete : ExportReadme.standard
        return [text, text + ExportReadme.expiry].contains { readme.elementsEqual($0.utf8) }
            || layout != .complete
                && Self.earlierReadmes.contains(Hex.encode(SHA256().hash(readme)))
    }
}
