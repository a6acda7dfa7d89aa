import JSON

/// A JSON Schema (2020-12, as OpenAPI 3.1 has it), as far as the gateway's answers and parameters
/// need one.
///
/// It is published in the plainest form, which generators can translate and which later releases
/// still fit. Keywords with `x-` keep the exact form, and the tests hold responses to that.
indirect enum Schema: Sendable {
    case any
    /// A string of at most so many characters.
    case text(Int? = nil)
    /// A string of one line: no control characters.
    case name(Int)
    /// RFC 3339.
    case time
    case hexadecimal(Int)
    /// In a response, one of these strings. A later release may add more.
    case words([String])
    /// In a request, one of these strings.
    case choice([String])
    case integer(ClosedRange<UInt64> = 0...(.max))
    case signedInteger
    case number
    case flag
    case constant(Bool)
    case code(Int)
    case array(Schema)
    /// An object in a response. `isOpen`: this release already sends more than these members.
    case object([Member], isOpen: Bool = false)
    /// An object in a request.
    case parameters([Member])
    case nullable(Schema)
    /// One of these objects. It is published as one object with the members of all, so members
    /// of the same name need the same type.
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

    /// The id of a token, session or user.
    static let id: Schema = .hexadecimal(16)
    static let reach: Schema = .words(["own", "all"])

    /// The named schemas in it, at any depth.
    var components: [(name: String, schema: Schema)] {
        switch self {
        case .named(let name, let schema): [(name, schema)] + schema.components
        case .array(let schema), .base64(let schema), .nullable(let schema): schema.components
        case .either(let schemas): schemas.flatMap(\.components)
        case .object(let members, _), .parameters(let members):
            members.flatMap(\.schema.components)
        case .any, .text, .name, .time, .hexadecimal, .words, .choice, .integer, .number, .flag,
            .constant, .code, .binary, .lines, .signedInteger:
            []
        }
    }

    /// The members of an object. One of several objects requires only those that all require.
    var members: [Member] {
        switch self {
        case .object(let members, _), .parameters(let members): return members
        case .named(_, let schema): return schema.members
        case .either(let schemas):
            let all = schemas.flatMap(\.members)
            var seen: Set<String> = []
            return all.filter { seen.insert($0.name).inserted }.map { member in
                let requiring = all.count { $0.name == member.name && $0.isRequired }
                return Member(
                    name: member.name, schema: member.schema, isRequired: requiring == schemas.count
                )
            }
        default: return []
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
    /// `owners`: the names under which `Descriptions` has its members.
    func json(of owners: [String] = []) -> JSONObject {
        if case .named(let name, _) = self { return ["$ref": "#/components/schemas/\(name)"] }
        var json: JSONObject = ["type": typeName]
        if case .nullable = self, let typeName { json = ["type": [typeName, "null"]] }
        json += keywords(owners)
        return json
    }

    private var typeName: String? {
        switch self {
        case .any: nil
        case .text, .name, .time, .hexadecimal, .words, .choice, .base64, .binary, .lines: "string"
        case .integer, .signedInteger, .code: "integer"
        case .number: "number"
        case .flag, .constant: "boolean"
        case .array: "array"
        case .object, .parameters, .either: "object"
        case .nullable(let schema), .named(_, let schema): schema.typeName
        }
    }

    /// All that it says besides its type.
    private func keywords(_ owners: [String]) -> JSONObject {
        switch self {
        case .any, .flag: [:]
        case .text(let limit): ["maxLength": limit]
        case .name(let limit): ["maxLength": limit, "pattern": "^[^\\x00-\\x1f\\x7f]*$"]
        case .time: ["format": "date-time"]
        case .hexadecimal(let digits): ["pattern": "^[0-9a-f]{\(digits)}$"]
        // Generated clients fail on a response with a word that an `enum` lacks.
        case .words(let words): ["x-extensible-enum": words]
        case .choice(let words): ["enum": words]
        case .signedInteger: ["format": "int64"]
        case .integer(let range): Self.keywords(ofIntegerIn: range)
        case .number: ["format": "double"]
        // For a boolean with `const` or `enum`, generators write code that does not compile.
        case .constant(let value): ["x-const": value]
        case .code(let code): ["x-const": code]
        case .binary: ["format": "binary"]
        // openapi-generator's Python client reads NDJSON only as bytes, and openapi-python-client
        // only as a string. This spelling is bytes to the first and a string to the second.
        case .lines: ["contentMediaType": "application/octet-stream"]
        case .nullable(let schema): schema.keywords(owners)
        case .named(let name, let schema): schema.keywords([name])
        case .array(let element): ["items": element.json(of: owners)]
        case .base64(let content):
            [
                "contentEncoding": "base64", "contentMediaType": "application/json",
                "contentSchema": content.json(of: owners),
            ]
        case .parameters: memberKeywords(owners, and: [:])
        case .object(let members, _) where members.isEmpty: [:]
        // `true` is the default, but without it openapi-generator's Go client refuses new members.
        case .object(_, let isOpen):
            memberKeywords(
                owners, and: ["additionalProperties": true, "x-partial": isOpen ? true : nil])
        // Of `anyOf`, the Swift generator makes one type that requires the members of all.
        case .either(let schemas):
            variantKeywords(schemas, owners + schemas.compactMap(\.componentName))
        }
    }

    private static func keywords(ofIntegerIn range: ClosedRange<UInt64>) -> JSONObject {
        // Without a format, generated clients use 32 bits.
        let isWide = range.upperBound > UInt64(Int32.max)
        return [
            "format": isWide ? "int64" : nil, "minimum": range.lowerBound,
            "maximum": range.upperBound < UInt64.max ? range.upperBound : nil,
        ]
    }

    private var componentName: String? {
        if case .named(let name, _) = self { name } else { nil }
    }

    private func variantKeywords(_ variants: [Schema], _ owners: [String]) -> JSONObject {
        let described: [JSONObject] = variants.map { $0.json(of: owners) }
        return memberKeywords(owners, and: ["additionalProperties": true, "x-variants": described])
    }

    private func memberKeywords(_ owners: [String], and more: JSONObject) -> JSONObject {
        let members: [Member] = self.members
        let isEnvelope: Bool = Set(members.map(\.name)).isSuperset(of: ["code", "request_id"])
        let sources: [String] = isEnvelope ? ["Envelope"] : owners
        var properties: JSONObject = [:]
        for member in members {
            let inner: [String] = owners.map { "\($0).\(member.name)" } + [".\(member.name)"]
            var json: JSONObject = member.schema.json(of: inner)
            json.add("description", Descriptions.text(of: member.name, in: sources))
            properties.add(member.name, json)
        }
        let required = members.filter(\.isRequired).map(\.name)
        var keywords: JSONObject = [
            "properties": properties.isEmpty ? nil : properties,
            "required": required.isEmpty ? nil : required,
        ]
        keywords += more
        return keywords
    }
}
