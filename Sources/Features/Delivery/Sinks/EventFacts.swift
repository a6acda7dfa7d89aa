import Bytes
import JSON
import Records
import Times

/// Extracts the fields of an event's row, for receivers that need them separately.
struct EventFacts {
    private static let notesName = ",\"notes\":"

    private var document = JSONDocument()
    private var isRead = false

    /// Parses a row. If it is malformed, all its fields are absent.
    mutating func read(_ row: Range<Int>, of bytes: Span<UInt8>) {
        isRead = (try? document.parse(bytes, in: row)) != nil
    }

    /// The value as it stands there.
    func raw(_ name: StaticString, _ bytes: Span<UInt8>) -> Range<Int>? {
        guard isRead else { return nil }
        return document.member(name, of: document.root, in: bytes).map { document[$0].range }
    }

    /// The text of a member; nil where there is none.
    func text(_ name: StaticString, _ bytes: Span<UInt8>) -> String? {
        guard isRead else { return nil }
        return document.member(name, of: document.root, in: bytes).flatMap {
            document.string($0, from: bytes)
        }
    }

    func integer(_ name: StaticString, _ bytes: Span<UInt8>) -> Int64? {
        guard isRead else { return nil }
        return document.member(name, of: document.root, in: bytes).flatMap {
            document.integer($0, from: bytes)
        }
    }

    /// When it was recorded: the time of an event everywhere. A start is the sender's claim, and a stop may come
    /// hours behind it, when no watch over the last minutes would see it.
    func recordedAt(_ bytes: Span<UInt8>) -> Timestamp {
        guard let range = raw("recorded_at", bytes), range.count > 2,
            let time = try? WrittenTime(bytes, range.lowerBound + 1..<range.upperBound - 1)
        else { return .absent }
        return (try? TimeReading().moment(time)) ?? .absent
    }

    func hasFailed(_ bytes: Span<UInt8>) -> Bool { text("outcome", bytes) == "failed" }

    /// A human-readable summary of the event.
    func sentence(_ bytes: Span<UInt8>) -> String {
        if let action = text("action", bytes) {
            return [action, text("subject", bytes) ?? ""].filter { !$0.isEmpty }
                .joined(separator: " ")
        }
        guard let script = text("script_name", bytes) else { return "an event that is gone" }
        let place =
            "\(script) on \(text("host_name", bytes) ?? "") in \(text("file_name", bytes) ?? "")"
        let hasEnded: Bool = text("stop_time", bytes) != nil || text("outcome", bytes) == "ok"
        let verb: String = hasFailed(bytes) ? "failed" : hasEnded ? "finished" : "began"
        guard hasEnded, let duration = raw("duration_seconds", bytes) else {
            return "\(place): \(verb)"
        }
        return "\(place): \(verb) after \(String(decoding: bytes.copy(duration), as: UTF8.self)) s"
    }

    /// The rows without the notes of events.
    mutating func withoutNotes(_ rows: Span<UInt8>) -> [UInt8] {
        var output: [UInt8] = []
        for line in SinkEncoder.lines(of: rows) {
            read(line, of: rows)
            var start = line.lowerBound
            if let notes = raw("notes", rows) {
                output.append(rows.extracting(start..<notes.lowerBound - Self.notesName.utf8.count))
                start = notes.upperBound
            }
            output.append(rows.extracting(start..<line.upperBound))
            output.append(0x0A)
        }
        return output
    }
}
