import Bytes

/// A parameter of events, as files are read by it.
package struct EventParameter: Equatable, Sendable {
    package enum Form: Sendable {
        case text
        /// A whole number.
        case number
        /// An array of JSON values.
        case values
    }

    package static let uniqueID: String = "unique_id"
    package static let derivedIDPrefix: String = "row-"
    package static let notes: String = "notes"
    package static let token: String = "token"
    package static let times: [String] = ["start_time", "stop_time"]

    package let name: String
    package let form: Form
    package let isRequired: Bool

    package init(_ name: String, _ form: Form = .text, isRequired: Bool = false) {
        self.name = name
        self.form = form
        self.isRequired = isRequired
    }
}

/// A place in a file's text, and what stands in front of it.
package struct FilePlace: Equatable, Sendable {
    /// From 1, as editors count.
    package fileprivate(set) var line: UInt64 = 1
    /// Bytes of UTF-8 in front of it, and their CRC-32C.
    package let offset: UInt64
    package let checksum: UInt32

    package init(offset: UInt64 = 0, checksum: UInt32 = 0) {
        self.offset = offset
        self.checksum = checksum
    }

    /// The place behind `range` of `bytes`, which stands here.
    func advanced(over bytes: Span<UInt8>, _ range: Range<Int>, lineEnd: UInt8) -> FilePlace {
        var place = FilePlace(
            offset: offset + UInt64(range.count),
            checksum: CRC32C.checksum(bytes.extracting(range), continuing: checksum))
        var count: UInt64 = 0
        let text = bytes.extracting(range)
        for offset in text.indices { count &+= text[offset] == lineEnd ? 1 : 0 }
        place.line = line + count
        return place
    }

    /// Whether the same text stands in front of both.
    package func isSame(as other: FilePlace) -> Bool {
        offset == other.offset && checksum == other.checksum
    }
}

/// An event read from a file, or the reason why the text in its place is not one.
package struct FileEvent: Equatable, Sendable {
    package enum Content: Equatable, Sendable {
        /// A JSON object without line breaks.
        case event([UInt8])
        /// Why it cannot be sent.
        case fault(String)
    }

    /// Where it begins.
    package let line: UInt64
    package let content: Content
    /// Where reading goes on once it is recorded or refused. In front of it where the file may still be
    /// written there.
    package let next: FilePlace
    /// The line of the event behind it, or the one where that can begin.
    package let nextLine: UInt64
    /// The run's duration in microseconds; negative if it counts back from the stop.
    /// The missing time can be computed only once the order of dates is known.
    package var duration: Int?
    /// The row that the event was made from; nil unless flags have shaped the event.
    package var row: RowIdentity?

    package init(
        line: UInt64, _ content: Content, next: FilePlace = FilePlace(), nextLine: UInt64? = nil
    ) {
        self.line = line
        self.content = content
        self.next = next
        self.nextLine = nextLine ?? line + 1
    }

    /// The same row with other content, to which its duration no longer applies.
    package func with(_ content: Content) -> FileEvent {
        var event = FileEvent(line: line, content, next: next, nextLine: nextLine)
        event.row = row
        return event
    }

    /// Bytes that are sent for it.
    package var byteCount: Int {
        if case .event(let bytes) = content { bytes.count } else { 0 }
    }
}

/// A position in a line: the number of characters before it, and the line's indentation.
struct LinePosition {
    /// Deeper indentation counts as this.
    private static let indentationLimit = 4_096

    private(set) var characters = 0
    /// The white space that the line begins with.
    private(set) var indentation = 0

    var isAtIndentation: Bool { characters == indentation }

    /// Moves over `text`, which has no line end.
    mutating func advance(over text: Span<UInt8>) {
        if isAtIndentation {
            for offset in 0..<min(text.count, Self.indentationLimit - indentation) {
                guard text[offset] == 0x20 || text[offset] == 0x09 else { break }
                indentation += 1
            }
        }
        var count = 0
        for offset in text.indices { count &+= text[offset] & 0xC0 != 0x80 ? 1 : 0 }
        characters += count
    }
}

/// Text between decoding and events. It holds what is not read yet.
struct TextWindow {
    /// The buffered UTF-8. Newly decoded text is appended here.
    var bytes: [UInt8] = []
    /// The next byte to read.
    private(set) var offset = 0
    private(set) var place = FilePlace()
    /// The byte that ends a line: LF, or CR in files that have no other.
    private(set) var lineEnd: UInt8 = 0x0A
    /// Nothing follows `bytes`.
    var isAtEnd = false

    var isEmpty: Bool { offset == bytes.count }

    /// The last position that was computed. Starting there keeps long lines from being read again.
    private var known: (offset: Int, line: UInt64, position: LinePosition) = (0, 1, LinePosition())

    /// Drops what was read.
    mutating func compact() {
        known = (0, place.line, position())
        bytes.removeSubrange(0..<offset)
        offset = 0
    }

    /// Passes over everything in front of `end`.
    mutating func read(to end: Int) {
        place = place.advanced(over: bytes.span, offset..<end, lineEnd: lineEnd)
        offset = end
    }

    /// The line where the next event can begin. The last one counts as read, although nothing ends it.
    var nextLine: UInt64 {
        place.line + (isAtEnd && isEmpty && !bytes.isEmpty && bytes.last != lineEnd ? 1 : 0)
    }

    /// Passes over the rest, which is an event without its end. Somebody may still write it: reading goes
    /// on in front of it.
    mutating func readUnfinished() -> FileEvent {
        let start = place
        read(to: bytes.count)
        return FileEvent(
            line: start.line, .fault(EventFile.unfinished), next: start, nextLine: start.line)
    }

    /// The line of the byte at `end`, which is not read yet.
    func line(at end: Int) -> UInt64 {
        place.line + UInt64(bytes[offset..<end].count { $0 == lineEnd })
    }

    /// The position of the next byte to read.
    mutating func position() -> LinePosition {
        known = (offset, place.line, position(at: offset, line: place.line))
        return known.position
    }

    /// The position of the byte at `end`, which is in `line` and is not read yet.
    func position(at end: Int, line: UInt64) -> LinePosition {
        var (start, position) = (known.offset, known.position)
        if line != known.line, let last = bytes[start..<end].lastIndex(of: lineEnd) {
            (start, position) = (last + 1, LinePosition())
        }
        position.advance(over: bytes.span.extracting(start..<end))
        return position
    }

    /// The first byte behind the line at `start`; nil when the line may still go on.
    func endOfLine(from start: Int) -> Int? {
        if let end = bytes[start...].firstIndex(of: lineEnd) { return end + 1 }
        return isAtEnd ? bytes.count : nil
    }

    /// Decides by the first bytes what ends a line.
    mutating func judgeLineEnd() {
        var (feeds, returns) = (0, 0)
        for (place, byte) in bytes.enumerated() {
            if byte == 0x0A { feeds += 1 }
            if byte == 0x0D, place + 1 < bytes.count, bytes[place + 1] != 0x0A { returns += 1 }
        }
        // One at the end counts alone. Where its line feed is still to come, that is white space.
        if feeds == 0, returns == 0, bytes.last == 0x0D { returns = 1 }
        lineEnd = returns > feeds ? 0x0D : 0x0A
    }
}
