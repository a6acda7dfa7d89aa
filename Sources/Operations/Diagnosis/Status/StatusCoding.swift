package import JSON
package import Records

// Each type of the status lists its JSON members once, in `code`. The writer, the reader and the
// gateway's OpenAPI schema all follow that list, so they cannot disagree on a name.
//
// The reader never fails, because servers of other releases have other members. It ignores unknown
// ones, and a property keeps its default if its member is missing or of another type.

/// A JSON value in the cluster's status.
package protocol StatusValue: Equatable, Sendable {
    /// Returns nil if the node is of another type.
    static func read(_ node: Int, in json: JSONAnswer) -> Self?
    /// The value to write. Optionals are no `JSONValue` themselves, because literals leave nil out.
    var jsonValue: any JSONValue { get }
}

extension StatusValue where Self: JSONValue {
    package var jsonValue: any JSONValue { self }
}

/// A JSON object in the cluster's status.
package protocol StatusObject: StatusValue, JSONValue {
    init()
    /// Passes each member to the coder, in the order of the response.
    mutating func code(_ coder: inout some StatusCoder)
}

package protocol StatusCoder {
    /// Codes a member, which is left out while it equals `omitted`. That must be its default.
    mutating func member<Value: StatusValue>(
        _ name: StaticString, _ value: inout Value, unless omitted: Value?)
}

extension StatusCoder {
    /// Codes a member that is always written; nil becomes `null`.
    mutating func member(_ name: StaticString, _ value: inout some StatusValue) {
        member(name, &value, unless: .none)
    }

    /// Codes a member that is left out while it is nil.
    mutating func optional<Value: StatusValue>(_ name: StaticString, _ value: inout Value?) {
        member(name, &value, unless: .some(.none))
    }
}

private struct StatusWriter: StatusCoder {
    var object: JSONObject = [:]

    mutating func member<Value: StatusValue>(
        _ name: StaticString, _ value: inout Value, unless omitted: Value?
    ) {
        if let omitted, value == omitted { return }
        object.add(name.description, value.jsonValue)
    }
}

private struct StatusReader: StatusCoder {
    let json: JSONAnswer
    let object: Int

    func member<Value: StatusValue>(_ name: StaticString, _ value: inout Value, unless _: Value?) {
        if let node = json.member(name, object), let found = Value.read(node, in: json) {
            value = found
        }
    }
}

extension StatusObject {
    package init(_ json: JSONAnswer) { self = Self.read(json.document.root, in: json) ?? Self() }

    package static func read(_ node: Int, in json: JSONAnswer) -> Self? {
        guard json.document.kind(node) == .object else { return nil }
        var (value, reader) = (Self(), StatusReader(json: json, object: node))
        value.code(&reader)
        return value
    }

    package func appendJSON(to output: inout [UInt8]) {
        var (value, writer) = (self, StatusWriter())
        value.code(&writer)
        writer.object.appendJSON(to: &output)
    }
}

extension Bool: StatusValue {
    package static func read(_ node: Int, in json: JSONAnswer) -> Bool? {
        json.document.boolean(node)
    }
}

extension UInt64: StatusValue {
    package static func read(_ node: Int, in json: JSONAnswer) -> UInt64? { UInt64(json.raw(node)) }
}

extension Int64: StatusValue {
    package static func read(_ node: Int, in json: JSONAnswer) -> Int64? { Int64(json.raw(node)) }
}

extension String: StatusValue {
    package static func read(_ node: Int, in json: JSONAnswer) -> String? {
        json.document.string(node, from: json.bytes.span)
    }
}

/// One of a fixed set of words.
package protocol StatusWord: StatusValue, JSONValue, CaseIterable, RawRepresentable<String> {}

extension StatusWord {
    package static func read(_ node: Int, in json: JSONAnswer) -> Self? {
        String.read(node, in: json).flatMap { Self(rawValue: $0) }
    }

    package func appendJSON(to output: inout [UInt8]) { rawValue.appendJSON(to: &output) }
}

extension Timestamp: StatusValue {
    package static func read(_ node: Int, in json: JSONAnswer) -> Timestamp? {
        String.read(node, in: json).flatMap(RFC3339.timestamp)
    }
}

extension Optional: StatusValue where Wrapped: StatusValue {
    package static func read(_ node: Int, in json: JSONAnswer) -> Wrapped?? {
        if let value = Wrapped.read(node, in: json) { return .some(.some(value)) }
        return json.document.kind(node) == .null ? .some(.none) : .none
    }

    package var jsonValue: any JSONValue { self?.jsonValue ?? RawJSON.null }
}

extension Array: StatusValue where Element: StatusValue & JSONValue {
    package static func read(_ node: Int, in json: JSONAnswer) -> [Element]? {
        guard json.document.kind(node) == .array else { return nil }
        return json.elements(of: node).compactMap { Element.read($0, in: json) }
    }
}
