import Bytes
import EventFiles
import ImportSuggestions
import JSON
import Records

// Also built into `tools/fuzz`, as its target `table`.

/// Reads any bytes as flags of `daybook append` and a file. Traps if an invariant fails.
///
/// The first line has the flags, with a tab between words. The rest is the file.
enum TableTrial {
    private static let parameters: [EventParameter] =
        ["unique_id", "script_name", "host_name", "file_name", "start_time"].map {
            EventParameter($0, isRequired: true)
        } + [
            EventParameter("stop_time"), EventParameter("notes", .values),
            EventParameter("updated_in"), EventParameter("expected_revision", .number),
        ]

    private struct Reading {
        var events: [FileEvent] = []
        var error: (any Error)?
        var isTable: Bool = false
    }

    /// Returns the number of events that the file gave, as it is or with the suggested flags.
    @discardableResult
    static func run(_ input: [UInt8], _ random: inout RandomSource) -> Int {
        let flags: ArraySlice<UInt8> = input.prefix { $0 != 0x0A }
        let words: [String] = flags.split(separator: 0x09).map {
            String(decoding: $0, as: UTF8.self)
        }
        let bytes: [UInt8] = Array(input.dropFirst(flags.count + 1))
        guard let options: EventFile.Options = options(words) else { return 0 }
        let whole: Reading = read(bytes, options)
        guard let suggestion: [String] = (whole.error as? UnreadableFile)?.suggestion,
            !suggestion.isEmpty
        else { return check(whole, bytes, options, &random) }
        guard let suggested: EventFile.Options = self.options(suggestion) else {
            preconditionFailure("the suggestion is refused: \(suggestion)")
        }
        let second: Reading = read(bytes, suggested)
        precondition(!second.events.isEmpty, "the suggestion reads no row: \(suggestion)")
        return check(second, bytes, suggested, &random)
    }

    /// nil if a flag's value is refused.
    private static func options(_ words: [String]) -> EventFile.Options? {
        var options = EventFile.Options(parameters: parameters)
        options.derivesID = words.contains("--derive-id")
        options.keepsOtherColumns = words.contains("--other-to-notes")
        options.dateOrder = words.contains("ymd") ? .yearFirst : nil
        do throws(UnreadableFile) {
            for (flag, value) in zip(words, words.dropFirst()) {
                if flag == "--columns" { options.columns = try ColumnNames(value, parameters) }
                if flag == "--set" { options.constants.append(try EventConstant(value)) }
            }
        } catch {
            return nil
        }
        return options
    }

    private static func read(
        _ bytes: [UInt8], _ options: EventFile.Options, step: Int = .max,
        from start: FilePlace? = nil
    ) -> Reading {
        var file = EventFile(options, from: start, advisor: .suggestingFlags)
        var reading = Reading()
        var rest: ArraySlice<UInt8> = bytes[...]
        do {
            repeat {
                file.append(Array(rest.prefix(step)))
                rest = rest.dropFirst(step)
                if rest.isEmpty { file.end() }
                while let event: FileEvent = try file.next() { reading.events.append(event) }
            } while !rest.isEmpty
        } catch {
            reading.error = error
        }
        _ = (file.warnings, file.alteredExport, file.unknownNames, file.objection)
        reading.isTable = !file.summary.hasPrefix("JSON")
        return reading
    }

    /// Rows become JSON objects, whatever pieces the file comes in and wherever reading resumes.
    private static func check(
        _ whole: Reading, _ bytes: [UInt8], _ options: EventFile.Options,
        _ random: inout RandomSource
    ) -> Int {
        guard whole.isTable, whole.error == nil, !whole.events.isEmpty else { return 0 }
        var count: Int = 0
        for event in whole.events {
            guard case .event(let json) = event.content else { continue }
            var document = JSONDocument()
            precondition(
                (try? document.parse(json.span)) != nil && document.kind(document.root) == .object
                    && !json.contains(0x0A),
                "no object on one line: \(String(decoding: json, as: UTF8.self))")
            count += 1
        }
        let inPieces: Reading = read(bytes, options, step: 1 + random.below(40))
        precondition(inPieces.events == whole.events, "pieces give other events")
        let index: Int = random.below(whole.events.count)
        // A last row that may be unfinished is read again. Mixed line ends are learned from earlier rows.
        guard index + 1 < whole.events.count, !hasMixedLineEnds(bytes) else { return count }
        let resumed: Reading = read(bytes, options, from: whole.events[index].next)
        precondition(
            resumed.events.map(\.content) == whole.events[(index + 1)...].map(\.content),
            "resuming after event \(index) gives other events")
        return count
    }

    private static func hasMixedLineEnds(_ bytes: [UInt8]) -> Bool {
        let pairs: Int = zip(bytes, bytes.dropFirst()).count { $0 == 0x0D && $1 == 0x0A }
        let counts: [Int] = [0x0D, 0x0A].map { (end: UInt8) in bytes.count { $0 == end } - pairs }
        return (counts + [pairs]).count { $0 > 0 } > 1
    }
}
