package import CommandLine
import JSON
import Linux

/// `daybook NOUN show NAME`, for every noun in `Listing.all`: one row of its list, in full.
package enum ShowCommand {
    package static let commands: [Command] = Listing.all.map { listing in
        let example: String = "daybook \(listing.noun) show \(listing.operand.example)"
        return Command(
            words: [listing.noun, "show"], operands: listing.operand.placeholder, operandCount: 1,
            summary: "show the details of one \(listing.noun)", flags: Flag.connection + [.json],
            examples: [example, example + " --json"], run: { try run(listing, $0) })
    }

    private static func run(_ listing: Listing, _ arguments: Arguments) throws -> ExitCode {
        let row: Listing.Row = try Listing.find(in: [listing], arguments).row
        if listing.noun == "user", StandardStream.output.isTerminal, !arguments.isSet("json") {
            StandardStream.output.write(
                Printable.text("access: \(AccessWords(arguments).text(row))") + "\n"
                    + lines(row.object, row.response, indent: "", omitting: AccessWords.members))
            return .done
        }
        StandardStream.output.write(
            arguments.isSet("json")
                ? row.response.raw(row.object) + "\n" : lines(row.object, row.response, indent: ""))
        return .done
    }

    /// A line for each member. The members of an inner object are indented below its name.
    private static func lines(
        _ object: Int, _ response: JSONAnswer, indent: String, omitting omitted: Set<String> = []
    ) -> String {
        let document: JSONDocument = response.document
        guard document.kind(object) == .object else { return "" }
        var text: String = ""
        var next: Int? = document.firstChild(of: object)
        while let name = next {
            next = document.nextName(after: name, in: object)
            if omitted.contains(words(name, response)) { continue }
            let label: String = indent + words(name, response).map { $0 == "_" ? " " : $0 } + ":"
            let value: Int = document.value(of: name)
            text +=
                document.kind(value) == .object
                ? Printable.text(label) + "\n" + lines(value, response, indent: indent + "  ")
                : Printable.text("\(label) \(words(value, response))") + "\n"
        }
        return text
    }

    private static func words(_ value: Int, _ response: JSONAnswer) -> String {
        let document: JSONDocument = response.document
        if let isTrue = document.boolean(value) { return isTrue ? "yes" : "no" }
        let text: String =
            switch document.kind(value) {
            case .null: ""
            case .array:
                response.elements(of: value).map { words($0, response) }.joined(separator: ", ")
            default: document.string(value, from: response.bytes.span) ?? response.raw(value)
            }
        return text.isEmpty ? "-" : text
    }
}
