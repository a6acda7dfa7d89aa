import Bytes
import Records

/// One event, alert or incident in a chat message. Clients wrote its title and values.
struct ChatEntry: Equatable, Sendable {
    /// Entries in one chat message. More wait for the next.
    static let limit: Int = 10
    /// Bytes of a title or value in a chat message. A longer one is cut, and ends with an ellipsis.
    static let valueBytes: Int = 255
    /// Bytes of a link in a chat message. A longer one is left out.
    private static let linkBytes: Int = 400

    struct Field: Equatable, Sendable {
        let name: String
        let value: String
        /// People copy a command, so its URLs and paths must not gain invisible characters.
        var hasCommand: Bool = false

        func inertValue(limit: Int, escapesEntities: Bool = false) -> String {
            ChatText.inert(
                value, limit: limit, escapesEntities: escapesEntities, keepsAddresses: hasCommand)
        }
    }

    /// A page of the web console. The operator wrote its URL, except for a percent-encoded unique_id.
    struct Link: Equatable, Sendable {
        let label: String
        let url: String
    }

    enum Tone: Sendable {
        case problem, recovery, neutral
    }

    let title: String
    /// At most nine.
    let fields: [Field]
    /// At most two.
    let links: [Link]
    /// Whether it sums up the entries after it.
    var isHeading: Bool = false
    var tone: Tone = .neutral
    /// Empty if it is not about one host.
    var host: String = ""

    init(title: String, fields: [Field], links: [Link?]) {
        self.title = title
        self.fields = fields
        self.links = links.compactMap { $0 }.filter { $0.url.utf8.count <= Self.linkBytes }
    }

    /// `console`: where the web console is.
    init(_ event: AlertedEvent, console: String?) {
        let title: String = "\(event.scriptName.cut(toBytes: 120)) on \(event.hostName)"
        let fields: [Field] = [
            Field(name: "rule", value: event.rule),
            Field(name: "start_time", value: event.startTime),
            Field(name: "stop_time", value: event.stopTime.isEmpty ? "none yet" : event.stopTime),
            Field(name: "unique_id", value: event.uniqueID),
            Field(name: "application", value: event.application),
            Field(name: "revision", value: "\(event.revision)"),
            Field(name: "sequence", value: "\(event.sequence)"),
        ]
        let link: Link? = console.map {
            Link(label: "Open in Daybook", url: MailText.link(to: event, console: $0))
        }
        self.init(title: title, fields: fields, links: [link])
        (tone, host) = (.problem, event.hostName)
    }

    /// The entry of the row that `facts` has read.
    init(_ facts: EventFacts, _ rows: Span<UInt8>) {
        title = facts.sentence(rows)
        var fields: [Field] = []
        let texts: [StaticString] = [
            "outcome", "start_time", "stop_time", "unique_id", "application",
        ]
        for name in texts {
            guard let value = facts.text(name, rows) else { continue }
            fields.append(Field(name: "\(name)", value: value))
        }
        let values: [StaticString] = ["revision", "sequence", "notes", "details"]
        for name in values {
            guard let range = facts.raw(name, rows) else { continue }
            // Enough to tell that it is cut.
            let start: [UInt8] = rows.copy(range.prefix(Self.valueBytes + 8))
            fields.append(Field(name: "\(name)", value: String(decoding: start, as: UTF8.self)))
        }
        self.fields = fields
        links = []
        tone = facts.hasFailed(rows) ? .problem : .neutral
        host = facts.text("host_name", rows) ?? ""
    }
}

/// Makes text that clients wrote inert.
///
/// It goes only into elements for which the services document no markup. This is the second guard,
/// against apps that detect links and mentions in any text.
enum ChatText {
    /// Invisible, and no line breaks at it.
    private static let wordJoiner: String = "\u{2060}"

    /// One line of at most `limit` bytes. `escapesEntities`: `&`, `<` and `>` are written as in HTML.
    static func inert(
        _ text: String, limit: Int, escapesEntities: Bool = false, keepsAddresses: Bool = false
    ) -> String {
        var pieces: [String] = []
        var size: Int = 0
        var previous: Unicode.Scalar = " "
        for scalar in text.unicodeScalars {
            let separator: String = needsJoiner(previous, scalar, keepsAddresses) ? wordJoiner : ""
            let piece: String = separator + spelling(of: scalar, escapesEntities: escapesEntities)
            pieces.append(piece)
            size += piece.utf8.count
            previous = scalar
            guard size > limit else { continue }
            while size > limit - "…".utf8.count, let last = pieces.popLast() {
                size -= last.utf8.count
            }
            return pieces.joined() + "…"
        }
        return pieces.joined()
    }

    /// Only the letters, digits and hyphens of `text`, for places where a service reads markup.
    static func words(_ text: String) -> String {
        text.unicodeScalars.split {
            !$0.properties.isAlphabetic && !("0"..."9").contains($0) && $0 != "-"
        }.map { String($0) }.joined(separator: " ")
    }

    /// Whether the pair could begin a mention, a tag, a link or a card's `{{DATE()}}` function.
    private static func needsJoiner(
        _ first: Unicode.Scalar, _ second: Unicode.Scalar, _ keepsAddresses: Bool
    ) -> Bool {
        switch (first, second) {
        case ("@", _), ("<", _), ("]", "("), ("{", "{"), ("$", "{"): true
        case (":", "/"), ("w", "."), ("W", "."): !keepsAddresses
        default: false
        }
    }

    private static func spelling(of scalar: Unicode.Scalar, escapesEntities: Bool) -> String {
        switch scalar {
        case "&" where escapesEntities: return "&amp;"
        case "<" where escapesEntities: return "&lt;"
        case ">" where escapesEntities: return "&gt;"
        default: break
        }
        // A line break could forge a field, and a change of direction could disguise one.
        switch scalar.properties.generalCategory {
        case .control, .lineSeparator, .paragraphSeparator: return " "
        default: return scalar.properties.isBidiControl ? " " : String(scalar)
        }
    }
}
