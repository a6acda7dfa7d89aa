import Gateway
import Linux

/// `daybook export`: events in files for spreadsheets and other programs.
enum ExportCommand {
    /// A complete export may have to wait for a compaction and then for a checkpoint.
    private static let completeWaitSeconds: UInt64 = 300

    static func run(_ arguments: Arguments) throws -> ExitCode {
        var query = try ReplayQuery(arguments)
        query.isExport = true
        let path = arguments.value("out")
        query.isComplete = arguments.isSet("complete")
        if query.isComplete { try validateComplete(arguments) }
        let wait =
            try arguments.number("wait", in: 0...86_400)
            ?? (query.isComplete ? completeWaitSeconds : Patience.standardSeconds)
        let isTar: Bool =
            arguments.value("format").map { $0 == "tar" } ?? path?.hasSuffix(".tar") ?? false
        if isTar || query.isComplete {
            guard let path else { throw UsageError("tar exports require --out") }
            query.format = "tar"
            var download = ProofDownload(
                client: try HTTPClient(arguments), target: query.target, path: path,
                patience: Patience(seconds: wait, now: Clock.monotonicNanoseconds()))
            download.isComplete = query.isComplete
            try download.carryOut()
            return .done
        }
        let format = try format(arguments.value("format"), path)
        if query.revisions == nil, query.conditions.contains(where: { $0.name == "running" }) {
            StandardStream.error.write(
                "note: this exports the start of every run, also of finished ones. For the runs "
                    + "that have not finished, add --revisions newest or --revisions history\n")
        }
        let files = try ExportFiles(
            path, format, ofAdministration: query.resource == "administration")
        var run = ReplayRun(
            client: try HTTPClient(arguments), query: query, output: files,
            patience: Patience(seconds: wait, now: Clock.monotonicNanoseconds()))
        try run.carryOut()
        return .done
    }

    private static func validateComplete(_ arguments: Arguments) throws(UsageError) {
        for flag in ["filter", "search", "attribute", "resource", "revisions"] {
            guard let value = arguments.value(flag) else { continue }
            if value == "all", flag == "resource" || flag == "revisions" { continue }
            throw UsageError("--complete exports all events of a period, so it takes no --\(flag)")
        }
        let path: String = arguments.value("out")?.lowercased() ?? ""
        let isText: Bool = EventExport.Format.allCases.contains {
            path.hasSuffix(".\($0.rawValue)")
        }
        guard arguments.value("format").map({ $0 == "tar" }) ?? !isText else {
            throw UsageError("--complete writes a tar: use --out FILE.tar")
        }
    }

    /// As asked, or as the file's name ends.
    static func format(
        _ name: String?, _ path: String?
    ) throws(UsageError) -> EventExport.Format {
        let formats = EventExport.Format.allCases
        guard let name else {
            let end = path?.split(separator: ".").last.map { $0.lowercased() }
            return formats.first { $0.rawValue == end } ?? .csv
        }
        guard let format = EventExport.Format(rawValue: name) else {
            let names = (formats.map(\.rawValue) + ["tar"]).joined(separator: ", ")
            throw UsageError("--format is one of \(names), not \"\(name)\"")
        }
        return format
    }
}

/// Writes an export into a file, and into further ones where a spreadsheet would not open all of it.
struct ExportFiles: ~Copyable, RowOutput {
    private let path: String?
    private var export: EventExport
    private var file: OutputFile
    private var fileCount = 1
    private var earlierRows: UInt64 = 0
    /// Sequences, of which it has the first once a row came.
    private var span: (first: UInt64?, until: UInt64)?
    private var progress: ProgressLine?

    /// `path`: nil for standard output, which takes all.
    init(
        _ path: String?, _ format: EventExport.Format, ofAdministration: Bool
    ) throws(SystemError) {
        self.path = path
        if let path {
            file = try OutputFile(finishing: path)
        } else {
            file = try OutputFile()
        }
        export = EventExport(
            format, ofAdministration: ofAdministration, rowLimit: path == nil ? .max : nil)
    }

    mutating func expect(until: UInt64) { span = span ?? (nil, until) }

    mutating func report(_ leftOut: LeftOut?) { export.report(leftOut) }

    mutating func write(_ rows: [UInt8], _ range: Range<Int>) throws(SystemError) {
        var start = range.lowerBound
        while start < range.upperBound {
            var text: [UInt8] = []
            start += export.append(rows.span.extracting(start..<range.upperBound), to: &text)
            try file.write(text, 0..<text.count)
            if export.next != nil { try goOn() }
        }
        drawProgress()
    }

    private mutating func drawProgress() {
        guard let until = span?.until, let last = export.lastSequence else { return }
        let first = span?.first ?? export.firstSequence ?? last
        span?.first = first
        let now = Clock.monotonicNanoseconds()
        var line =
            progress
            ?? ProgressLine(
                total: until - min(first, until), isShown: StandardStream.error.isTerminal, now: now
            )
        line.draw(events: earlierRows + export.rowCount, bytes: last - min(first, last), now: now)
        progress = line
    }

    /// Ends the file that is full, and begins another.
    private mutating func goOn() throws(SystemError) {
        try end()
        earlierRows += export.rowCount
        fileCount += 1
        file = try OutputFile(finishing: Self.name(fileCount, of: path ?? ""))
        export = export.following
    }

    mutating func finish() throws(SystemError) { try end() }

    private mutating func end() throws(SystemError) {
        var text: [UInt8] = []
        export.finish(&text)
        try file.write(text, 0..<text.count)
        try file.finish()
        progress?.clear()
        guard let path else {
            if let warning = export.warning { StandardStream.error.write("warning: \(warning)\n") }
            return
        }
        StandardStream.error.write("\(Self.name(fileCount, of: path)): \(export.summary)\n")
    }

    /// `events.csv`, `events-2.csv`, …
    static func name(_ number: Int, of path: String) -> String {
        guard number > 1 else { return path }
        let name = path.split(separator: "/", omittingEmptySubsequences: false).last ?? ""
        guard let dot = name.lastIndex(of: "."), dot > name.startIndex else {
            return "\(path)-\(number)"
        }
        return "\(path.dropLast(name[dot...].count))-\(number)\(name[dot...])"
    }
}
