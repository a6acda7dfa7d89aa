import Bytes
import Gateway
import Linux
import Records
import Transparency

/// `daybook verify FILE.tar`: whether an export has all events of its period, as they were recorded.
enum ExportCheck {
    /// nil when the file is no tar.
    static func run(_ path: String, _ arguments: Arguments) throws -> ExitCode? {
        guard let reader = try? PeriodReader(path) else { return nil }
        guard let text = arguments.value("key") else {
            throw UsageError("--key is missing: the log's key, as its gateway's /tlog/vkey says it")
        }
        let key = try LogKey(flag: text)
        do {
            StandardStream.output.write(try verify(reader, key))
            return .done
        } catch let defect as PeriodReader.Defect {
            StandardStream.output.write("\(path) proves nothing: \(defect.reason)\n")
            return .refused
        }
    }

    private static func verify(_ reader: PeriodReader, _ key: LogKey) throws -> String {
        let proof = try reader.proof()
        let checkpoint: Checkpoint
        do throws(Checkpoint.Defect) {
            checkpoint = try Checkpoint(note: proof.note, signedBy: key)
        } catch {
            throw PeriodReader.Defect(InclusionProof.Defect.checkpoint(error).reason)
        }
        var hash = TreeHash()
        let root = proof.root(size: checkpoint.root.size, &hash) { reader.nextLeaf(of: proof) }
        if let defect = reader.defect { throw defect }
        guard root == checkpoint.root.hash else {
            throw PeriodReader.Defect("its events are not those that were signed")
        }
        try reader.finish()
        return report(reader, proof, checkpoint)
    }

    private static func report(
        _ reader: PeriodReader, _ proof: RunProof, _ checkpoint: Checkpoint
    ) -> String {
        let coverage =
            proof.count == 0
            ? "it covers no sequence"
            : "none is missing from sequence \(proof.first) to \(proof.first + proof.count - 1)"
        var text = """
            \(Counted.text(reader.eventCount, "event")), and \(coverage)
            log: \(checkpoint.origin), signed with \
            \(Counted.text(Int(clamping: checkpoint.root.size), "event"))

            """
        if let (first, last) = reader.period {
            text += "recorded: \(RFC3339.text(first)) to \(RFC3339.text(last))\n"
        }
        if let before = reader.before {
            text += "the event before them: \(RFC3339.text(before))\n"
        }
        if let behind = reader.behind {
            text += "the event after them: \(RFC3339.text(behind))\n"
        }
        for reason in EvidenceRow.Reason.allCases where reason != .outside {
            guard let count = reader.leftOut[reason] else { continue }
            text += "left out (\(reason.rawValue)): \(count)\n"
        }
        return text + reader.erasures.map { $0 + "\n" }.joined()
    }
}

/// Reads an export that proves its period, one part after the other.
final class PeriodReader {
    struct Defect: Error {
        let reason: String

        init(_ reason: String) { self.reason = reason }
    }

    /// Bytes of one file in it. A part ends behind the rows that fill it.
    private static let fileBytes = 64 * 1_024 * 1_024

    private var input: InputFile
    private var lines: [UInt8] = []
    /// Of the next line.
    private var offset = 0
    private var evidence = EvidenceReader()
    private var sequence: UInt64?
    private(set) var defect: Defect?
    private(set) var eventCount = 0
    /// A line for each erasure among the events.
    private(set) var erasures: [String] = []
    private(set) var leftOut: [EvidenceRow.Reason: Int] = [:]
    /// When the first and the last event of the period were recorded.
    private(set) var period: (Timestamp, Timestamp)?
    private(set) var before: Timestamp?
    private(set) var behind: Timestamp?

    /// Throws when the file is no tar.
    init(_ path: String) throws {
        var input = try InputFile(path)
        var header: [UInt8] = []
        while header.count < TarFile.blockBytes,
            try input.read(into: &header, limit: TarFile.blockBytes - header.count)
        {}
        guard TarFile.read(header.span) != nil else { throw Defect("it is no tar") }
        try input.rewind()
        self.input = input
    }

