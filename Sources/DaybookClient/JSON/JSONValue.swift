import Foundation

/// Any JSON value, such as a note. It keeps its text, so numbers keep all their digits, and
/// members their order.
///
/// ```swift
/// let note: JSONValue = ["rows": count, "files": ["a.csv", "b.csv"]]
/// note["rows"]?.int
/// ```
///
/// A nested literal whose values have different types needs `as JSONValue`.
public struct JSONValue: Sendable, CustomStringConvertible {
    /// JSON's `null`.
    public static let null: JSONValue = .init(valid: "null".utf8)

    /// Valid JSON in UTF-8, without white space around it.
    let bytes: [UInt8]
    private let children: [JSONScanner.Child]

    /// Reads JSON text, and throws if it is not valid.
    public init(parsing text: String) throws {
        guard let value = JSONValue(bytes: Array(text.utf8)) else {
            throw DaybookError(.configuration, "the text is not valid JSON")
        }
        self = value
    }

    /// Encodes one of your own types. Dates become ISO 8601 text.
    public init(encoding value: some Encodable) throws {
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
        encoder.dateEncodingStrategy = .custom { try $0.timestamp.encode(to: $1) }
        self.init(valid: try encoder.encode(value))
    }

    init?(bytes: [UInt8]) {
        guard let (range, children) = JSONScanner.scan(bytes) else { return nil }
        if range.count < bytes.count {
            self.init(valid: bytes[range])
        } else {
            self.init(bytes: bytes, children: children)
        }
    }

    init(valid text: some Sequence<UInt8>) {
        let bytes = Array(text)
        let isContainer = bytes.first == UInt8(ascii: "{") || bytes.first == UInt8(ascii: "[")
        self.init(
            bytes: bytes, children: isContainer ? JSONScanner.scan(bytes)?.children ?? [] : [])
    }

    private init(bytes: [UInt8], children: [JSONScanner.Child]) {
        self.bytes = bytes
        self.children = children
    }

    /// Decodes the value as one of your own types. Dates are read as ISO 8601 text.
    public func decode<Value: Decodable>(_ type: Value.Type = Value.self) throws -> Value {
        let decoder = JSONDecoder()
        decoder.dateDecodingStrategy = .custom {
            let text = try String(from: $0)
            return try Date.ISO8601FormatStyle(includingFractionalSeconds: text.contains("."))
                .parse(text)
        }
        return try decoder.decode(type, from: Data(bytes))
    }

    /// The JSON text.
    public var description: String { String(decoding: bytes, as: UTF8.self) }

    /// The value if it is a string.
    public var string: String? {
        guard bytes.first == UInt8(ascii: "\"") else { return nil }
        if bytes.contains(UInt8(ascii: "\\")) { return try? decode() }
        return String(decoding: bytes[1..<bytes.count - 1], as: UTF8.self)
    }

    /// The value if it is written as an integer, and fits. ``decode(_:)`` reads other numbers.
    public var int: Int? { Int(description) }
    /// The value if it is `true` or `false`.
    public var bool: Bool? { Bool(description) }

    /// The elements if the value is an array.
    public var array: [JSONValue]? {
        bytes.first == UInt8(ascii: "[") ? children.map { part($0.value) } : nil
    }

    /// The members if the value is an object.
    public var object: [String: JSONValue]? {
        guard bytes.first == UInt8(ascii: "{") else { return nil }
        return Dictionary(children.map { (part($0.name).string ?? "", part($0.value)) }) { $1 }
    }

    /// The member of this name, if the value is an object that has one.
    public subscript(name: String) -> JSONValue? { member(name).map { part($0.value) } }

    /// The same as `self[name]?.array`, without a copy of the whole array, which may be a large page.
    func elements(of name: String) -> [JSONValue]? {
        guard let start = member(name)?.value.lowerBound, bytes[start] == UInt8(ascii: "[") else {
            return nil
        }
        return JSONScanner.children(at: start, in: bytes).map { part($0.value) }
    }

    private func member(_ name: String) -> JSONScanner.Child? {
        let wanted = name.utf8
        return children.last {
            // Only a name with escapes can be longer than its text.
            let length = $0.name.count - 2
            guard length >= wanted.count else { return false }
            let text = bytes[$0.name.lowerBound + 1..<$0.name.upperBound - 1]
            if length == wanted.count { return text.elementsEqual(wanted) && !text.contains(0x5C) }
            return text.contains(0x5C) && part($0.name).string == name
        }
    }

    private func part(_ range: Range<Int>) -> JSONValue { JSONValue(valid: bytes[range]) }
}

extension JSONValue: Equatable {
    /// White space, escapes and the order of members do not count. Numbers are compared as written.
    public static func == (left: JSONValue, right: JSONValue) -> Bool {
        if left.bytes == right.bytes { return true }
        if let object = left.object { return object == right.object }
        if let array = left.array { return array == right.array }
        return left.string != nil && left.string == right.string
    }
}
