import Bytes

/// How far one file has been read. A file is recognised by its content, because rotation renames
/// it and copying gives it another inode.
struct FileCursor {
    /// How many bytes before the position are compared.
    private static let tailBytes: Int = 256

    var position: LinePosition = .init()
    var checksum: Int = 0
    /// The times of its first line, and of the last one that was read.
    var firstTime: Int?
    var lastTime: Int?
    /// How many lines without a time may still continue the last message.
    var continuationsLeft: Int = 0

    func matches(_ file: LogFile) throws -> Bool {
        try file.size >= position.offset && checksum(of: file) == checksum
    }

    mutating func advance(to position: LinePosition, in file: LogFile) throws {
        self.position = position
        checksum = try checksum(of: file)
    }

    private func checksum(of file: LogFile) throws -> Int {
        let end: Int = position.offset
        let bytes: [UInt8] =
            try file.read(0..<min(end, LineReader.headBytes))
            + file.read(max(end - Self.tailBytes, 0)..<end)
        return Int(CRC32C.checksum(bytes.span))
    }
}

/// How far one log has been read, across its files.
struct LogPosition {
    /// Files that are remembered. An older one that comes back is read again.
    static let fileLimit: Int = 4

    /// Cursors of the files that have a line with a time. The one that was read last comes last.
    var cursors: [FileCursor] = []
    /// The offset from UTC of the last line.
    var offset: Int = 0

    var lastTime: Int? { cursors.last?.lastTime }

    /// Makes `cursor` the last one.
    mutating func record(_ cursor: FileCursor) {
        guard cursor.firstTime != nil else { return }
        cursors.removeAll { $0.firstTime == cursor.firstTime }
        cursors = cursors.suffix(Self.fileLimit - 1) + [cursor]
    }

    /// Takes the cursors of files that come before the last one.
    mutating func record(earlier: LogPosition) {
        for cursor in earlier.cursors + cursors.suffix(1) { record(cursor) }
    }
}

extension FileCursor: StateValue {
    static var blank: FileCursor { FileCursor() }

    mutating func code(with coder: inout StateCoder) {
        coder.code(count: &position.offset)
        coder.code(count: &position.lineCount)
        coder.code(&position.followsReturn)
        coder.code(&checksum)
        coder.code(&firstTime)
        coder.code(&lastTime)
        coder.code(count: &continuationsLeft)
    }
}

extension LogPosition: StateValue {
    static var blank: LogPosition { LogPosition() }

    mutating func code(with coder: inout StateCoder) {
        coder.code(&cursors)
        coder.code(offset: &offset)
    }
}