    func proof() throws -> RunProof {
        while let (name, contents) = try nextFile() {
            guard name == ProofArchive.proofName else { continue }
            if let proof = RunProof(String(decoding: contents, as: UTF8.self)) { return proof }
            break
        }
        throw Defect("it has no \(ProofArchive.proofName)")
    }

    /// The hash of the next leaf of the run; nil at the end and where something is wrong (`defect`).
    func nextLeaf(of proof: RunProof) -> Digest? {
        do {
            while offset == lines.count {
                guard try nextPart() else { throw Defect("it ends too early") }
            }
            let bytes = lines
            let end = bytes.span.lineFeed(from: offset, end: bytes.count)
            let range = offset..<end
            offset = min(end + 1, bytes.count)
            let expected = sequence ?? proof.first
            let found: EvidenceReader.Line
            do throws(EvidenceReader.Defect) {
                found = try evidence.read(bytes.span.extracting(range))
            } catch {
                throw Defect(
                    error == .differs
                        ? "event \(expected) is not what its record says"
                        : "its line for event \(expected) is damaged")
            }
            guard found.sequence.value == expected else {
                throw Defect("event \(expected) is missing")
            }
            sequence = expected + 1
            count(found)
            if found.reason == nil, let erasure = RecordedErasure(bytes[range]) {
                erasures.append(erasure.line)
            }
            return found.leafHash
        } catch {
            defect = error as? Defect ?? Defect("\(error)")
            return nil
        }
    }

    private func count(_ line: EvidenceReader.Line) {
        if line.reason == .outside {
            if period == nil, leftOut.isEmpty, before == nil {
                before = line.recordedAt
            } else {
                behind = line.recordedAt
            }
            return
        }
        period = (period?.0 ?? line.recordedAt, line.recordedAt)
        if let reason = line.reason {
            leftOut[reason, default: 0] += 1
        } else {
            eventCount += 1
        }
    }

    /// Goes on with the next part, whose table must be that of its lines.
    private func nextPart() throws -> Bool {
        guard let (name, contents) = try nextFile(), name.hasSuffix(".ndjson") else { return false }
        guard contents.last ?? 0x0A == 0x0A else {
            throw Defect("the last line of \(name) is cut off")
        }
        guard !Self.hasShortLine(contents.span) else {
            throw Defect("\(Printable.text(name)) has a line that is no event")
        }
        guard let (table, cells) = try nextFile(), table.hasSuffix(".csv"),
            [false, true].contains(where: {
                ProofArchive.table(of: contents.span, ofAdministration: $0) == cells
            })
        else { throw Defect("the table beside \(name) has something else") }
        (lines, offset) = (contents, 0)
        return true
    }

    /// Whether a line is too short to hold a hash. Millions of those would make a huge table.
    private static func hasShortLine(_ lines: Span<UInt8>) -> Bool {
        var start = 0
        while start < lines.count {
            let end = lines.lineFeed(from: start, end: lines.count)
            if end - start < 32 { return true }
            start = end + 1
        }
        return false
    }

    /// Behind the last event there is nothing but what tells of the export.
    func finish() throws {
        guard offset == lines.count, let (name, _) = try nextFile(), name == "manifest.json" else {
            throw Defect("it has more than its proof says")
        }
    }

    private func nextFile() throws -> (String, [UInt8])? {
        let header = try read(TarFile.blockBytes)
        guard let (name, byteCount) = TarFile.read(header.span) else { return nil }
        guard byteCount <= Self.fileBytes else { throw Defect("\(name) is too long") }
        let contents = try read(byteCount)
        _ = try read(TarFile.padding(behind: byteCount))
        return (name, contents)
    }

    private func read(_ count: Int) throws -> [UInt8] {
        var bytes: [UInt8] = []
        while bytes.count < count {
            guard try input.read(into: &bytes, limit: min(count - bytes.count, 1 << 20)) else {
                throw Defect("it ends too early")
            }
        }
        return bytes
    }
}
