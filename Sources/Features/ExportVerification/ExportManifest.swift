import Bytes
import ExportFormat
import JSON
package import Records

/// `manifest.json` of an export. Nobody signs it, so it proves nothing: it only must not contradict
/// the lines, and it says which ends the export should have.
package struct ExportManifest: Sendable {
    /// Bytes of an export's manifest; a longer one is refused. Its request comes from one URL.
    static let byteLimit: Int = 1_024 * 1_024

    /// The values of the request by the bytes of their names.
    private var request: [[UInt8]: String] = [:]
    /// The manifest's unparsed bytes after the request.
    private var counts: [UInt8] = []
    private(set) var from: UInt64?
    private(set) var until: UInt64?
    let madeAt: Timestamp
    /// The periods that a wrong clock has misdated.
    private(set) var misdated: [ClosedRange<Timestamp>] = []

    /// nil unless it has the members that a gateway writes, in their order. No gateway accepts a
    /// repeated parameter.
    package init?(_ bytes: [UInt8]) {
        var scanner = ManifestScanner(rest: bytes[...])
        guard scanner.take("{\"made_at\":"), let time = scanner.string().flatMap(RFC3339.timestamp),
            scanner.take(",\"made_by\":"), scanner.string() != nil,
            scanner.take(",\"version\":"), scanner.string() != nil, scanner.take(",\"request\":{")
        else { return nil }
        madeAt = time
        while !scanner.take("}") {
            guard request.isEmpty || scanner.take(","), let name = scanner.string(),
                scanner.take(":"), let value = scanner.string()
            else { return nil }
            let earlier = request.updateValue(value, forKey: Array(name.utf8))
            // Releases up to 0.6.0 wrote an empty `query_time`, and then their own.
            guard earlier == nil || (name, earlier) == ("query_time", "") else { return nil }
        }
        counts = Array(scanner.rest)
        guard let periods = MisdatedPeriods.periods(value(MisdatedPeriods.name) ?? "") else {
            return nil
        }
        misdated = periods
        from = value("from").flatMap(Self.sequence)
        until = value("until").flatMap(Self.sequence)
        guard (from == nil) == (value("from") == nil), (until == nil) == (value("until") == nil)
        else { return nil }
    }

    /// The earliest and the latest moment that `recorded_since` can mean.
    var recordedSince: ClosedRange<Timestamp>? { value("recorded_since").map(Self.moments) }
    /// The same for `recorded_until`.
    var recordedUntil: ClosedRange<Timestamp>? { value("recorded_until").map(Self.moments) }

    /// Whether the rest of the file is what a gateway writes for these numbers.
    package func hasCounts(
        events: UInt64, leftOut: [EvidenceRow.Reason: UInt64], parts: Int, isComplete: Bool
    ) -> Bool {
        let labels: [String] = EvidenceRow.Reason.listed(for: leftOut).map {
            "\"\($0.rawValue)\":\(leftOut[$0] ?? 0)"
        }
        let expected: String =
            ",\"events\":\(events),\"left_out\":{\(labels.joined(separator: ","))},"
            + "\"parts\":\(parts)\(isComplete ? ",\"complete\":true" : "")}\n"
        return counts.elementsEqual(expected.utf8)
    }

    private func value(_ name: String) -> String? {
        request[Array(name.utf8)].flatMap { $0.isEmpty ? nil : $0 }
    }

    private static func sequence(_ text: String) -> UInt64? {
        text.utf8.allSatisfy { (0x30...0x39).contains($0) } ? UInt64(text) : nil
    }

    /// The gateway read a time without a zone in that of the reader's application, which the file
    /// does not name. Its date still narrows it down: no zone is more than 26 hours from UTC.
    private static func moments(_ text: String) -> ClosedRange<Timestamp> {
        if let exact = ExactTime.timestamp(Array(text.utf8)) { return exact...exact }
        guard let day = ExactTime.midnight(Array(text.utf8.prefix(10))) else {
            return Timestamp(microseconds: .min)...Timestamp(microseconds: .max)
        }
        let hour: Int = 3_600_000_000
        return day.advanced(byMicroseconds: -26 * hour)...day.advanced(byMicroseconds: 50 * hour)
    }
}

/// Reads a manifest from left to right.
private struct ManifestScanner {
    var rest: ArraySlice<UInt8>
    var document: JSONDocument = .init()

    mutating func take(_ text: String) -> Bool {
        guard rest.starts(with: text.utf8) else { return false }
        rest = rest.dropFirst(text.utf8.count)
        return true
    }

    mutating func string() -> String? {
        guard rest.first == UInt8(ascii: "\"") else { return nil }
        var end: Int = rest.startIndex + 1
        while end < rest.endIndex, rest[end] != UInt8(ascii: "\"") {
            end += rest[end] == UInt8(ascii: "\\") ? 2 : 1
        }
        guard end < rest.endIndex else { return nil }
        let literal: [UInt8] = Array(rest[...end])
        rest = rest[(end + 1)...]
        guard (try? document.parse(literal.span)) != nil else { return nil }
        return document.string(document.root, from: literal.span)
    }
}
