// Invariant: `parts` has only lines that follow everything that was read of the log. Unread lines
// from before that set `lateTime` instead.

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
    /// The time of the log's first line.
    private(set) var firstTime: Int?
    /// Set if there are unread lines from this time on, which come before lines that were read.
    private(set) var lateTime: Int?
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
        firstTime = candidates.compactMap(\.firstTime).first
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
            if current.map({ index > $0 }) ?? (position.cursors.isEmpty || first >= earliest) {
                parts.append(Part(file: candidate.file))
            } else {
                noteLateLines(from: first)
            }
        }
    }

    private mutating func add(known file: LogFile, _ cursor: FileCursor, isCurrent: Bool) throws {
        if try cursor.matches(file) {
            if isCurrent {
                parts.append(Part(file: file, cursor: cursor))
            } else {
                noteLateLines(from: try Self.firstTime(in: file, from: cursor.position))
            }
        } else if try Self.isUnfinishedCopy(file, of: cursor) {
            shorterFiles.append(file.name)
        } else {
            noteLateLines(from: cursor.firstTime)
        }
    }

    private mutating func noteLateLines(from time: Int?) {
        if let time { lateTime = min(lateTime ?? time, time) }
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
            if case .text(let range) = line, let time = LogLine(reader.text, range).time {
                return time.time
            }
        }
        return nil
    }

    private static func lastTime(in file: LogFile) throws -> Int? {
        // An even offset, for UTF-16.
        let start = LinePosition(offset: max(file.size - probedBytes, 0) & ~1)
        var reader = try LineReader(file, from: start)
        var last: Int?
        while let line = try reader.next() {
            if case .text(let range) = line {
                last = LogLine(reader.text, range).time?.time ?? last
            }
        }
        return last
    }
}
