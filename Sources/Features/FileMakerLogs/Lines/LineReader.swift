import Bytes

// Invariants:
// - `position` is always the start of a line, so a half-written line is read again later
// - the buffer holds at most one line of `CollectLimits.lineBytes` and one chunk

/// The start of a line in a file.
struct LinePosition: Equatable {
    var offset: Int = 0
    /// How many lines come before it.
    var lineCount: Int = 0
    /// Whether the line before ended in CR, to which an LF may still belong.
    var followsReturn: Bool = false
}

/// Splits a file into lines that end in LF, CR LF or CR, and gives them as UTF-8.
struct LineReader {
    /// How much of a file's start identifies it.
    static let headBytes: Int = 1_024
    private static let firstChunkBytes: Int = 4_096
    private static let largestChunkBytes: Int = 256 * 1_024

    enum Line {
        /// A range of `text`.
        case text(Range<Int>)
        case tooLong
    }

    private let file: LogFile
    let head: [UInt8]
    private var decoder: LineDecoder
    /// Bytes of a code unit.
    private let unit: Int
    private let isBigEndian: Bool
    private var buffer: [UInt8] = []
    /// The last line, unless it was UTF-8 already.
    private var converted: (text: [UInt8], isValid: Bool)?
    /// The file offset of the buffer's first byte.
    private var bufferOffset: Int
    private var lineStart: Int = 0
    private var scanned: Int = 0
    private var chunkBytes: Int = firstChunkBytes
    private var isAtEnd: Bool = false
    private(set) var position: LinePosition
    /// The number of the line that `next` returned last.
    private(set) var lineNumber: Int = 0
    /// Whether the file ends inside a line. Known once `next` has returned nil.
    private(set) var endsInsideLine: Bool = false

    init(_ file: LogFile, from position: LinePosition) throws {
        let head: [UInt8] = try file.read(0..<min(file.size, Self.headBytes))
        decoder = try LineDecoder(file, head: head)
        self.file = file
        self.head = head
        self.position = position
        isBigEndian = decoder.encoding.isBigEndian
        unit = decoder.encoding.unitBytes
        bufferOffset = position.offset
    }

    /// The bytes that the last line's range refers to.
    var text: [UInt8] { converted?.text ?? buffer }
    /// Whether the last line could be decoded.
    var isTextValid: Bool { converted?.isValid ?? true }

    /// The next complete line. One that is too long is reported even if it has no end yet.
    mutating func next() throws -> Line? {
        var isTooLong: Bool = false
        while !isAtEnd {
            guard let end = unit == 1 ? nextLineEnd() : nextWideLineEnd() else {
                if scanned - lineStart > CollectLimits.lineBytes * unit {
                    isTooLong = true
                    lineStart = scanned
                }
                isAtEnd = try !fill()
                endsInsideLine = isAtEnd && lineStart < buffer.count && !isTooLong
                continue
            }
            let range: Range<Int> = lineStart..<end
            let isReturn: Bool = codeUnit(at: end) == 0x0D
            let completesReturn: Bool =
                position.followsReturn && !isReturn && range.isEmpty && !isTooLong
            (lineStart, scanned) = (end + unit, end + unit)
            position.offset = bufferOffset + lineStart
            position.followsReturn = isReturn
            if completesReturn { continue }
            position.lineCount += 1
            lineNumber = position.lineCount
            if isTooLong || range.count > CollectLimits.lineBytes * unit { return .tooLong }
            converted = decoder.decode(buffer, range)
            return .text(converted?.text.indices ?? range)
        }
        guard isTooLong else { return nil }
        lineNumber = position.lineCount + 1
        return .tooLong
    }

    private mutating func nextLineEnd() -> Int? {
        let bytes: [UInt8] = buffer
        while true {
            scanned = bytes.span.lineEnd(from: scanned, end: bytes.count)
            // Zeros come in long runs: a power cut or an unfinished copy leaves them.
            while scanned < bytes.count, bytes[scanned] == 0 { scanned += 1 }
            guard scanned < bytes.count else { return nil }
            if bytes[scanned] == 0x0A || bytes[scanned] == 0x0D { return scanned }
            scanned += 1
        }
    }

    private mutating func nextWideLineEnd() -> Int? {
        while scanned + unit <= buffer.count {
            let character: UInt32 = codeUnit(at: scanned)
            if character == 0x0A || character == 0x0D { return scanned }
            scanned += unit
        }
        return nil
    }

    private func codeUnit(at index: Int) -> UInt32 {
        var value: UInt32 = 0
        for place in 0..<unit {
            value = value << 8 | UInt32(buffer[index + (isBigEndian ? place : unit - 1 - place)])
        }
        return value
    }

    /// Drops the lines that were returned, and reads a chunk. False at the end of the file.
    private mutating func fill() throws -> Bool {
        buffer.removeSubrange(0..<lineStart)
        bufferOffset += lineStart
        scanned -= lineStart
        lineStart = 0
        let start: Int = bufferOffset + buffer.count
        guard start < file.size else { return false }
        let chunk: [UInt8] = try file.read(start..<min(start + chunkBytes, file.size))
        // A copy that overwrites the file in place would join halves of two generations.
        guard try file.read(head.indices) == head else { throw LogOverwritten(name: file.name) }
        chunkBytes = min(chunkBytes * 2, Self.largestChunkBytes)
        buffer.append(contentsOf: chunk)
        return !chunk.isEmpty
    }
}
