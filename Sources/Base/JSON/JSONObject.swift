/// A value that can be a member of a `JSONObject`, or an element of an array in one.
package protocol JSONValue {
    func appendJSON(to output: inout [UInt8])
}

extension JSONValue {
    /// The value as JSON text, in UTF-8.
    package var jsonBytes: [UInt8] {
        var output: [UInt8] = []
        appendJSON(to: &output)
        return output
    }

    package var jsonText: String { String(decoding: jsonBytes, as: UTF8.self) }

    /// `jsonBytes` and a line feed.
    package var jsonLine: [UInt8] { jsonBytes + [0x0A] }
}

/// A JSON object, written as a dictionary literal. Members keep their order, and those that are nil
/// are left out. Code that runs for each event uses `JSONObjectWriter`, which allocates nothing.
package struct JSONObject: JSONValue, ExpressibleByDictionaryLiteral, Sendable {
    /// The text between the braces.
    private var members: [UInt8] = []

    package init(dictionaryLiteral members: (String, (any JSONValue)?)...) {
        for (name, value) in members { add(name, value) }
    }

    /// Names the type of a literal that is nested in another.
    package init(_ literal: JSONObject) { self = literal }

    /// An object with the members that `write` appends.
    package init(writing write: (inout JSONObjectWriter, inout [UInt8]) -> Void) {
        var writer = JSONObjectWriter(to: &members)
        write(&writer, &members)
        members.removeFirst()
    }

    package var isEmpty: Bool { members.isEmpty }

    /// Adds a member at the end, unless `value` is nil.
    package mutating func add(_ name: String, _ value: (any JSONValue)?) {
        guard let value else { return }
        if !members.isEmpty { members.append(UInt8(ascii: ",")) }
        JSONWriter.append(name, to: &members)
        members.append(UInt8(ascii: ":"))
        value.appendJSON(to: &members)
    }

    /// Adds the members of `more` at the end.
    package static func += (object: inout JSONObject, more: JSONObject) {
        if !object.members.isEmpty, !more.members.isEmpty {
            object.members.append(UInt8(ascii: ","))
        }
        object.members.append(contentsOf: more.members)
    }

    package func appendJSON(to output: inout [UInt8]) {
        output.append(UInt8(ascii: "{"))
        output.append(contentsOf: members)
        output.append(UInt8(ascii: "}"))
    }
}

/// Text that is valid JSON already, such as a stored note or a decimal number.
package struct RawJSON: JSONValue, Sendable {
    package static let null: RawJSON = .init("null")

    private let bytes: [UInt8]

    package init(_ bytes: [UInt8]) { self.bytes = bytes }
    package init(_ text: String) { bytes = Array(text.utf8) }

    package func appendJSON(to output: inout [UInt8]) { output.append(contentsOf: bytes) }
}

extension Optional where Wrapped: JSONValue {
    /// Writes `null` where the member would otherwise be left out.
    package var orNull: any JSONValue {
        guard let self else { return RawJSON.null }
        return self
    }
}

extension String: JSONValue {
    package func appendJSON(to output: inout [UInt8]) { JSONWriter.append(self, to: &output) }
}

extension Bool: JSONValue {
    package func appendJSON(to output: inout [UInt8]) { JSONWriter.append(self, to: &output) }
}

extension JSONValue where Self: SignedInteger & FixedWidthInteger {
    package func appendJSON(to output: inout [UInt8]) {
        JSONWriter.append(Int64(self), to: &output)
    }
}

extension JSONValue where Self: UnsignedInteger & FixedWidthInteger {
    package func appendJSON(to output: inout [UInt8]) {
        JSONWriter.append(UInt64(self), to: &output)
    }
}

// UInt8 is left out, so that bytes cannot become an array of numbers by mistake.
extension Int: JSONValue {}
extension Int64: JSONValue {}
extension UInt16: JSONValue {}
extension UInt32: JSONValue {}
extension UInt64: JSONValue {}

extension Array: JSONValue where Element: JSONValue {
    package func appendJSON(to output: inout [UInt8]) {
        var array = JSONArrayWriter(to: &output)
        for element in self {
            array.element(to: &output)
            element.appendJSON(to: &output)
        }
        array.close(to: &output)
    }
}
