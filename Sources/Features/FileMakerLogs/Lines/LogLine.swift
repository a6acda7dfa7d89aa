import Records

/// One line, split into its columns.
struct LogLine {
    private static let byteOrderMark: [UInt8] = [0xEF, 0xBB, 0xBF]

    /// The line without white space at its ends.
    let text: TextScanner
    /// nil if the line does not begin with a time.
    let time: LineTime?
    /// The rest of the line after the time.
    private let columns: TextScanner

    init(_ bytes: [UInt8], _ range: Range<Int>) {
        var text = TextScanner(bytes, range)
        text.trim()
        if text.take(prefix: Self.byteOrderMark) { text.trim() }
        self.text = text
        time = LineTime(taking: &text)
        columns = text
    }

    /// Whether it has as many columns as a line of that log, or begins like a date.
    func resemblesEntry(of log: LogKind) -> Bool {
        var rest: TextScanner = text
        if rest.number(digits: 4...4) != nil, rest.take("-"), rest.number(digits: 2...2) != nil {
            return true
        }
        return (0..<(log == .script ? 2 : 4)).allSatisfy { _ in rest.field() != nil }
    }

    /// Whether the line is known to say nothing about runs, although it could not be decoded. A level
    /// beyond ASCII may be a translation of Error.
    func isUnrelatedInAnyEncoding(in log: LogKind) -> Bool {
        guard time != nil else { return true }
        var (rest, entry) = (columns, LogEntry(log: log))
        guard rest.field() != nil, let level = rest.field(),
            rest.bytes[level].allSatisfy({ $0 < 0x80 }), case .unrelated = parse(into: &entry)
        else { return false }
        return true
    }

    /// Sets the entry's id, and all else if the message is understood.
    func parse(into entry: inout LogEntry) -> MessageParser.Result {
        var rest: TextScanner = columns
        guard rest.field() != nil, let level = rest.field() else {
            return .notUnderstood(reason: "too few columns separated by tabs")
        }
        if entry.log == .script {
            entry.id = MessageID.stepError
            return MessageParser.parse(rest, into: &entry)
        }
        guard let idColumn = rest.field(), let hostColumn = rest.field() else {
            return .notUnderstood(reason: "too few columns separated by tabs")
        }
        var (number, host): (TextScanner, TextScanner) = (
            rest.part(idColumn), rest.part(hostColumn)
        )
        number.trim()
        guard let id = number.number(digits: 1...9), number.isEmpty else {
            return .notUnderstood(reason: "the third column is not a message id")
        }
        entry.id = id
        rest.trim()
        var result: MessageParser.Result = MessageParser.parse(rest, into: &entry)
        if Self.isError(level: rest.part(level)) {
            result = MessageParser.parseError(rest, after: result, into: &entry)
        }
        guard case .understood = result else { return result }
        host.trim()
        guard !host.isEmpty, let name = host.text(limit: Limits.shortStringBytes) else {
            return .notUnderstood(reason: "the host is empty or too long")
        }
        entry.host = name
        return .understood
    }

    /// Levels are translated. Nearly all lines are Information or Warning.
    private static func isError(level: TextScanner) -> Bool {
        level.first != UInt8(ascii: "I") && level.first != UInt8(ascii: "W")
            && OutcomeDecision.reportsFailure(status: level.text(cutTo: 32))
    }
}
