import Bytes
import JSON

/// Wraps rows, as nodes write them, in CloudEvents (version 1.0.2). `source` and `id` together name an event
/// for ever, so that receivers can drop what comes twice.
package struct CloudEventWriter: Sendable {
    /// Digits of the extension `sequence`, so that it sorts as text.
    private static let sequenceDigits = 19

    /// With quotes.
    private let source: [UInt8]
    private var document = JSONDocument()

    package init(cluster: Identifier) {
        source = Array("\"urn:daybook:cluster:\(cluster)\"".utf8)
    }

    package mutating func append(_ row: Range<Int>, of bytes: Span<UInt8>, to output: inout [UInt8])
    {
        let whole = bytes.extracting(row)
        let sequence = whole.extracting(RowSequence(whole).digits)
        // Without it the event has what CloudEvents demand, and no more.
        let isRead = (try? document.parse(bytes, in: row)) != nil
        let isEvent = member("action", bytes, isRead) == nil
        let subject = member(isEvent ? "unique_id" : "subject", bytes, isRead)
        JSONWriter.appendRaw("{\"specversion\":\"1.0\",\"id\":\"", to: &output)
        output.append(sequence)
        JSONWriter.appendRaw("\",\"source\":", to: &output)
        output += source
        JSONWriter.appendRaw(",\"type\":\"dev.daybook.", to: &output)
        JSONWriter.appendRaw(kind(isEvent, bytes, isRead), to: &output)
        output.append(UInt8(ascii: "\""))
        append(",\"subject\":", subject, bytes, to: &output)
        append(",\"time\":", member("recorded_at", bytes, isRead), bytes, to: &output)
        JSONWriter.appendRaw(
            ",\"datacontenttype\":\"application/json\",\"sequence\":\"", to: &output)
        output += repeatElement(UInt8(ascii: "0"), count: Self.sequenceDigits - sequence.count)
        output.append(sequence)
        output.append(UInt8(ascii: "\""))
        if isEvent { append(",\"partitionkey\":", subject, bytes, to: &output) }
        if let writer = member("written_by", bytes, isRead) {
            let isUser =
                Writer.user(bytes, writer.lowerBound + 1..<writer.upperBound - 1) != nil
            JSONWriter.appendRaw(",\"authtype\":", to: &output)
            JSONWriter.appendRaw(isUser ? "\"app_user\"" : "\"api_key\"", to: &output)
            append(",\"authid\":", writer, bytes, to: &output)
        }
        JSONWriter.appendRaw(",\"data\":", to: &output)
        output.append(bytes.extracting(row))
        output.append(UInt8(ascii: "}"))
    }

    private func kind(_ isEvent: Bool, _ bytes: Span<UInt8>, _ isRead: Bool) -> StaticString {
        guard isEvent else { return "administration.recorded.v1" }
        if member("removal", bytes, isRead) != nil { return "removal.v1" }
        if member("restart", bytes, isRead) != nil { return "restart.v1" }
        if member("erased", bytes, isRead) != nil { return "event.erased.v1" }
        if member("expired", bytes, isRead) != nil { return "event.expired.v1" }
        return member("compacted", bytes, isRead) == nil
            ? "event.recorded.v1" : "event.compacted.v1"
    }

    /// The member's value as it stands there; nil for an empty text, which no attribute may be.
    private func member(
        _ name: StaticString, _ bytes: Span<UInt8>, _ isRead: Bool
    ) -> Range<Int>? {
        guard isRead, let node = document.member(name, of: document.root, in: bytes) else {
            return nil
        }
        let range = document[node].range
        return range.count > 2 ? range : nil
    }

    private func append(
        _ name: StaticString, _ value: Range<Int>?, _ bytes: Span<UInt8>, to output: inout [UInt8]
    ) {
        guard let value else { return }
        JSONWriter.appendRaw(name, to: &output)
        output.append(bytes.extracting(value))
    }
}
