import Bytes
import Crypto
import JSON

// Invariants: a derived id depends only on the row and on the constants that fill its required
// parameters. Its recipe never changes, because a later import must find the same ids.

/// The content of a row, from which `--derive-id` makes an id.
package enum RowIdentity: Equatable, Sendable {
    /// The names and texts of a table's cells, each written by `appendPart`.
    case cells([UInt8])
    /// A JSON object as it stands in the file.
    case object([UInt8])

    /// The number of bytes of the SHA-256 digest that a derived id keeps.
    private static let idBytes: Int = 16

    /// `constants`: those that fill required parameters, in the order of their names.
    func id(with constants: [(name: String, json: [UInt8])], _ hash: SHA256) -> String {
        var parts: [UInt8] = []
        for (name, json) in constants {
            Self.appendPart(Array(name.utf8), to: &parts)
            Self.appendPart(json, to: &parts)
        }
        Self.appendPart(canonical, to: &parts)
        let digits = Hex.encode(Array(hash.hash(parts).prefix(Self.idBytes)))
        return EventParameter.derivedIDPrefix + digits
    }

    /// Whether the row gets `id` if some of `names`, by parameter, come from `--set` and the others from columns.
    package func derives(_ id: String, names: [String: String]) -> Bool {
        var choices: [[(name: String, json: [UInt8])]] = [[]]
        for (name, value) in names.sorted(by: { $0.key < $1.key }) {
            var json: [UInt8] = []
            JSONWriter.append(value, to: &json)
            choices += choices.map { $0 + [(name, json)] }
        }
        let (row, hash) = (RowIdentity.cells(canonical), SHA256())
        return choices.contains { row.id(with: $0, hash) == id }
    }

    private var canonical: [UInt8] {
        switch self {
        case .cells(let parts): return parts
        case .object(let json):
            var (document, output): (JSONDocument, [UInt8]) = (JSONDocument(), [])
            guard (try? document.parse(json.span)) != nil else { return json }
            document.appendCanonical(document.root, from: json.span, to: &output)
            return output
        }
    }

    /// Appends bytes with their length, so that no two lists of parts give the same bytes.
    static func appendPart(_ bytes: [UInt8], to output: inout [UInt8]) {
        output += "\(bytes.count):".utf8
        output += bytes
    }
}
