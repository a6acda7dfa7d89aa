import Bytes
import JSON
import Times

/// Events of JSON text: objects one after the other, each on one line or over several, alone, in
/// arrays or under keys.
///
/// An object that is too long or not well-formed is reported with its line, and reading continues
/// after it (`SkippedText`).
struct JSONEvents {
    private enum Next { case object, nothing, unknown, other }

    /// Text that is being skipped, where it began and what is wrong with it.
    private struct Skip {
        var text: SkippedText
        let start: FilePlace
        let reason: String
    }

    /// How far to look for the end of an event's line. An event does not wait for more.
    private static let trailingBytes = 4_096
    /// Bytes that a message quotes of text that is no event.
    private static let quotedBytes = 40

    private var document = JSONDocument()
    private(set) var names: ParameterNames
    /// Arrays that are open, and where the outermost begins.
    private var depth = 0
    private var arrayLine: UInt64 = 0
    private var skip: Skip?
    private let keepsOtherMembers: Bool
    private let renamesMembers: Bool
    /// Whether the array is a member of an object, whose rest is skipped.
    private let isWrapped: Bool
    /// Whether the file is one object, with an event under each key.
    private let isKeyed: Bool
    /// The last byte after that array that is no white space; nil before its end.
    private var lastTrailingByte: UInt8?
    private(set) var completion: EventCompletion

    init(_ options: EventFile.Options, isWrapped: Bool = false, isKeyed: Bool = false) {
        (self.isWrapped, self.isKeyed) = (isWrapped, isKeyed)
        renamesMembers = !options.assignments.isEmpty
        names = ParameterNames(options.parameters, assignments: options.assignments)
        keepsOtherMembers = options.keepsOtherColumns
        completion = EventCompletion(options)
    }

    /// nil where the text must go on first, or is over.
    mutating func next(_ text: inout TextWindow) throws(UnreadableFile) -> FileEvent? {
        while true {
            if lastTrailingByte != nil { return skipTrailer(&text) }
            if let fault = try continueSkip(&text) { return fault }
            guard skip == nil else { return nil }
            var offset = text.offset
            let next = pass(text, &offset, throughOneLine: false)
            text.read(to: offset)
            switch next {
            case .object:
                if let event = object(&text) { return event }
                // The closing line of an export was skipped.
                if text.offset > offset { continue }
            case .unknown, .nothing: return text.isAtEnd ? unclosedArray(text) : nil
            case .other where isWrapped && depth == 0:
                lastTrailingByte = 0
                continue
            case .other:
                if isKeyed, let keyed = KeyedRun(text.bytes, at: offset) {
                    if let event = object(&text, keyed) { return event }
                    if text.offset > offset { continue }
                } else if !isKeyed || text.isAtEnd || text.bytes.count - offset >= KeyedRun.limit {
                    skipOther(&text)
                }
            }
            guard let skip else { return nil }
            // After damage, a key could as well be that of a run's own member.
            guard !isKeyed else {
                throw UnreadableFile(
                    "cannot be read from line \(skip.start.line) on: \(skip.reason). Repair that line first"
                )
            }
        }
    }

    /// Gives a fault for each further array of objects, as in the pages of an API.
    private mutating func skipTrailer(_ text: inout TextWindow) -> FileEvent? {
        for offset in text.offset..<text.bytes.count where text.bytes[offset] > 0x20 {
            let isArray =
                lastTrailingByte == UInt8(ascii: "[") && text.bytes[offset] == UInt8(ascii: "{")
            lastTrailingByte = text.bytes[offset]
            guard isArray else { continue }
            text.read(to: offset)
            return fault(
                &text,
                "a second array of objects was not read: extract all runs with jq -c '.NAME[]'",
                behind: offset + 1)
        }
        text.read(to: text.bytes.count)
        return nil
    }

    /// Begins to skip text that is no object, unless too little of it has come.
    private mutating func skipOther(_ text: inout TextWindow) {
        let head = text.bytes[text.offset...].prefix(Self.quotedBytes)
        let line = head.prefix { $0 != 0x0A && $0 != 0x0D }
        guard text.isAtEnd || line.count < head.count || head.count == Self.quotedBytes else {
            return
        }
        beginSkip(
            Self.isComment(line) ? .comment : .other,
            "expected a JSON object, found “\(String(decoding: line, as: UTF8.self))”", &text)
    }

    /// Lines of comments, and of the fences around code in chats and documents.
    private static func isComment(_ line: ArraySlice<UInt8>) -> Bool {
        line.starts(with: "//".utf8) || line.starts(with: "#".utf8) || line.starts(with: "```".utf8)
    }

