import Bytes
import CommandLine
import EventFiles
import ImportSuggestions
import Linux
import Records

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
    var isTable: Bool { file.isTable }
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
    /// Returns the `objection` to the whole file.
    @discardableResult
    mutating func scan(_ visit: (FileEvent) throws -> Void) throws -> CommandFailure? {
        let saved = (file, isAtEnd, consumedBytes)
        try input.rewind()
        (file, isAtEnd, consumedBytes) = (EventFile(options, advisor: .suggestingFlags), false, 0)
        var failure: (any Error)?
        do {
            while let event = try next(mayWait: true) { try visit(event) }
        } catch is UnreadableFile {
            // It is reported when the events before it have been sent.
        } catch {
            failure = error
        }
        let found: CommandFailure? = objection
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
        if let failure { throw failure }
        return found
    }

    /// Why the events so far must not be sent: they may be misread, or would lose values.
    var objection: CommandFailure? {
        (file.objection ?? UnknownName.objection(to: file.unknownNames, options)).map {
            CommandFailure(.refused, Printable.text("\(name) \($0)"))
        }
    }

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

extension UnknownName {
    /// Names the columns, and the flags that keep them or leave them out; nil without any.
    static func objection(to names: [UnknownName], _ options: EventFile.Options) -> String? {
        guard !names.isEmpty else { return nil }
        let fields = EventParameter.all.map(\.name).filter { $0 != EventParameter.token }
        // Punctuation does not count in a name, but these signs would end it.
        let columns = names.map { $0.name.filter { !",=".contains($0) } }
        let uses = columns.compactMap { column in
            Spelling.nearest(to: column.lowercased(), among: fields).map { "\($0)=\(column)" }
        }
        let list = ShellWord.quoted(uses.joined(separator: ","))
        let placing = options.columns == nil ? "--columns \(list)" : "\(list) to --columns"
        let omissions = ShellWord.quoted(columns.map { "=" + $0 }.joined(separator: ","))
        return "has values that no field takes, in "
            + names.map { "“\($0.name)” (line \($0.line))" }.joined(separator: ", ") + ". "
            + (uses.isEmpty ? "" : "If fields are meant, add \(placing). ")
            + "To keep the values in the notes, add --other-to-notes. To leave them out"
            + (options.derivesID ? ", which gives a table's rows other derived ids" : "")
            + ", add --columns \(omissions)"
    }
}
