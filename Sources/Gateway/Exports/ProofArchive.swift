import Bytes
import JSON
import Records

/// The tar of an export that proves its period. A tar says how long a file is before it has it, so the events come in
/// parts that are held until they are full.
package struct ProofArchive: Sendable {
    /// Bytes of lines of a part, at least, but for the last.
    static let partBytes = 4 * 1_024 * 1_024
    package static let proofName = "proof.txt"

    /// What is told of the export, which nothing proves.
    struct Origin: Sendable {
        let version: String
        let madeAt: Timestamp
        let madeBy: String
        /// A JSON object.
        let request: [UInt8]
    }

    private let origin: Origin
    private let ofAdministration: Bool
    private let proof: [UInt8]
    private var hasBegun = false
    private var lines: [UInt8] = []
    private var sheet: EventExport
    private var table: [UInt8] = []
    private var partCount = 0
    private var eventCount: UInt64 = 0
    private var leftOut: [EvidenceRow.Reason: UInt64] = [:]

    init(_ origin: Origin, ofAdministration: Bool, proof: [UInt8]) {
        self.origin = origin
        self.ofAdministration = ofAdministration
        self.proof = proof
        sheet = EventExport(.csv, ofAdministration: ofAdministration)
    }

    /// Bytes that wait for the end of their part.
    var heldBytes: Int { lines.count + table.count }

    /// Takes lines of `EvidenceRow`, each ended by a line feed.
    mutating func append(_ rows: Span<UInt8>, to output: inout [UInt8]) {
        begin(&output)
        var start = 0
        while start < rows.count {
            let end = min(rows.lineFeed(from: start, end: rows.count) + 1, rows.count)
            let line = rows.extracting(start..<end)
            lines.append(line)
            if let reason = Self.reason(line) {
                leftOut[reason, default: 0] += 1
            } else {
                eventCount += 1
                sheet.append(line, to: &table)
            }
            start = end
        }
        if lines.count >= Self.partBytes { endPart(&output) }
    }

    private static func reason(_ line: Span<UInt8>) -> EvidenceRow.Reason? {
        let opening = Array("{\"left_out\":\"".utf8)
        guard line.count > opening.count, line.equals(opening.span, in: 0..<opening.count) else {
            return nil
        }
        let word = line.copy(opening.count..<line.count).prefix { $0 != UInt8(ascii: "\"") }
        return EvidenceRow.Reason(rawValue: String(decoding: word, as: UTF8.self))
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
        let seconds = UInt64(max(0, origin.madeAt.microseconds / 1_000_000))
        TarFile.append(contents, named: name, modified: seconds, to: &output)
    }

    private mutating func begin(_ output: inout [UInt8]) {
        guard !hasBegun else { return }
        hasBegun = true
        append(Array(ExportReadme.standard.utf8), named: ExportReadme.name, to: &output)
        append(proof, named: Self.proofName, to: &output)
    }

    private mutating func endPart(_ output: inout [UInt8]) {
        partCount += 1
        let name = "events-" + String(repeating: "0", count: max(0, 5 - "\(partCount)".count))
        sheet.finish(&table)
        append(lines, named: "\(name)\(partCount).ndjson", to: &output)
        append(table, named: "\(name)\(partCount).csv", to: &output)
        (lines, table) = ([], [])
        sheet = EventExport(.csv, ofAdministration: ofAdministration)
    }

    mutating func finish(_ output: inout [UInt8]) {
        begin(&output)
        if !lines.isEmpty { endPart(&output) }
        append(manifest, named: "manifest.json", to: &output)
        TarFile.end(&output)
    }

    private var manifest: [UInt8] {
        var bytes: [UInt8] = []
        var object = JSONObjectWriter(to: &bytes)
        object.member("made_at", RFC3339.text(origin.madeAt), to: &bytes)
        object.member("made_by", origin.madeBy, to: &bytes)
        object.member("version", origin.version, to: &bytes)
        object.name("request", to: &bytes)
        bytes += origin.request
        object.member("events", eventCount, to: &bytes)
        object.name("left_out", to: &bytes)
        var counts = JSONObjectWriter(to: &bytes)
        for reason in EvidenceRow.Reason.allCases {
            counts.name(reason.rawValue, to: &bytes)
            JSONWriter.append(leftOut[reason] ?? 0, to: &bytes)
        }
        counts.close(to: &bytes)
        object.member("parts", UInt64(partCount), to: &bytes)
        object.close(to: &bytes)
        return bytes + [0x0A]
    }
}
