import JSON

/// A JSON Schema (2020-12, as OpenAPI 3.1 has it), as far as the gateway's answers and parameters
/// need one.
indirect enum Schema: Sendable {
    case any
    /// A string of at most so many characters.
    case text(Int? = nil)
    /// A string of one line: no control characters.
    case name(Int)
    /// RFC 3339.
    case time
    case hexadecimal(Int)
    /// One of these strings.
    case words([String])
    case integer(ClosedRange<UInt64> = 0...(.max))
    case signedInteger
    case number
    case flag
    case constant(Bool)
    case code(Int)
    case array(Schema)
    case object([Member], isOpen: Bool = false)
    case null
    case either([Schema])
    /// A schema that stands once under `components/schemas`, and is referred to by its name.
    case named(String, Schema)
    /// A string that is JSON in base64.
    case base64(Schema)
    /// A whole body that is not text.
    case binary
    /// A whole body of NDJSON.
    case lines

    struct Member: Sendable {
        let name: String
        let schema: Schema
        var isRequired = true
    }

    static func nullable(_ schema: Schema) -> Schema { .either([schema, .null]) }

    /// The id of a token, session or user.
    static let id: Schema = .hexadecimal(16)
    static let reach: Schema = .words(["own", "all"])

    /// The named schemas in it, at any depth.
    var components: [(name: String, schema: Schema)] {
        switch self {
        case .named(let name, let schema): [(name, schema)] + schema.components
        case .array(let schema), .base64(let schema): schema.components
        case .either(let schemas): schemas.flatMap(\.components)
        case .object(let members, _): members.flatMap(\.schema.components)
        case .any, .text, .name, .time, .hexadecimal, .words, .integer, .number, .flag, .constant,
            .code, .null, .binary, .lines, .signedInteger:
            []
        }
    }
}

extension Schema.Member {
    static func required(_ name: String, _ schema: Schema) -> Self {
        Self(name: name, schema: schema)
    }

    static func optional(_ name: String, _ schema: Schema) -> Self {
        Self(name: name, schema: schema, isRequired: false)
    }
}

extension Schema {
    var json: JSONObject {
        switch self {
        case .any: [:]
        case .text(let limit): ["type": "string", "maxLength": limit]
        case .name(let limit):
            ["type": "string", "maxLength": limit, "pattern": "^[^\\x00-\\x1f\\x7f]*$"]
        case .time: ["type": "string", "format": "date-time"]
        case .hexadecimal(let digits): ["type": "string", "pattern": "^[0-9a-f]{\(digits)}$"]
        case .words(let words): ["type": "string", "enum": words]
        case .signedInteger: ["type": "integer", "format": "int64"]
        case .integer(let range): Self.json(ofIntegerIn: range)
        case .number: ["type": "number", "format": "double"]
        case .flag: ["type": "boolean"]
        // For a boolean `const`, openapi-python-client writes code that does not parse.
        case .constant(let value): ["type": "boolean", "enum": [value]]
        case .binary: ["type": "string", "format": "binary"]
        // openapi-generator's Python client reads NDJSON only as bytes, and openapi-python-client
        // only as a string. This spelling is bytes to the first and a string to the second.
        case .lines: ["type": "string", "contentMediaType": "application/octet-stream"]
        case .code(let code): ["const": code]
        case .null: ["type": "null"]
        case .named(let name, _): ["$ref": "#/components/schemas/\(name)"]
        case .array(let element): ["type": "array", "items": element.json]
        case .either(let schemas): ["anyOf": schemas.map(\.json)]
        case .base64(let content):
            [
                "type": "string", "contentEncoding": "base64",
                "contentMediaType": "application/json", "contentSchema": content.json,
            ]
        case .object(let members, let isOpen): Self.json(ofObjectWith: members, isOpen: isOpen)
        }
    }

    private static func json(ofIntegerIn range: ClosedRange<UInt64>) -> JSONObject {
        // Without a format, generated clients use 32 bits.
        let isWide = range.upperBound > UInt64(Int32.max)
        return [
            "type": "integer", "format": isWide ? "int64" : nil, "minimum": range.lowerBound,
            "maximum": range.upperBound < UInt64.max ? range.upperBound : nil,
        ]
    }

    private static func json(ofObjectWith members: [Member], isOpen: Bool) -> JSONObject {
        var properties: JSONObject = [:]
        for member in members { properties.add(member.name, member.schema.json) }
        let required = members.filter(\.isRequired).map(\.name)
        return [
            "type": "object", "properties": members.isEmpty ? nil : properties,
            "required": required.isEmpty ? nil : required,
            "additionalProperties": isOpen ? nil : false,
        ]
    }
}