    /// Passes over what stands between objects: white space, commas, brackets of arrays.
    /// `throughOneLine`: also ends behind the line, with `.nothing`.
    private mutating func pass(
        _ text: TextWindow, _ offset: inout Int, throughOneLine: Bool
    ) -> Next {
        let bytes = text.bytes.span
        let limit = throughOneLine ? offset + Self.trailingBytes : .max
        var arrayOffset: Int?
        defer { if let arrayOffset { arrayLine = text.line(at: arrayOffset) } }
        while offset < min(bytes.count, limit) {
            let byte = bytes[offset]
            switch byte {
            case UInt8(ascii: "{"): return .object
            case UInt8(ascii: "["):
                if depth == 0 { arrayOffset = offset }
                depth += 1
            case UInt8(ascii: "]"): depth = max(depth - 1, 0)
            case UInt8(ascii: "}") where isKeyed: depth = 0
            // The last one separates records in RFC 7464.
            case 0x20, 0x09, 0x0A, 0x0D, UInt8(ascii: ","), 0x1E: break
            default: return .other
            }
            offset += 1
            if throughOneLine, byte == text.lineEnd { return .nothing }
        }
        return offset == limit ? .nothing : .unknown
    }

    // MARK: One object

    /// nil if more text is needed, or if the object is skipped.
    private mutating func object(_ text: inout TextWindow, _ keyed: KeyedRun? = nil) -> FileEvent? {
        let (start, count) = (keyed?.start ?? text.offset, text.bytes.count)
        if keyed != nil { (depth, arrayLine) = (1, 1) }
        do throws(JSONDefect) {
            let end = try document.parseFirst(text.bytes.span, in: start..<count)
            let before = (depth, arrayLine)
            var next = end
            // An event is whole when its line is, or when something else follows.
            if pass(text, &next, throughOneLine: true) == .unknown, !text.isAtEnd {
                (depth, arrayLine) = before
                return nil
            }
            guard !isEndOfExport(text.bytes) else {
                text.read(to: next)
                return nil
            }
            return event(&text, start..<end, keyed, next: next)
        } catch {
            // A character or an escape may be cut anywhere in its 12 bytes.
            let mayGoOn = error.offset + 12 > count && !text.isAtEnd
            if mayGoOn, count - start <= EventFile.eventBytes { return nil }
            beginSkip(.object, mayGoOn ? "the event is incomplete" : reason(text, error), &text)
            return nil
        }
    }

    private mutating func event(
        _ text: inout TextWindow, _ range: Range<Int>, _ keyed: KeyedRun?, next: Int
    ) -> FileEvent {
        let line = text.place.line
        if !keepsOtherMembers { names.check(document, text.bytes.span, line: line) }
        var content = Self.onOneLine(text.bytes[range])
        if let keyed,
            !document.namedValues(of: document.root, in: text.bytes).contains(where: {
                $0.0 == KeyedRun.member
            })
        {
            content = keyed.adding(to: content, from: text.bytes)
        }
        if content.count <= EventFile.eventBytes,
            completion.isRequested || renamesMembers || isForeignTime("start_time", text.bytes)
                || isForeignTime("stop_time", text.bytes)
        {
            content = completion.complete(content, line: line)
        }
        guard content.count <= EventFile.eventBytes else {
            return fault(&text, EventFile.tooLong, behind: next)
        }
        if let reason = completion.durationFault { return fault(&text, reason, behind: next) }
        text.read(to: next)
        var event = FileEvent(
            line: line, .event(content), next: text.place, nextLine: text.nextLine)
        (event.duration, event.row) = (completion.duration, completion.row)
        return event
    }

    private func isForeignTime(_ name: StaticString, _ bytes: [UInt8]) -> Bool {
        guard let node = document.member(name, of: document.root, in: bytes.span) else {
            return false
        }
        let isText = document.kind(node) == .string && !document[node].content.isEmpty
        return isText
            ? !ForeignTime.isNative(bytes.span, document[node].content)
            : document.kind(node) == .number
    }

    /// Whether the object is `{"export":{"rows":…}}`.
    private func isEndOfExport(_ bytes: [UInt8]) -> Bool {
        guard let name: Int = document.firstChild(of: document.root),
            document.nextName(after: name, in: document.root) == nil,
            let totals: Int = document.member("export", of: document.root, in: bytes.span),
            document.kind(totals) == .object
        else { return false }
        return document.member("rows", of: totals, in: bytes.span) != nil
    }

