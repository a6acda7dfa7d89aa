import Bytes
import JSON
package import Records
import Tar

/// The tar of an export that proves its period. A tar says how long a file is before it has it, so the events come in
/// parts that are held until they are full.
package struct ProofArchive: Sendable {
    /// Bytes of lines of a part, at least, but for the last.
    static let partBytes = 4 * 1_024 * 1_024
    /// A part also ends after so many sequences, so that a reader of few events does not time out.
    static let partSequences: UInt64 = 1 << 20
    package static let proofName = "proof.txt"

    /// Metadata about the export, which no proof covers.
    package struct Origin: Sendable {
        let version: String
        let madeAt: Timestamp
        let madeBy: String
        /// A JSON object.
        let request: [UInt8]

        package init(version: String, madeAt: Timestamp, madeBy: String, request: [UInt8]) {
            self.version = version
            self.madeAt = madeAt
            self.madeBy = madeBy
            self.request = request
        }
    }

    private let origin: Origin
    private let ofAdministration: Bool
    private let proof: [UInt8]
    /// The sequences that `proof` is about, and the first one that has no line yet.
    private let run: Range<UInt64>
    private var next: UInt64
    /// Whether README.txt explains expired lines.
    package var mentionsExpiry: Bool = false
    private var hasBegun = false
    private var lines: [UInt8] = []
    private var stretch: OtherStretch = .init()
    /// The first sequence of the current part.
    private var partStart: UInt64
    private var sheet: EventExport
    private var table: [UInt8] = []
    private var partCount = 0
    private var eventCount: UInt64 = 0
    private var leftOut: [EvidenceRow.Reason: UInt64] = [:]
    /// Only a complete export has these, and a second table for administrative events.
    private var removals: RemovalProofs?
    private var administrationSheet: EventExport = EventExport.proofTable(ofAdministration: true)
    private var administrationTable: [UInt8] = []
    /// An event that was removed after `removals` were collected, or pruned after the run was
    /// chosen. The tar cannot be finished then.
    package private(set) var unproven: Sequence?

    package init(
        _ origin: Origin, ofAdministration: Bool, proof: [UInt8], run: Range<UInt64> = 0..<0,
        removals: RemovalProofs? = nil
    ) {
        self.run = run
        (next, partStart) = (run.lowerBound, run.lowerBound)
        self.removals = removals
        self.origin = origin
        self.ofAdministration = ofAdministration
        self.proof = proof
        sheet = EventExport.proofTable(ofAdministration: ofAdministration)
    }

    /// Bytes that wait for the end of their part.
    package var heldBytes: Int {
        lines.count + table.count + administrationTable.count + (removals?.heldBytes ?? 0)
    }

    package var isComplete: Bool { removals != nil }

    /// Takes lines of `EvidenceRow`, each ended by a line feed.
    package mutating func append(_ rows: Span<UInt8>, to output: inout [UInt8]) {
        begin(&output)
        var start = 0
        while start < rows.count {
            let end = min(rows.lineFeed(from: start, end: rows.count) + 1, rows.count)
            let line = rows.extracting(start..<end)
            start = end
            let reason: EvidenceRow.Reason? = Self.reason(line)
            if reason == .other, !isComplete, let entry = Self.leafEntry(line) {
                stretch.append(entry, of: Sequence(next))
                leftOut[.other, default: 0] += 1
                next += 1
                continue
            }
            stretch.finish(&lines)
            if let reason {
                if let subtree = Self.subtree(line) {
                    append(subtree: line, subtree)
                } else {
                    append(leftOut: line, reason)
                }
            } else {
                append(event: line)
            }
        }
        if lines.count >= Self.partBytes || next - partStart >= Self.partSequences {
            endPart(&output)
        }
    }

    private mutating func append(event line: Span<UInt8>) {
        lines.append(line)
        eventCount += 1
        next += 1
        let opening: [UInt8] = Self.administrationOpening
        if isComplete, line.count > opening.count, line.equals(opening.span, in: 0..<opening.count)
        {
            administrationSheet.append(line, to: &administrationTable)
        } else {
            sheet.append(line, to: &table)
        }
    }

    /// A complete export gives the reason that its records prove: a compacted event may have been
    /// erased since they were collected.
    private mutating func append(leftOut line: Span<UInt8>, _ stated: EvidenceRow.Reason) {
        var reason: EvidenceRow.Reason = stated
        if let removals {
            let sequence = Sequence(RowSequence(line).value)
            guard let proven = removals.reason(for: sequence),
                (proven == .outside) == (stated == .outside)
            else {
                unproven = unproven ?? sequence
                return
            }
            reason = proven
        }
        leftOut[reason, default: 0] += 1
        next += 1
        lines += Self.leftOutOpening
        lines += reason.rawValue.utf8
        lines.append(
            line.extracting((Self.leftOutOpening.count + stated.rawValue.utf8.count)..<line.count))
    }

    /// An expiry during the export may have joined events that have a line with others, or taken the
    /// leaf that shows where the period begins.
    private mutating func append(subtree line: Span<UInt8>, _ leaves: Range<UInt64>) {
        guard leaves.lowerBound == next, leaves.upperBound <= run.upperBound,
            next > run.lowerBound || next == 0, removals?.provesExpiry(of: leaves) ?? true
        else {
            unproven = unproven ?? Sequence(next)
            return
        }
        leftOut[.expired, default: 0] += leaves.upperBound - leaves.lowerBound
        next = leaves.upperBound
        lines.append(line)
    }

    /// The sequences of a left-out line that has a subtree; nil for one with a leaf.
    private static func subtree(_ line: Span<UInt8>) -> Range<UInt64>? {
        let first = RowSequence(line)
        let start: Int = first.digits.upperBound + countOpening.count
        let opening: [UInt8] = countOpening
        guard start < line.count,
            line.equals(opening.span, in: first.digits.upperBound..<start)
        else { return nil }
        let digits: ArraySlice<UInt8> = line.copy(start..<line.count).prefix {
            $0 != UInt8(ascii: ",")
        }
        let count = UInt64(UInt16(String(decoding: digits, as: UTF8.self)) ?? 0)
        return first.value..<max(first.value, first.value &+ count)
    }

    /// The leaf entry of a left-out line, which ends with 68 characters of Base64, `"}` and a line feed.
    private static func leafEntry(_ line: Span<UInt8>) -> [UInt8]? {
        let entry: [UInt8]? = Base64.decode(line.extracting(last: 71).extracting(droppingLast: 3))
        return entry?.count == Leaf.entryByteCount ? entry : nil
    }

    private static let countOpening: [UInt8] = Array(",\"count\":".utf8)
    private static let leftOutOpening: [UInt8] = Array("{\"left_out\":\"".utf8)
    private static let reasonOpenings: [(reason: EvidenceRow.Reason, bytes: [UInt8])] =
        EvidenceRow.Reason.allCases.map { ($0, leftOutOpening + "\($0.rawValue)\"".utf8) }
    private static let administrationOpening: [UInt8] = Array("{\"action\":".utf8)

    private static func reason(_ line: Span<UInt8>) -> EvidenceRow.Reason? {
        let opening = leftOutOpening
        guard line.count > opening.count, line.equals(opening.span, in: 0..<opening.count) else {
            return nil
        }
        return reasonOpenings.first {
            line.count > $0.bytes.count && line.equals($0.bytes.span, in: 0..<$0.bytes.count)
        }?.reason
    }

    /// The table of a part's lines, as a person reads them.
    package static func table(of lines: Span<UInt8>, ofAdministration: Bool) -> [UInt8] {
        var archive = ProofArchive(
            Origin(version: "", madeAt: .absent, madeBy: "", request: []),
            ofAdministration: ofAdministration, proof: [])
        archive.hasBegun = true
        var output: [UInt8] = []
        var start = 0
        while start < lines.count {
            let end = min(lines.lineFeed(from: start, end: lines.count) + 1, lines.count)
            let line = lines.extracting(start..<end)
            if reason(line) == nil { archive.sheet.append(line, to: &output) }
            start = end
        }
        archive.sheet.finish(&output)
        return output
    }

    // MARK: Files

    private func append(_ contents: [UInt8], named name: String, to output: inout [UInt8]) {
        TarWriter(modifiedSeconds: origin.madeAt.microseconds / 1_000_000)
            .append(contents, named: name, mode: 0o644, to: &output)
    }

    private mutating func begin(_ output: inout [UInt8]) {
        guard !hasBegun else { return }
        hasBegun = true
        var readme: String = isComplete ? ExportReadme.complete : ExportReadme.standard
        if mentionsExpiry { readme += ExportReadme.expiry }
        append(Array(readme.utf8), named: ExportReadme.name, to: &output)
        append(proof, named: Self.proofName, to: &output)
        let parts: [[UInt8]] = removals?.takeParts(partBytes: Self.partBytes) ?? []
        for (index, part) in parts.enumerated() {
            append(part, named: "removals-\(Self.padded(index + 1)).ndjson", to: &output)
        }
    }

    private static func padded(_ number: Int) -> String {
        String(repeating: "0", count: max(0, 5 - "\(number)".count)) + "\(number)"
    }

    private mutating func endPart(_ output: inout [UInt8]) {
        stretch.finish(&lines)
        guard !lines.isEmpty else { return }
        partStart = next
        partCount += 1
        let number: String = Self.padded(partCount)
        sheet.finish(&table)
        append(lines, named: "events-\(number).ndjson", to: &output)
        append(table, named: "events-\(number).csv", to: &output)
        (lines, table) = ([], [])
        sheet = EventExport.proofTable(ofAdministration: ofAdministration)
        guard isComplete else { return }
        administrationSheet.finish(&administrationTable)
        append(administrationTable, named: "administration-\(number).csv", to: &output)
        administrationTable = []
        administrationSheet = EventExport.proofTable(ofAdministration: true)
    }

    package mutating func finish(_ output: inout [UInt8]) {
        begin(&output)
        endPart(&output)
        append(manifest, named: "manifest.json", to: &output)
        output += TarWriter.end
    }

    private var manifest: [UInt8] {
        var counts: JSONObject = [:]
        for reason in EvidenceRow.Reason.listed(for: leftOut) {
            counts.add(reason.rawValue, leftOut[reason] ?? 0)
        }
        return JSONObject([
            "made_at": origin.madeAt, "made_by": origin.madeBy, "version": origin.version,
            "request": RawJSON(origin.request), "events": eventCount, "left_out": counts,
            "parts": partCount, "complete": isComplete ? true : nil,
        ]).jsonLine
    }
}
