import Bytes
import ImportSuggestions
import Testing

@testable import EventFiles

/// The parameters that an event may have, as in the gateway's route table.
let parameters = [
    EventParameter("unique_id", isRequired: true), EventParameter("script_name", isRequired: true),
    EventParameter("host_name", isRequired: true), EventParameter("file_name", isRequired: true),
    EventParameter("start_time", isRequired: true), EventParameter("stop_time"),
    EventParameter("notes", .values), EventParameter("updated_in"),
    EventParameter("expected_revision", .number), EventParameter("token"),
]

/// Reads a file, and keeps its events, faults and unknown names.
struct ReadFile {
    /// `LINE CONTENT`; of faults `LINE ! REASON`.
    var lines: [String] = []
    var unknown: [String] = []
    var events: [FileEvent] = []
    var summary = ""

    /// `step`: bytes that come at once. `isPipe`: nothing more comes for a while behind each piece, and the
    /// end does not come.
    init(
        _ bytes: [UInt8], step: Int = .max, isPipe: Bool = false, from place: FilePlace? = nil,
        _ change: (inout EventFile.Options) -> Void = { _ in }
    ) throws {
        var options = EventFile.Options(parameters: parameters)
        change(&options)
        var file = EventFile(options, from: place, advisor: .suggestingFlags)
        var rest = bytes[...]
        while !rest.isEmpty {
            file.append(Array(rest.prefix(step)))
            rest = rest.dropFirst(step)
            try take(&file, judgesNow: step < bytes.count)
        }
        guard !isPipe else { return }
        file.end()
        try take(&file)
    }

    init(_ text: String, _ change: (inout EventFile.Options) -> Void = { _ in }) throws {
        try self.init(Array(text.utf8), change)
    }

    private mutating func take(_ file: inout EventFile, judgesNow: Bool = false) throws {
        while let event = try file.next() ?? file.next(judgesNow: judgesNow && file.hasLine) {
            events.append(event)
            switch event.content {
            case .event(let content):
                lines.append("\(event.line) \(String(decoding: content, as: UTF8.self))")
            case .fault(let reason): lines.append("\(event.line) ! \(reason)")
            }
        }
        unknown = file.unknownNames.map { "\($0.line) \($0.name)" }
        summary = file.summary
    }
}

/// Why nothing can be read.
func refusal(
    _ bytes: [UInt8], _ change: (inout EventFile.Options) -> Void = { _ in }
) -> String? {
    do {
        _ = try ReadFile(bytes, change)
        return nil
    } catch {
        return "\(error)"
    }
}

extension String {
    func utf16(isBigEndian: Bool = false) -> [UInt8] {
        utf16.flatMap { unit -> [UInt8] in
            let (high, low) = (UInt8(unit >> 8), UInt8(unit & 0xFF))
            return isBigEndian ? [high, low] : [low, high]
        }
    }
}
