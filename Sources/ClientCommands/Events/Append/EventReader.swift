import CommandLine
import EventFiles
import ImportSuggestions
import Linux

/// The events of a file or of standard input, in order.
struct EventReader: ~Copyable {
    static let readBytes = 256 * 1_024
    /// How long a pipe may be silent before it is judged by what has come.
    static let silenceMilliseconds: Int32 = 100

    let options: EventFile.Options
    private var input: InputFile
    private var file: EventFile
    private var isAtEnd = false
    private var warnings = Warnings()
    /// The input's name in messages.
    let name: String
    private(set) var consumedBytes: UInt64 = 0
    /// Whether the file is another one than the checkpoint is of, or was cut, so that it is read from its
    /// beginning.
    private(set) var hasChanged = false
    /// Known after a `scan`.
    private(set) var alteredExport: AlteredExport?

    /// Whether the input's end can be read without waiting for somebody.
    var isFile: Bool { input.size != nil }
    var size: UInt64? { input.size }
    /// How the file is read; known behind the first event.
    var summary: String { file.summary }
    var skippedRows: UInt64 { file.skippedRows }

    init(
        _ path: String, _ options: EventFile.Options, from place: FilePlace?
    ) throws(SystemError) {
        let input = try InputFile(path)
        var options: EventFile.Options = options
        options.path = path == "-" || input.size == nil ? nil : try? Paths.resolved(path)
        self.options = options
        self.input = input
        name = path == "-" ? "standard input" : path
        file = EventFile(options, from: place, advisor: .suggestingFlags)
    }

    /// The next event; nil at the end, or where it `mayWait` not and none has come.
    mutating func next(mayWait: Bool) throws -> FileEvent? {
        while true {
            do {
                if let event = try nextThatCame() { return event }
            } catch is ChangedFile {
                try beginAnew()
                continue
            }
            for text in file.warnings { warnings.printOnce(text) }
            if isAtEnd || !mayWait { return nil }
            var piece: [UInt8] = []
            isAtEnd = try !input.read(into: &piece, limit: Self.readBytes)
            consumedBytes += UInt64(piece.count)
            if isAtEnd { file.end() } else { file.append(piece) }
        }
    }

    /// Shows all events of a regular file to `visit`, from line 1; `next` then continues as before.
    mutating func scan(_ visit: (FileEvent) -> Void) throws {
        let saved = (file, isAtEnd, consumedBytes)
        try input.rewind()
        (file, isAtEnd, consumedBytes) = (EventFile(options, advisor: .suggestingFlags), false, 0)
        do {
            while let event = try next(mayWait: true) { visit(event) }
        } catch is UnreadableFile {
            // It is reported when the events before it have been sent.
        }
        alteredExport = file.alteredExport
        (file, isAtEnd, consumedBytes) = saved
        try input.rewind()
        var left = consumedBytes
        while left > 0 {
            var piece: [UInt8] = []
            guard try input.read(into: &piece, limit: Int(min(left, UInt64(Self.readBytes)))) else {
                throw CommandFailure(.local, "\(name) was truncated while it was read")
            }
            left -= UInt64(piece.count)
        }
    }

    mutating func takeUnknownNames() -> [UnknownName] { file.takeUnknownNames() }

    private mutating func nextThatCame() throws -> FileEvent? {
        if let event = try file.next() { return event }
        guard !isFile, !isAtEnd, !file.isJudged, file.hasLine,
            try !input.hasMore(withinMilliseconds: Self.silenceMilliseconds)
        else { return nil }
        return try file.next(judgesNow: true)
    }

    private mutating func beginAnew() throws {
        guard isFile else {
            throw CommandFailure(
                .local,
                "the input does not match the checkpoint: use --from-line 1 to read it from the "
                    + "beginning")
        }
        try input.rewind()
        file = EventFile(options, advisor: .suggestingFlags)
        (isAtEnd, consumedBytes, hasChanged) = (false, 0, true)
    }
}
