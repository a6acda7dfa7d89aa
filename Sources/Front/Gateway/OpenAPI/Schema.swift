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
    /// Appends the schema as JSON.
    func append(to output: inout [UInt8]) {
        var object = JSONObjectWriter(to: &output)
        append(&object, to: &output)
        object.close(to: &output)
    }

    private func append(_ object: inout JSONObjectWriter, to output: inout [UInt8]) {
        switch self {
        case .any: break
        case .text(let limit):
            object.member("type", "string", to: &output)
            if let limit { object.member("maxLength", UInt64(limit), to: &output) }
        case .name(let limit):
            object.member("type", "string", to: &output)
            object.member("maxLength", UInt64(limit), to: &output)
            object.member("pattern", "^[^\\x00-\\x1f\\x7f]*$", to: &output)
        case .time:
            object.member("type", "string", to: &output)
            object.member("format", "date-time", to: &output)
        case .hexadecimal(let digits):
            object.member("type", "string", to: &output)
            object.member("pattern", "^[0-9a-f]{\(digits)}$", to: &output)
        case .words(let words):
            object.member("type", "string", to: &output)
            object.member("enum", words, to: &output)
        case .signedInteger:
            object.member("type", "integer", to: &output)
            object.member("format", "int64", to: &output)
        case .integer(let range):
            object.member("type", "integer", to: &output)
            // Without a format, generated clients use 32 bits.
            if range.upperBound > UInt64(Int32.max) {
                object.member("format", "int64", to: &output)
            }
            object.member("minimum", range.lowerBound, to: &output)
            if range.upperBound < .max {
                object.member("maximum", range.upperBound, to: &output)
            }
        case .number:
            object.member("type", "number", to: &output)
            object.member("format", "double", to: &output)
        case .flag: object.member("type", "boolean", to: &output)
        case .constant(let value):
            // For a boolean `const`, openapi-python-client writes code that does not parse.
            object.member("type", "boolean", to: &output)
            object.name("enum", to: &output)
            output.append(contentsOf: "[\(value)]".utf8)
        case .binary:
            object.member("type", "string", to: &output)
            object.member("format", "binary", to: &output)
        case .lines:
            // openapi-generator's Python client reads NDJSON only as bytes, and openapi-python-client
            // only as a string. This spelling is bytes to the first and a string to the second.
            object.member("type", "string", to: &output)
            object.member("contentMediaType", "application/octet-stream", to: &output)
        case .code(let code): object.member("const", UInt64(code), to: &output)
        case .null: object.member("type", "null", to: &output)
        case .named(let name, _):
            object.member("$ref", "#/components/schemas/\(name)", to: &output)
        case .array, .object, .either, .base64: appendNested(&object, to: &output)
        }
    }

    private func appendNested(_ object: inout JSONObjectWriter, to output: inout [UInt8]) {
        switch self {
        case .array(let element):
            object.member("type", "array", to: &output)
            object.name("items", to: &output)
            element.append(to: &output)
        case .either(let schemas):
            object.name("anyOf", to: &output)
            var array = JSONArrayWriter(to: &output)
            for schema in schemas {
                array.element(to: &output)
                schema.append(to: &output)
            }
            array.close(to: &output)
        case .base64(let content):
            object.member("type", "string", to: &output)
            object.member("contentEncoding", "base64", to: &output)
            object.member("contentMediaType", "application/json", to: &output)
            object.name("contentSchema", to: &output)
            content.append(to: &output)
        case .object(let members, let isOpen):
            object.member("type", "object", to: &output)
            if !members.isEmpty {
                object.name("properties", to: &output)
                var properties = JSONObjectWriter(to: &output)
                for member in members {
                    properties.name(member.name, to: &output)
                    member.schema.append(to: &output)
                }
                properties.close(to: &output)
            }
            let required = members.filter(\.isRequired).map(\.name)
            if !required.isEmpty { object.member("required", required, to: &output) }
            if !isOpen { object.member("additionalProperties", false, to: &output) }
        default: preconditionFailure("\(self) holds no other schema")
        }
    }
}
