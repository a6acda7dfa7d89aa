import Bytes
import ImportSuggestions
import JSON
import Testing

@testable import EventFiles

/// A file that was read with the flags of `daybook append`.
struct ImportedFile {
    /// The members of each event: strings unescaped, other values as JSON.
    var events: [[String: String]] = []
    var faults: [String] = []
    var warnings: [String] = []
    var unknown: [String] = []
    var objection: String?
    var altered: AlteredExport?

    var ids: [String] { events.map { $0["unique_id"] ?? "" } }

    init(_ text: String, _ flags: [String] = [], from start: FilePlace? = nil) throws {
        var options = EventFile.Options(
            parameters: parameters + [
                EventParameter("application"), EventParameter("session_view"),
            ])
        var fromLine: UInt64 = 1
        var words: ArraySlice<String> = flags[...]
        while let flag: String = words.popFirst() {
            switch flag {
            case "--columns":
                options.columns = try ColumnNames(words.removeFirst(), options.parameters)
            case "--set": options.constants.append(try EventConstant(words.removeFirst()))
            case "--from-line": fromLine = UInt64(words.removeFirst()) ?? 0
            case "--derive-id": options.derivesID = true
            case "--other-to-notes": options.keepsOtherColumns = true
            default: Issue.record("unknown flag \(flag)")
            }
        }
        var file = EventFile(options, from: start, advisor: .suggestingFlags)
        file.append(Array(text.utf8))
        file.end()
        while let event: FileEvent = try file.next() {
            guard event.line >= fromLine else { continue }
            switch event.content {
            case .event(let bytes): events.append(try Self.members(bytes))
            case .fault(let reason): faults.append("\(event.line) \(reason)")
            }
        }
        (warnings, altered) = (file.warnings, file.alteredExport)
        (unknown, objection) = (file.unknownNames.map(\.name), file.objection)
    }

    private static func members(_ bytes: [UInt8]) throws -> [String: String] {
        var document = JSONDocument()
        try document.parse(bytes.span)
        var members: [String: String] = [:]
        var next: Int? = document.firstChild(of: document.root)
        while let name: Int = next {
            next = document.nextName(after: name, in: document.root)
            let value: Int = document.value(of: name)
            let text: String? = document.string(value, from: bytes.span)
            members[document.string(name, from: bytes.span) ?? ""] =
                text ?? String(decoding: bytes[document[value].range], as: UTF8.self)
        }
        return members
    }
}

/// A table with every cell in quotes.
func table(_ rows: [[String]], separator: String = ",") -> String {
    rows.map { row in
        row.map { "\"\($0.replacing("\"", with: "\"\""))\"" }.joined(separator: separator) + "\n"
    }.joined()
}

extension RandomSource {
    mutating func choose<Element>(_ elements: [Element]) -> Element {
        elements[below(elements.count)]
    }

    mutating func shuffle<Element>(_ elements: [Element]) -> [Element] {
        var left: [Element] = elements
        return elements.map { _ in left.remove(at: below(left.count)) }
    }
}
