import Bytes
package import CommandLine
package import EventFiles
import Records
import Times

/// The flags that say how a file of events is read, for `append` and `alert check`.
package enum ImportFlags {
    package static let all: [Flag] = [
        .value(
            "application", "SLUG",
            "application of the events (default: the event's, else the token's)",
            variable: "DAYBOOK_APPEND_APPLICATION"),
        .value(
            "date-order", "ORDER",
            "how to read 02/11/2026: mdy, dmy or ymd (needed if neither the file nor its application says)",
            variable: "DAYBOOK_APPEND_DATE_ORDER"),
        .value(
            "columns", "NAMES",
            "which column holds which field: FIELD=COLUMN,…; or a field for each column, in order"),
        .repeated(
            "set", "FIELD=VALUE", "value for events that have none, such as host_name=fms1",
            variable: "DAYBOOK_APPEND_SET"),
        .toggle("derive-id", "make a unique_id from the contents of each row that has none"),
        .toggle("keep-repeats", "with --derive-id, record identical rows as events of their own"),
        .toggle("other-to-notes", "put all other columns into notes, under their names"),
        .value("encoding", "NAME", "encoding of a file that is not UTF-8, such as windows-1252"),
        .value("from-line", "N", "begin at this line of the file"),
    ]

    /// Builds the file reader's options. The file may use any parameter of a single post.
    static func options(_ arguments: Arguments) throws -> EventFile.Options {
        var options = EventFile.Options(parameters: EventParameter.all)
        options.encoding = arguments.value("encoding")
        options.mayGrow = arguments.value("checkpoint") != nil
        options.firstLine = try fromLine(arguments) ?? 1
        options.derivesID = arguments.isSet("derive-id")
        options.keepsRepeats = arguments.isSet("keep-repeats")
        if options.keepsRepeats, !options.derivesID {
            throw UsageError("--keep-repeats needs --derive-id")
        }
        if options.keepsRepeats, options.mayGrow {
            throw UsageError(
                "--keep-repeats must count from line 1, so leave out --checkpoint: repeating an import is safe without it"
            )
        }
        options.keepsOtherColumns = arguments.isSet("other-to-notes")
        options.dateOrder = try dateOrder(arguments)
        options.zones = { TimeZones.ofThisMachine[$0] }
        options.columns = try columns(arguments)
        for text in arguments.all("set") {
            do throws(UnreadableFile) {
                options.constants.append(try EventConstant(text))
            } catch {
                throw UsageError("--set: \(error)")
            }
        }
        return options
    }

    private static func columns(_ arguments: Arguments) throws -> ColumnNames? {
        do throws(UnreadableFile) {
            guard let text: String = try columnsText(arguments) else { return nil }
            return try ColumnNames(text, EventParameter.all)
        } catch {
            throw UsageError("--columns: \(error)")
        }
    }

    private static func columnsText(_ arguments: Arguments) throws(UnreadableFile) -> String? {
        try ColumnNames.joined(
            arguments.overridden["columns", default: []] + arguments.all("columns"))
    }

    static func application(_ arguments: Arguments) throws -> String? {
        let slug: String? = arguments.value("application")
        guard slug != "" else { throw UsageError("--application needs a slug") }
        return slug
    }

    static func dateOrder(_ arguments: Arguments) throws -> DateOrder? {
        guard let slug: String = arguments.value("date-order") else { return nil }
        if let order: DateOrder = DateOrder.allCases.first(where: { $0.slug == slug }) {
            return order
        }
        throw UsageError("--date-order must be mdy, dmy or ymd")
    }

    static func fromLine(_ arguments: Arguments) throws -> UInt64? {
        try arguments.number("from-line", in: 1...UInt64(Int64.max))
    }

    /// A checksum of the flags that decide which events a file gives.
    static func checksum(_ arguments: Arguments) -> UInt32 {
        let columns: String? = try? columnsText(arguments)
        var words: [String] = [columns ?? ""] + arguments.all("set").sorted()
        words += ["derive-id", "other-to-notes", "copy"].filter { arguments.isSet($0) }
        if let label = arguments.value("anew") { words.append("anew=\(label)") }
        let bytes: [UInt8] = Array(words.joined(separator: "\0").utf8)
        return CRC32C.checksum(bytes.span, continuing: 0)
    }
}

extension CommandFailure {
    /// Prints the doubts about a suggestion. `name`: of the file.
    package static func unreadable(_ error: UnreadableFile, _ name: String) -> CommandFailure {
        let flags: String = error.suggestion.map { ShellWord.quoted($0) }.joined(separator: " ")
        let advice: String =
            flags.isEmpty ? "" : ". If this guess is right, add these flags: \(flags)"
        for doubt in error.doubts { Warnings.print("note: \(doubt)") }
        return CommandFailure(.refused, Printable.text("\(name) \(error)\(advice)"))
    }
}

extension EventParameter {
    /// Those of the route that records one event; a test compares the two. A token in a file is
    /// passed over.
    static let all: [EventParameter] = [
        .init("unique_id", isRequired: true), .init("script_name", isRequired: true),
        .init("host_name", isRequired: true), .init("file_name", isRequired: true),
        .init("start_time", isRequired: true), .init("stop_time"), .init("notes", .values),
        .init("updated_in"), .init("expected_revision", .number), .init("token"),
        .init("application_view"), .init("application"), .init("session_view"),
    ]
}
