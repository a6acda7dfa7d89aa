package import Bytes

// Encodings that the stored forms of monitors share.

extension ByteCursor {
    /// A case that is stored as one byte.
    package mutating func enumeration<Value: RawRepresentable<UInt8>>(
        _ bytes: Span<UInt8>
    ) throws(ByteDefect) -> Value {
        guard let value = Value(rawValue: try integer(bytes)) else {
            throw ByteDefect(offset: offset - 1)
        }
        return value
    }

    /// A count of 32 bits, at most `limit`, and that many elements.
    package mutating func list<Element>(
        _ bytes: Span<UInt8>, limit: Int = .max,
        _ read: (inout ByteCursor, Span<UInt8>) throws(ByteDefect) -> Element
    ) throws(ByteDefect) -> [Element] {
        let count: UInt32 = try integer(bytes)
        guard count <= limit else { throw ByteDefect(offset: offset - 4) }
        var elements: [Element] = []
        for _ in 0..<count { elements.append(try read(&self, bytes)) }
        return elements
    }

    /// A time within the years 1 to 9999, or nil for `Timestamp.absent`. So sums with it cannot overflow.
    package mutating func optionalTime(_ bytes: Span<UInt8>) throws(ByteDefect) -> Timestamp? {
        let time = Timestamp(microseconds: try integer(bytes))
        guard time != .absent else { return nil }
        guard Timestamp.calendarSeconds.contains(Int(time.microseconds / 1_000_000)) else {
            throw ByteDefect(offset: offset - 8)
        }
        return time
    }

    /// nil for the largest number.
    package mutating func optionalSequence(_ bytes: Span<UInt8>) throws(ByteDefect) -> Sequence? {
        let value: UInt64 = try integer(bytes)
        guard value != .max else { return nil }
        guard Sequence(value) <= .greatest else { throw ByteDefect(offset: offset - 8) }
        return Sequence(value)
    }
}

extension [UInt8] {
    package mutating func append(optional time: Timestamp?) {
        append(littleEndian: (time ?? .absent).microseconds)
    }

    package mutating func append(optional sequence: Sequence?) {
        append(littleEndian: sequence?.value ?? .max)
    }
}