    /// The object without line breaks and the indentation behind them, which is white space: strings have
    /// none.
    private static func onOneLine(_ object: ArraySlice<UInt8>) -> [UInt8] {
        guard object.contains(where: { $0 == 0x0A || $0 == 0x0D }) else { return Array(object) }
        var content: [UInt8] = []
        content.reserveCapacity(object.count)
        var isIndentation = false
        for byte in object {
            if byte == 0x0A || byte == 0x0D { isIndentation = true }
            if isIndentation, byte == 0x20 || byte == 0x09 || byte == 0x0A || byte == 0x0D {
                continue
            }
            isIndentation = false
            content.append(byte)
        }
        return content
    }

    // MARK: What is broken

    private mutating func beginSkip(
        _ kind: SkippedText.Kind, _ reason: String, _ text: inout TextWindow
    ) {
        let position = text.position()
        // Not by `depth`: the remains of a broken event may have seemed to close the array.
        let isInList = arrayLine > 0 || !position.isAtIndentation
        let skipped = SkippedText(kind, indentation: position.indentation, isInList: isInList)
        skip = Skip(text: skipped, start: text.place, reason: reason)
    }

    /// The fault for the skipped text, once it ends. Comments have none.
    private mutating func continueSkip(
        _ text: inout TextWindow
    ) throws(UnreadableFile) -> FileEvent? {
        guard var current = skip else { return nil }
        let start = current.start
        guard text.place.offset - start.offset <= EventFile.endlessBytes else {
            throw .endless(line: start.line)
        }
        var offset = text.offset
        let isOver = current.text.scan(text.bytes.span, from: &offset, isAtEnd: text.isAtEnd)
        text.read(to: offset)
        skip = isOver || text.isAtEnd ? nil : current
        let length = text.place.offset - start.offset
        if skip != nil, length > EventFile.endlessBytes { throw .endless(line: start.line) }
        guard skip == nil, current.text.kind != .comment else { return nil }
        let more =
            current.text.mayHoldSeveralEvents
            ? "; the \(length) bytes from there on were not read, and may hold more events" : ""
        guard isOver || current.text.kind == .other else {
            depth = 0
            // It may still be written, so a checkpoint stays before it.
            let reason = EventFile.unfinished + more
            return FileEvent(line: start.line, .fault(reason), next: start, nextLine: start.line)
        }
        let isLong = current.text.kind == .object && length > EventFile.eventBytes
        return FileEvent(
            line: start.line, .fault((isLong ? EventFile.tooLong : current.reason) + more),
            next: text.place, nextLine: text.nextLine)
    }

    private func fault(
        _ text: inout TextWindow, _ reason: String, behind end: Int
    ) -> FileEvent {
        let line = text.place.line
        text.read(to: end)
        return FileEvent(line: line, .fault(reason), next: text.place, nextLine: text.nextLine)
    }

    private func reason(_ text: TextWindow, _ defect: JSONDefect) -> String {
        let line = text.line(at: defect.offset)
        let column = text.position(at: defect.offset, line: line).characters + 1
        let place = line == text.place.line ? "column \(column)" : "line \(line), column \(column)"
        return "\(explanation(text, defect)) (\(place))"
    }

    private func explanation(_ text: TextWindow, _ defect: JSONDefect) -> String {
        switch defect.kind {
        case .unexpectedByte:
            let before = text.bytes[..<defect.offset].last { $0 > 0x20 }
            let byte = text.bytes[defect.offset]
            if before == UInt8(ascii: ","), byte == UInt8(ascii: "}") || byte == UInt8(ascii: "]") {
                return "trailing comma before “\(Character(UnicodeScalar(byte)))”"
            }
            let character = String(
                decoding: text.bytes[defect.offset...].prefix(4), as: UTF8.self
            ).prefix(1)
            return "invalid JSON at “\(character)”"
        case .empty, .unexpectedEnd, .trailingBytes: return "the event is incomplete"
        case .invalidUTF8: return EventFile.noCharacter
        case .controlCharacter: return "unescaped line break or control character in a string"
        case .invalidEscape, .loneSurrogate: return "invalid escape sequence in a string"
        case .invalidNumber: return "invalid number"
        case .repeatedName: return "duplicate field name"
        case .nesting, .tooManyValues: return "too many values, or nested too deeply"
        }
    }

    private mutating func unclosedArray(_ text: TextWindow) -> FileEvent? {
        guard depth > 0 else { return nil }
        depth = 0
        return FileEvent(
            line: arrayLine,
            .fault(
                isKeyed
                    ? "a closing brace is missing: the file is truncated, or one run holds the later ones"
                    : "the array that begins here is not closed: is the file truncated?"
            ),
            next: text.place, nextLine: text.place.line)
    }
}
