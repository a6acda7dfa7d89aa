import Bytes
import CommandLine
import JSON
import Linux

/// The events that an erasure leaves, because they have its text only inside a word.
struct InsideWords {
    private let count: Int
    /// These events and those that match.
    private let total: Int
    /// The flags that select all of them, as words for a shell.
    private let flags: String

    init(among all: MatchedEvents, beside matched: MatchedEvents, selectedBy arguments: Arguments) {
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
        guard count > 0 else { return }
        let events = Counted.text(count, "other event has", "other events have")
        StandardStream.error.write(
            Printable.text(
                "\(events) the text only inside a word. To erase those too: daybook erase\(flags) "
                    + "--at-most \(max(total - erased, count))") + "\n")
    }

    func append(_ object: inout JSONObjectWriter, to output: inout [UInt8]) {
        object.member("inside_words", UInt64(count), to: &output)
    }
}
