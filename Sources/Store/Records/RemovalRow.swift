import Bytes
import JSON

/// The rows that tell a reader to delete events from its copy, or to build the copy again.
package enum RemovalRow {
    package enum Kind: Sendable {
        case removal, restart
    }

    package enum Reason: String, Sendable {
        case erased, expired, compacted, damaged
    }

    /// The reason why no removal row can correct a copy. The raw value is stored.
    package enum RestartReason: String, Sendable {
        case restored
        case outputsLost = "outputs-lost"
        /// Earlier revisions may have become current, and removal records may be lost.
        case damaged
        /// A step removed events without listing them.
        case unlisted
    }

    /// Appends a removal row and a line feed.
    package static func append(
        _ reason: Reason, _ ranges: [ClosedRange<Sequence>], sequence: Sequence,
        recordedAt: Timestamp, to output: inout [UInt8]
    ) {
        appendStart(sequence, recordedAt, to: &output)
        output += #""removal":{"reason":"\#(reason.rawValue)","sequences":"#.utf8
        var array = JSONArrayWriter(to: &output)
        for range in ranges {
            array.element(to: &output)
            output += "[\(range.lowerBound.value),\(range.upperBound.value)]".utf8
        }
        array.close(to: &output)
        JSONWriter.appendRaw("}}\n", to: &output)
    }

    /// Appends a restart row and a line feed.
    package static func append(
        restart reason: RestartReason, sequence: Sequence, recordedAt: Timestamp,
        to output: inout [UInt8]
    ) {
        appendStart(sequence, recordedAt, to: &output)
        output += #""restart":{"reason":"\#(reason.rawValue)"}}\#n"#.utf8
    }

    private static func appendStart(
        _ sequence: Sequence, _ recordedAt: Timestamp, to output: inout [UInt8]
    ) {
        output += #"{"sequence":\#(sequence.value),"recorded_at":""#.utf8
        RFC3339.append(recordedAt, to: &output)
        JSONWriter.appendRaw("\",", to: &output)
    }

    /// nil for any other row.
    package static func kind(ofRow row: Span<UInt8>) -> Kind? {
        guard has(#"{"sequence":"#, at: 0, in: row) else { return nil }
        var commas = 0
        for offset in row.indices where row[offset] == UInt8(ascii: ",") {
            commas += 1
            guard commas == 2 else { continue }
            if has(#","removal":{"#, at: offset, in: row) { return .removal }
            return has(#","restart":{"#, at: offset, in: row) ? .restart : nil
        }
        return nil
    }

    private static func has(_ text: String, at start: Int, in row: Span<UInt8>) -> Bool {
        guard text.utf8.count <= row.count - start else { return false }
        for (offset, byte) in text.utf8.enumerated() where row[start + offset] != byte {
            return false
        }
        return true
    }
}
