import Bytes
import CommandLine
import JSON
import Linux

/// The events and records that an erasure leaves, because they have its text only inside a word.
struct InsideWords {
    private let count: Int
    /// The cluster's own records and settings.
    private let records: Int
    /// These events and those that match.
    private let total: Int
    /// The flags that select all of them, as words for a shell.
    private let flags: String

    init(
        among all: MatchedEvents, beside matched: MatchedEvents, records: Int,
        selectedBy arguments: Arguments
    ) {
        self.records = records
        count = all.ids.count { matched.sequences(of: $0) == nil }
        total = all.ids.count
        let connection = Flag.connection.filter { arguments.origins[$0.name] == .flag }
        let selection = Flag.selection + [.text, .textAttribute, .filter, .reason]
        flags =
            (connection + selection).flatMap { flag in
                arguments.all(flag.name).map { " --\(flag.name)=\(ShellWord.quoted($0))" }
            }.joined() + (arguments.value("reason") == nil ? " --reason TEXT" : "")
    }

    /// `erased`: the number of matching events that are gone by now.
    func print(erased: Int) {
        guard count + records > 0 else { return }
        var subjects: [String] = count > 0 ? [Counted.text(count, "other event")] : []
        if records > 0 {
            subjects.append(Counted.text(records, "record or setting", "records or settings"))
        }
        let events = subjects.joined(separator: " and ") + (count + records > 1 ? " have" : " has")
        StandardStream.error.write(
            Printable.text(
                "\(events) the text only inside a word. To erase those too: daybook erase\(flags) "
                    + "--at-most \(max(total - erased, count, 1))") + "\n")
    }

    var json: JSONObject { ["inside_words": count, "records_inside_words": records] }
}
