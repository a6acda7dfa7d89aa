public import Foundation

/// A type whose values can stand in a literal of ``JSONValue``.
public protocol JSONConvertible {
    /// The value as JSON.
    var jsonValue: JSONValue { get }
}

extension JSONValue: JSONConvertible, ExpressibleByStringInterpolation, ExpressibleByIntegerLiteral,
    ExpressibleByFloatLiteral, ExpressibleByBooleanLiteral, ExpressibleByArrayLiteral,
    ExpressibleByDictionaryLiteral
{
    public var jsonValue: JSONValue { self }

    public init(stringLiteral value: String) { self = value.jsonValue }
    public init(integerLiteral value: Int) { self = value.jsonValue }
    public init(floatLiteral value: Double) { self = value.jsonValue }
    public init(booleanLiteral value: Bool) { self = value.jsonValue }

    public init(arrayLiteral elements: (any JSONConvertible)?...) {
        self = elements.map { $0?.jsonValue ?? .null }.jsonValue
    }

    public init(dictionaryLiteral members: (String, (any JSONConvertible)?)...) {
        self.init(members: members.map { ($0, $1 ?? JSONValue.null) })
    }

    /// An object without the members that are nil.
    init(members: [(String, (any JSONConvertible)?)]) {
        var text = [UInt8(ascii: "{")]
        for case (let name, let value?) in members {
            if text.count > 1 { text.append(UInt8(ascii: ",")) }
            text += name.jsonValue.bytes
            text.append(UInt8(ascii: ":"))
            text += value.jsonValue.bytes
        }
        self.init(valid: text + [UInt8(ascii: "}")])
    }
}

extension String: JSONConvertible {
    public var jsonValue: JSONValue {
        var text = [UInt8(ascii: "\"")]
        text.reserveCapacity(utf8.count + 2)
        for byte in utf8 {
            switch byte {
            case UInt8(ascii: "\""), UInt8(ascii: "\\"): text += [UInt8(ascii: "\\"), byte]
            case UInt8(ascii: "\n"): text += #"\n"#.utf8
            case ..<0x20: text += #"\u\#(String(byte, radix: 16).zeroPadded(to: 4))"#.utf8
            default: text.append(byte)
            }
        }
        text.append(UInt8(ascii: "\""))
        return JSONValue(valid: text)
    }

    func zeroPadded(to length: Int) -> String {
        String(repeating: "0", count: Swift.max(0, length - count)) + self
    }
}

extension JSONConvertible where Self: BinaryInteger {
    public var jsonValue: JSONValue { JSONValue(valid: description.utf8) }
}

extension Int: JSONConvertible {}
extension Int32: JSONConvertible {}
extension Int64: JSONConvertible {}
extension UInt64: JSONConvertible {}

extension Bool: JSONConvertible {
    public var jsonValue: JSONValue { JSONValue(valid: description.utf8) }
}

extension Double: JSONConvertible {
    /// The number. JSON has no infinities and no NaN, so those become strings.
    public var jsonValue: JSONValue {
        isFinite ? JSONValue(valid: description.utf8) : description.jsonValue
    }
}

extension Decimal: JSONConvertible {
    /// A string, so that no reader of the JSON rounds it.
    public var jsonValue: JSONValue { description.jsonValue }
}

extension Date: JSONConvertible {
    /// ISO 8601 text in UTC, to the microsecond.
    public var jsonValue: JSONValue { timestamp.jsonValue }

    var timestamp: String {
        // The fraction is split off first, because a Double has few digits to spare.
        let seconds = timeIntervalSinceReferenceDate.rounded(.down)
        let fraction =
            Int(exactly: ((timeIntervalSinceReferenceDate - seconds) * 1e6).rounded()) ?? 0
        let whole = Date(timeIntervalSinceReferenceDate: seconds + Double(fraction / 1_000_000))
        let digits = String(fraction % 1_000_000).zeroPadded(to: 6)
        return "\(whole.formatted(.iso8601).dropLast()).\(digits)Z"
    }
}

extension Array: JSONConvertible where Element: JSONConvertible {
    public var jsonValue: JSONValue {
        let elements = map(\.jsonValue.bytes).joined(separator: [UInt8(ascii: ",")])
        return JSONValue(valid: [UInt8(ascii: "[")] + elements + [UInt8(ascii: "]")])
    }
}

extension Dictionary: JSONConvertible where Key == String, Value: JSONConvertible {
    /// An object whose members are sorted by name.
    public var jsonValue: JSONValue {
        JSONValue(members: sorted { $0.key < $1.key }.map { ($0.key, $0.value) })
    }
}
