import Bytes
import JSON
import Records

/// The line by which a verdict tells of an erasure.
enum ErasureLine {
    /// From signed bytes alone; nil unless the event is the log's own record of an erasure.
    static func text(of line: EvidenceReader.Line) -> String? {
        guard let record = line.record, let notes = record.notes,
            let erased = RemovalRecord.erasedSequences(
                of: record, in: line.bytes.span, sequence: line.sequence)
        else { return nil }
        let events: String = erased.map { " \($0.value)" }.joined(separator: ",")
        let writer = String(decoding: line.bytes[record.writtenBy], as: UTF8.self)
        let noun: String = erased.count == 1 ? "event" : "events"
        return "erased: \(erased.isEmpty ? "no named event" : noun + events) "
            + "at \(RFC3339.text(line.recordedAt)) by \(writer): "
            + (reason(in: Array(line.bytes[notes])) ?? "-")
    }

    private static func reason(in details: [UInt8]) -> String? {
        var document = JSONDocument()
        guard (try? document.parse(details.span)) != nil,
            let node = document.member("reason", of: document.root, in: details.span)
        else { return nil }
        return document.string(node, from: details.span)
    }
}
