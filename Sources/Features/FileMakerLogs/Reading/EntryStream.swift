/// The entries of one log in the order of its lines: those kept from earlier reads, then new ones.
final class EntryStream {
    /// Entries that are read ahead. A jump of the clock is matched with other logs within them.
    private static let lookahead: Int = 256
    /// A rotation ends one file and begins the next at once. A longer pause means missed lines.
    static let rotationMilliseconds: Int = 5_000
    private static let excerptBytes: Int = 200

    let log: LogKind
    private let parts: [ReadPlan.Part]
    private var nextPart: Int = 0
    private var part: ReadPlan.Part?
    private var reader: LineReader?
    private var lastTime: Int?
    private var hasLostFile: Bool
    private var queue: [LogEntry]
    private var head: Int = 0
    /// Complete once all entries have been taken.
    private(set) var position: LogPosition
    private(set) var report: LineReport = .init()

    init(_ plan: ReadPlan, from position: LogPosition, after kept: [LogEntry]) {
        (log, parts, hasLostFile) = (plan.log, plan.parts, plan.hasLostFile)
        self.position = position
        lastTime = position.lastTime
        queue = kept.filter { $0.log == plan.log && !plan.fills(gap: $0) }
        report.shorterFiles = plan.shorterFiles
    }

    /// The stream of one of a plan's `earlierParts`.
    init(earlier part: ReadPlan.Part) {
        (log, parts, hasLostFile) = (part.file.role.kind, [part], false)
        (position, lastTime, queue) = (LogPosition(), part.cursor.lastTime, [])
    }

    /// Reads ahead; false if no entry is left.
    func prepare() throws -> Bool {
        if queue.count - head < Self.lookahead, reader != nil || nextPart < parts.count {
            queue.removeFirst(head)
            head = 0
            while queue.count < 2 * Self.lookahead, try readLine() {}
        }
        return head < queue.count
    }

    /// The sort key of the next entry.
    var order: (time: Int, rank: Int) { (queue[head].time, queue[head].rank) }
    var isAtJump: Bool { queue[head].followsJump }

    /// Whether the clock jumps back soon after the next entry.
    var approachesJump: Bool {
        !isAtJump && queue[head...].prefix(Self.lookahead).contains { $0.followsJump }
    }

    func take() -> LogEntry {
        head += 1
        return queue[head - 1]
    }

    /// False when all files have been read.
    private func readLine() throws -> Bool {
        guard let line = try reader?.next() else { return try openNextFile() }
        guard case .text(let range) = line, let bytes = reader?.text else {
            report.lines += 1
            report.tooLong += 1
            refuse(nil, "longer than \(CollectLimits.lineBytes / 1_024) KiB")
            part?.cursor.continuationsLeft = 0
            return true
        }
        let logLine = LogLine(bytes, range)
        if reader?.isTextValid == false, !logLine.isUnrelatedInAnyEncoding(in: log), let reader,
            let part
        {
            throw UndecodableLog(line: reader.lineNumber, of: part.file)
        }
        read(logLine)
        return true
    }

    private func openNextFile() throws -> Bool {
        if let reader, var finished = part {
            try finished.cursor.advance(to: reader.position, in: finished.file)
            guard try finished.file.read(reader.head.indices) == reader.head else {
                throw LogOverwritten(name: finished.file.name)
            }
            position.record(finished.cursor)
            if reader.endsInsideLine { report.unfinishedFiles.append(finished.file.name) }
        }
        (reader, part) = (nil, nil)
        guard nextPart < parts.count else { return false }
        let next: ReadPlan.Part = parts[nextPart]
        (reader, part) = (try LineReader(next.file, from: next.cursor.position), next)
        nextPart += 1
        return true
    }

    private func read(_ line: LogLine) {
        guard !line.text.isEmpty else { return }
        guard let time = line.time else { return readWithoutTime(line) }
        report.lines += 1
        var entry = LogEntry(log: log, time: time.time, offset: time.offset)
        entry.isNew = true
        entry.followsJump = time.time < (lastTime ?? time.time) - CollectLimits.disorderMilliseconds
        let result: MessageParser.Result = line.parse(into: &entry)
        if part?.cursor.firstTime == nil { beginFile(with: entry) }
        let changesClock: Bool =
            entry.followsJump || lastTime == nil || time.offset != position.offset
        (lastTime, position.offset) = (time.time, time.offset)
        part?.cursor.lastTime = time.time
        part?.cursor.continuationsLeft = CollectLimits.continuationLines
        if case .understood = result {
            if entry.id != MessageID.stepError { part?.cursor.continuationsLeft = 0 }
            return queue.append(entry)
        }
        if case .notUnderstood(let reason) = result { refuse(line, reason) }
        entry.id = MessageID.other
        if changesClock { queue.append(entry) }
    }

    /// Such a line is a header, or continues a message of free text.
    private func readWithoutTime(_ line: LogLine) {
        let resemblesEntry: Bool = line.resemblesEntry(of: log)
        if reader?.lineNumber == 1, resemblesEntry, !line.text.startsWithDigit { return }
        report.lines += 1
        if !resemblesEntry, part?.cursor.continuationsLeft ?? 0 > 0 {
            part?.cursor.continuationsLeft -= 1
            return
        }
        refuse(line, "does not begin with a time such as 2026-10-25 02:50:00.015 +0200")
    }

    /// Finds out whether lines were missed between the previous file and this one.
    private func beginFile(with first: LogEntry) {
        part?.cursor.firstTime = first.time
        defer { hasLostFile = false }
        guard let lastTime, let file = part?.file else { return }
        let isContinued: Bool = first.id == MessageID.logContinued
        guard isContinued ? first.time - lastTime > Self.rotationMilliseconds : hasLostFile else {
            return
        }
        // Otherwise the log was emptied, most likely just after it was read.
        let isRotated: Bool = isContinued || file.role.isOld
        report.gaps.append(LogGap(log: log, from: lastTime, to: first.time))
        guard isRotated else { return }
        queue.append(LogEntry(log: log, time: lastTime, offset: position.offset, id: MessageID.gap))
    }

    private func refuse(_ line: LogLine?, _ reason: String) {
        report.notUnderstood += 1
        guard report.refusedLines.count < CollectLimits.shownLines, let part, let reader else {
            return
        }
        report.refusedLines.append(
            RefusedLine(
                file: part.file.name, number: reader.lineNumber, reason: reason,
                excerpt: line?.text.text(cutTo: Self.excerptBytes) ?? ""))
    }
}

extension [EntryStream] {
    /// The next entry of all logs by time. Where a clock was set back, all logs first reach that jump.
    func next() throws -> LogEntry? {
        var earliest: EntryStream?
        for stream in self where try stream.prepare() {
            if earliest.map({ stream.order < $0.order }) ?? true { earliest = stream }
        }
        guard let earliest else { return nil }
        guard earliest.isAtJump else { return earliest.take() }
        let waiting: [EntryStream] = try filter { try $0.prepare() && $0.approachesJump }
        return (waiting.min { $0.order < $1.order } ?? earliest).take()
    }
}
