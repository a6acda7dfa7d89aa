import Bytes
import Compression
package import Records
package import Times

// Invariants: what is held never exceeds a few pieces and `endlessBytes`, whatever the file is. Nothing
// is judged of the form behind the first `headBytes`; what is faulty there is told by its line. The same
// file and options give the same events in every release, so that a repeated import adds no revisions.

/// A file as people have it on its way to events: pieces of bytes go in, JSON objects come out with the
/// lines where they begin.
///
/// Bytes are unpacked, decoded to UTF-8, and cut into events of the form that the beginning shows.
package struct EventFile {
    package struct Options: Sendable {
        /// The parameters that an event may have.
        package var parameters: [EventParameter]
        /// The absolute one of a regular file. It names the job if no column does.
        package var path: String?
        /// The encoding, where no byte order mark names it.
        package var encoding: String?
        package var columns: ColumnNames?
        /// Whether somebody may still write the file.
        package var mayGrow = false
        /// The value of `--from-line`.
        package var firstLine: UInt64 = 1
        /// Default values from `--set`. If a parameter has several, the last one counts.
        package var constants: [EventConstant] = []
        /// Whether an event without a unique_id gets one that is derived from its row.
        package var derivesID: Bool = false
        /// Whether a row that equals an earlier one gets another derived id.
        package var keepsRepeats: Bool = false
        /// Whether columns and members that are no parameter go into notes.
        package var keepsOtherColumns: Bool = false
        /// The value of `--date-order`. It also says whether `26-Nov-24` begins with its year.
        package var dateOrder: TimeConventions.DateOrder?
        /// The rules of a zone that a time names, such as `Europe/Vienna`.
        package var zones: @Sendable (String) -> ZoneRules? = { _ in nil }

        package init(parameters: [EventParameter]) { self.parameters = parameters }

        package var assignments: [ColumnAssignment] {
            if case .of(let assignments)? = columns { assignments } else { [] }
        }

        /// Whether start and stop are one column, which with a duration is the end of a run.
        var hasOnlyStop: Bool {
            let names = EventParameter.times.map { name in
                assignments.first { $0.target?.parameter == name }?.column
            }
            return names[0] != nil && names[0] == names[1]
        }

        /// The columns of `=COLUMN`.
        package var omissions: [String] { assignments.filter { $0.target == nil }.map(\.column) }

        package func constant(_ name: String) -> String? {
            constants.last { $0.name == name }?.value
        }

        /// How to give `target` the column from which a member of the notes comes.
        package func advice(toUse note: String, as target: String) -> String {
            if case .inOrder? = columns { return "call its column \(target) in --columns" }
            // Punctuation and spaces do not count in a name, but a shell or a comma would end it.
            let name = column(of: note).filter { $0.isLetter || $0.isNumber || "_.:-".contains($0) }
            return "add \(target)=\(name) to --columns"
        }

        /// Whether `--columns` has given this member of the notes its use.
        package func places(note: String) -> Bool {
            if case .inOrder(let targets)? = columns {
                return targets.contains { $0?.member == note }
            }
            return assignments.contains {
                $0.target?.member == note || ColumnKey($0.column) == ColumnKey(note)
            }
        }

        /// The column from which a member of the notes comes.
        package func column(of note: String) -> String {
            assignments.first { $0.target?.member == note }?.column ?? note
        }

        /// The required parameters that no flag supplies.
        package var neededParameters: [String] {
            parameters.filter(\.isRequired).map(\.name).filter {
                constant($0) == nil && !(derivesID && $0 == EventParameter.uniqueID)
            }
        }
    }

    private enum Form {
        case json(JSONEvents)
        case table(TableEvents)
    }

    /// Bytes by which `append` judges a file's encoding, format and header.
    package static let headBytes = 64 * 1_024
    /// Bytes of an event for `append`, as it is sent. A longer one is refused: no gateway accepts it.
    package static let eventBytes = 1_024 * 1_024
    static let tooLong = "longer than \(eventBytes) bytes"
    /// Bytes in which `append` looks for the end of an event or row. Beyond it the import stops.
    package static let endlessBytes = 64 * 1_024 * 1_024
    static let unfinished = "the file ends within this event"
    static let noCharacter = "invalid character for the file's encoding: see --encoding"
    /// Unpacked at once.
    private static let pieceBytes = 256 * 1_024

    private let options: Options
    private let advisor: FileAdvisor
    private var packed: [UInt8] = []
    private var packedOffset = 0
    private var isInputOver = false
    /// The gzip decompressor; nil if the file is not compressed.
    private var inflation: Inflation?
    private var isPackingKnown = false
    /// Unpacked, and not decoded yet.
    private var bytes: [UInt8] = []
    private var decoding: FileText?
    private var text = TextWindow()
    private var form: Form?
    /// Where the last event ended, or reading began.
    private var lastEventEnd = FilePlace()
    /// Where reading begins; nil once it has.
    private var start: FilePlace?
    /// Rows with a date that stand above the header, and are not read.
    package private(set) var skippedRows: UInt64 = 0
    /// Warnings that do not depend on the form's state.
    private var remarks: [String] = []
    /// The first objection that does not depend on the form's state.
    private var firstObjection: String?

    package init(_ options: Options, from start: FilePlace? = nil, advisor: FileAdvisor = .silent) {
        self.advisor = advisor
        self.options = options
        self.start = start
    }

    /// Whether it is known what the file is. Until then `next` waits for the first `headBytes`.
    package var isJudged: Bool { form != nil }
    /// Whether it can be judged by what has come: a line is whole.
    package var hasLine: Bool {
        (decoding == nil ? bytes : text.bytes).drop { $0 <= 0x20 }
            .contains { $0 == 0x0A || $0 == 0x0D }
    }

    /// How the file is read, for people.
    package var summary: String {
        let packing = inflation == nil ? "" : ", gzip"
        let encodingName = decoding?.encoding.name ?? ""
        switch form {
        case .table(let table): return "\(table.summary), \(encodingName)\(packing)"
        case .json, nil: return "JSON, \(encodingName)\(packing)"
        }
    }

    /// Known once the file has been read from its beginning to its end.
    package var alteredExport: AlteredExport? {
        if case .table(let table)? = form { table.export?.altered } else { nil }
    }

    /// Adds the bytes that follow.
    package mutating func append(_ piece: [UInt8]) {
        packed.removeSubrange(0..<packedOffset)
        packedOffset = 0
        packed.append(contentsOf: piece)
    }

    /// Nothing follows.
    package mutating func end() { isInputOver = true }

    package var isTable: Bool { if case .table? = form { true } else { false } }

    /// The first columns or members so far that have a value, but no use.
    package var unknownNames: [UnknownName] {
        switch form {
        case .json(let events): events.names.found
        case .table(let table): table.names.found
        case nil: []
        }
    }

    /// Why the events so far may be misread, and what settles it; to be put behind the file's name.
    package var objection: String? {
        let first = decoding?.objection ?? firstObjection
        return switch form {
        case .json(let events): first ?? events.completion.objection
        case .table(let table): first ?? table.objection
        case nil: nil
        }
    }

    /// Warnings about the text so far that do not keep it from being imported.
    package var warnings: [String] {
        var warnings: [String] = []
        switch form {
        case .json(let events): warnings = events.completion.warnings
        case .table(let table): warnings = table.warnings(isAtEnd: text.isAtEnd && text.isEmpty)
        case nil: break
        }
        if start == nil, text.place.offset - lastEventEnd.offset > Self.endlessBytes {
            warnings.append(
                "line \(lastEventEnd.line): no event in the next \(Self.endlessBytes >> 20) MiB; "
                    + "still reading")
        }
        return remarks + warnings
    }

    /// The next event. nil when more bytes must come first, or none are left.
    ///
    /// `judgesNow`: by what has come. Throws when the file can be read no further, and before the first event
    /// when it is none that is known.
    package mutating func next(judgesNow: Bool = false) throws -> FileEvent? {
        while true {
            if form == nil {
                guard try judge(now: judgesNow) else { return nil }
            }
            if try skipToStart(), let event = try nextOfForm() {
                lastEventEnd = text.place
                return event
            }
            guard try refill() else { return nil }
            try validateText()
        }
    }

    private mutating func nextOfForm() throws(UnreadableFile) -> FileEvent? {
        // Taken out meanwhile, so that nothing is copied.
        switch form.take() {
        case .json(var events):
            defer { form = .json(events) }
            return try events.next(&text)
        case .table(var events):
            defer { form = .table(events) }
            return try events.next(&text)
        case nil: preconditionFailure("a file that was not judged")
        }
    }

    // MARK: Bytes to text

    /// Gets more text; false when more bytes must come first, or the text is over.
    private mutating func refill() throws(UnreadableFile) -> Bool {
        guard !text.isAtEnd else { return false }
        let isOver = try unpack()
        guard !bytes.isEmpty || isOver else { return false }
        decode(isAtEnd: isOver)
        return true
    }

    private mutating func decode(isAtEnd: Bool) {
        text.compact()
        decoding?.decode(bytes, isAtEnd: isAtEnd, to: &text)
        bytes.removeAll(keepingCapacity: true)
    }

    /// Invalid text is an `objection`. In the head it is an error, since it would mislead the
    /// judgement of form and header.
    private mutating func validateText() throws(UnreadableFile) {
        guard let offset = decoding?.objectToInvalidText(in: text), form == nil,
            offset < Self.headBytes, let objection = decoding?.objection
        else { return }
        throw UnreadableFile(objection)
    }

    /// Unpacks a piece into `bytes`; true at the end of the file.
    private mutating func unpack() throws(UnreadableFile) -> Bool {
        if !isPackingKnown {
            guard packed.count >= 2 || isInputOver else { return false }
            isPackingKnown = true
            if packed.starts(with: [0x1F, 0x8B]) { inflation = Inflation() }
        }
        guard let inflation else {
            bytes.append(contentsOf: packed[packedOffset...])
            packedOffset = packed.count
            return isInputOver
        }
        var piece: [UInt8] = []
        var offset = packedOffset
        do throws(CompressionDefect) {
            try inflation.unpack(packed.span, from: &offset, limit: Self.pieceBytes, to: &piece)
        } catch {
            throw UnreadableFile("is damaged: invalid gzip data")
        }
        packedOffset = offset
        bytes.append(contentsOf: piece)
        guard isInputOver, offset == packed.count, piece.count < Self.pieceBytes else {
            return false
        }
        if !inflation.isAtEnd { throw UnreadableFile("is truncated: unexpected end of gzip data") }
        return true
    }

    // MARK: What the file is

    /// False when more bytes must come first.
    private mutating func judge(now: Bool) throws(UnreadableFile) -> Bool {
        if decoding == nil {
            guard try judgeEncoding(now: now) else { return false }
        } else {
            guard try refill() || now else { return false }
        }
        text.judgeLineEnd()
        try validateText()
        do throws(UnreadableFile) {
            form = try judgeForm()
            return true
        } catch {
            // A line that is nothing may stand above the first event.
            guard text.isAtEnd || text.bytes.count >= Self.headBytes else { return false }
            throw error
        }
    }

    private mutating func judgeEncoding(now: Bool) throws(UnreadableFile) -> Bool {
        var isOver = false
        while !isOver, bytes.count < Self.headBytes {
            let count = bytes.count
            isOver = try unpack()
            if bytes.count == count { break }
        }
        guard isOver || now || bytes.count >= Self.headBytes else { return false }
        if let name = ForeignFormat.name(bytes) { throw UnreadableFile(name) }
        let head = Array(bytes.prefix(Self.headBytes))
        decoding = try FileText(head: head, options)
        bytes.removeFirst(decoding?.mark?.byteCount ?? 0)
        decode(isAtEnd: isOver)
        return true
    }

    private mutating func judgeForm() throws(UnreadableFile) -> Form {
        let content = text.bytes.drop { $0 <= 0x20 }
        if let name = ForeignFormat.markup(content) { throw UnreadableFile(name) }
        if !JSONSample.isJSON(content), !content.isEmpty {
            let sample = TableSample(text)
            let columns: TableColumns?
            do throws(UnreadableFile) {
                columns = try TableColumns.find(sample, options)
            } catch {
                throw advisor.explainTable(sample, options, error)
            }
            if let columns {
                noteRows(above: columns, sample)
                return .table(table(columns))
            }
            // Comments may stand above the first object, or a line that was cut off.
            guard hasObjectLine(sample), !sample.isServerLog else {
                throw advisor.explainTable(sample, options, nil)
            }
        }
        return .json(try json())
    }

    private mutating func json() throws(UnreadableFile) -> JSONEvents {
        let keyedStart = JSONSample.startOfKeyedRuns(in: text.bytes, options)
        let wrapped = keyedStart == nil ? WrappedEvents(text.bytes, options) : nil
        let member = wrapped?.path.dropFirst().filter { $0 != "[" && $0 != "]" }.abbreviated
        if let wrapped, let member, wrapped.arrayStart == nil {
            throw UnreadableFile(
                "has its events under \(member.isEmpty ? "keys" : member): extract them with "
                    + "jq -c '\(wrapped.path)' FILE | daybook append -")
        }
        let start = keyedStart ?? wrapped?.arrayStart ?? 0
        let sample = JSONSample(text.bytes, from: start, isKeyed: keyedStart != nil)
        if let error = advisor.checkJSON(sample, options, member) { throw error }
        if let member { remarks.append("only the objects under \(member) are read") }
        if case .inOrder? = options.columns {
            firstObjection = "is JSON, for which --columns needs FIELD=JSON_FIELD"
        }
        text.read(to: start)
        return JSONEvents(options, isWrapped: wrapped != nil, isKeyed: keyedStart != nil)
    }

    /// A cell of a table can have such a line too, but JSON in it has its quotes doubled.
    private func hasObjectLine(_ sample: TableSample) -> Bool {
        let lines = text.bytes.split(separator: text.lineEnd).map { $0.drop { $0 <= 0x20 } }.filter
        {
            $0.first == UInt8(ascii: "{") || $0.first == UInt8(ascii: "[")
        }
        guard !lines.isEmpty, sample.hasTimes else { return !lines.isEmpty }
        return lines.contains { JSONSample(text.bytes, from: $0.startIndex).hasTimes }
    }

    private mutating func noteRows(above columns: TableColumns, _ sample: TableSample) {
        skippedRows = UInt64(columns.dataRowsAbove(in: sample))
        guard skippedRows > 0, case let line = text.line(at: columns.start - 1),
            options.firstLine < line
        else { return }
        firstObjection =
            "has \(Counted.text(skippedRows, "row")) with a date above its header in line \(line). "
            + "Put a header into the first line, or skip what is above with --from-line \(line)"
    }

    private mutating func table(_ columns: TableColumns) -> TableEvents {
        text.read(to: columns.start)
        return TableEvents(
            columns, options, lineEnd: text.lineEnd,
            isResumed: (start?.offset ?? 0) > text.place.offset)
    }

    // MARK: Where reading begins

    /// Passes over the text in front of the start. False when more of it must come first.
    private mutating func skipToStart() throws -> Bool {
        guard let start else { return true }
        if text.place.offset < start.offset {
            let left = start.offset - text.place.offset
            let count = min(Int(clamping: left), text.bytes.count - text.offset)
            text.read(to: text.offset + count)
            guard text.place.offset == start.offset else {
                if text.isAtEnd { throw ChangedFile() }
                return false
            }
        }
        // A start within the header is that of an earlier run that sent nothing.
        if text.place.offset == start.offset, !text.place.isSame(as: start) { throw ChangedFile() }
        self.start = nil
        lastEventEnd = text.place
        return true
    }
}

/// The text in front of the place where reading should begin is not there any more.
package struct ChangedFile: Error, Equatable {}
