// Invariant: `parts` has only lines that follow everything that was read of the log. Unread lines
// from before that are in `earlierParts`.

/// The parts left to read in one log's files, given how far it has been read.
struct ReadPlan {
    /// Lines in which a file's first time is looked for. A file without one there counts as new.
    private static let probedLines: Int = 1_000
    /// Bytes at a file's end in which its last time is looked for.
    private static let probedBytes: Int = 4 * CollectLimits.lineBytes

    struct Part {
        let file: LogFile
        var cursor: FileCursor = .init()
    }

    private struct Candidate {
        let file: LogFile
        let firstTime: Int?
    }

    let log: LogKind
    private(set) var parts: [Part] = []
    /// Files that were copied after the file that follows them.
    private(set) var earlierParts: [Part] = []
    /// Whether the file that was read last is gone, with whatever was added to it.
    private(set) var hasLostFile: Bool
    /// Names of files that hold only a part of what was read of them.
    private(set) var shorterFiles: [String] = []

    init(_ log: LogKind, in files: [LogFile], from position: LogPosition) throws {
        self.log = log
        let candidates: [Candidate] = try Self.candidates(files.filter { $0.role.kind == log })
        let current: Int? = position.cursors.last.flatMap { cursor in
            candidates.lastIndex { $0.firstTime == cursor.firstTime }
        }
        hasLostFile = current == nil && !position.cursors.isEmpty
        for (index, candidate) in candidates.enumerated() {
            guard let first = candidate.firstTime else {
                parts.append(Part(file: candidate.file))
                continue
            }
            if let cursor = position.cursors.last(where: { $0.firstTime == first }) {
                try add(known: candidate.file, cursor, isCurrent: index == current)
                continue
            }
            let earliest: Int = (position.lastTime ?? first) - CollectLimits.disorderMilliseconds
            // The current file can begin earlier than a lost one ended if the clock was set back.
            if current.map({ index > $0 }) ?? (first >= earliest || !candidate.file.role.isOld) {
                parts.append(Part(file: candidate.file))
            } else {
                earlierParts.append(Part(file: candidate.file, cursor: .init(firstTime: first)))
            }
        }
    }

    /// Whether the entry is a gap after which one of `earlierParts` goes on.
    func fills(gap: LogEntry) -> Bool {
        gap.id == MessageID.gap
            && earlierParts.compactMap { $0.cursor.lastTime ?? $0.cursor.firstTime }.contains {
                (0...EntryStream.rotationMilliseconds).contains($0 - gap.time)
            }
    }

    private mutating func add(known file: LogFile, _ cursor: FileCursor, isCurrent: Bool) throws {
        var part = Part(file: file, cursor: cursor)
        let isRewritten = try !cursor.matches(file)
        if isRewritten {
            if try Self.isUnfinishedCopy(file, of: cursor) { return shorterFiles.append(file.name) }
            part.cursor.position = try Self.position(after: cursor, inRewritten: file)
        }
        if isCurrent {
            parts.append(part)
        } else if try isRewritten || Self.firstTime(in: file, from: cursor.position) != nil {
            earlierParts.append(part)
        }
    }

    /// Finds the first unread line by its time and number, as after a change of the encoding.
    private static func position(after cursor: FileCursor, inRewritten file: LogFile) throws
        -> LinePosition
    {
        let last = (cursor.lastTime ?? .min, cursor.position.lineCount)
        var reader = try LineReader(file, from: LinePosition())
        var position = reader.position
        while let line = try reader.next() {
            if let time = time(of: line, reader), (time, reader.lineNumber) > last { break }
            position = reader.position
        }
        return position
    }

    /// The files from old to new. While a folder is copied, or rotated between two opens, both can
    /// be the same generation, and the current one can be the older.
    private static func candidates(_ files: [LogFile]) throws -> [Candidate] {
        let found: [Candidate] = try [true, false].compactMap { isOld in
            try files.first { $0.role.isOld == isOld }.map {
                Candidate(file: $0, firstTime: try firstTime(in: $0, from: LinePosition()))
            }
        }
        guard found.count == 2, let old = found[0].firstTime, let new = found[1].firstTime else {
            return found
        }
        if old == new {
            let length: Int = min(found[0].file.size, found[1].file.size, LineReader.headBytes)
            guard try found[0].file.read(0..<length) == found[1].file.read(0..<length) else {
                return found
            }
            return [found[found[0].file.size > found[1].file.size ? 0 : 1]]
        }
        guard new < old, let last = try lastTime(in: found[1].file), last <= old else {
            return found
        }
        return found.reversed()
    }

    /// Whether the file is being copied again. Windows sets the size first, which leaves zeros.
    private static func isUnfinishedCopy(_ file: LogFile, of cursor: FileCursor) throws -> Bool {
        let end: Int = cursor.position.offset
        guard file.size < end else { return try file.read(max(end - 2, 0)..<end) == [0, 0] }
        return try lastTime(in: file) ?? .min <= cursor.lastTime ?? .min
    }

    private static func firstTime(in file: LogFile, from position: LinePosition) throws -> Int? {
        var reader = try LineReader(file, from: position)
        for _ in 0..<probedLines {
            guard let line = try reader.next() else { break }
            if let time = time(of: line, reader) { return time }
        }
        return nil
    }

    private static func lastTime(in file: LogFile) throws -> Int? {
        // The offset is that of a whole code unit.
        let start = LinePosition(offset: max(file.size - probedBytes, 0) & ~3)
        var reader = try LineReader(file, from: start)
        var last: Int?
        while let line = try reader.next() { last = time(of: line, reader) ?? last }
        return last
    }

    private static func time(of line: LineReader.Line, _ reader: LineReader) -> Int? {
        guard case .text(let range) = line else { return nil }
        return LogLine(reader.text, range).time?.time
    }
}
