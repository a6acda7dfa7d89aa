import Bytes
import JSON

/// Writes JSON into room that was reserved once. A row has some forty parts, and an array would check
/// its ownership and capacity for each of them.
@safe struct RowWriter {
    private let start: UnsafeMutableRawPointer
    private let capacity: Int
    private(set) var count: Int = 0

    /// Appends to `output` what `write` writes. Traps if that is more than `limit` bytes.
    @inline(__always)
    static func append(
        atMost limit: Int, to output: inout [UInt8], _ write: (inout RowWriter) -> Void
    ) {
        output.append(addingCapacity: limit) { added in
            unsafe added.withUnsafeMutableBufferPointer { buffer, count in
                guard let start = buffer.baseAddress else { preconditionFailure("no room") }
                var writer = unsafe RowWriter(start: start, capacity: limit)
                write(&writer)
                count = writer.count
            }
        }
    }

    private init(start: UnsafeMutableRawPointer, capacity: Int) {
        unsafe self.start = start
        self.capacity = capacity
    }

    @inline(__always)
    mutating func append(_ text: StaticString) {
        let length: Int = text.utf8CodeUnitCount
        unsafe take(length).copyMemory(from: text.utf8Start, byteCount: length)
    }

    @inline(__always)
    mutating func append(_ bytes: Span<UInt8>) {
        let place: UnsafeMutableRawPointer = unsafe take(bytes.count)
        unsafe bytes.withUnsafeBytes { source in
            guard let first = source.baseAddress else { return }
            unsafe place.copyMemory(from: first, byteCount: source.count)
        }
    }

    @inline(__always)
    mutating func append(digit: UInt64) {
        unsafe take(1).storeBytes(of: 0x30 + UInt8(truncatingIfNeeded: digit), as: UInt8.self)
    }

    mutating func append(number: UInt64) {
        var length: Int = 1
        var rest: UInt64 = number
        while rest >= 10 { (length, rest) = (length + 1, rest / 10) }
        let place: UnsafeMutableRawPointer = unsafe take(length)
        rest = number
        for offset in (0..<length).reversed() {
            let digit: UInt8 = 0x30 + UInt8(truncatingIfNeeded: rest % 10)
            unsafe place.storeBytes(of: digit, toByteOffset: offset, as: UInt8.self)
            rest /= 10
        }
    }

    mutating func append(time: Timestamp) {
        let text: InlineArray<27, UInt8> = RFC3339.characters(of: time)
        append(text.span)
    }

    /// Appends well-formed UTF-8 as a string: two quotes, and at most six bytes for each of `text`.
    @inline(__always)
    mutating func append(string text: Span<UInt8>) {
        let first = count
        let place = unsafe take(text.count &+ 2)
        unsafe place.storeBytes(of: UInt8(ascii: "\""), as: UInt8.self)
        unsafe place.storeBytes(
            of: UInt8(ascii: "\""), toByteOffset: text.count &+ 1, as: UInt8.self)
        if unsafe text.copyPlain(to: place + 1, without: UInt8(ascii: "\\")) { return }
        count = first
        append(escaping: text)
    }

    @inline(never)
    private mutating func append(escaping text: Span<UInt8>) {
        var escaped: [UInt8] = []
        JSONWriter.append(text, in: 0..<text.count, to: &escaped)
        append(escaped.span)
    }

    /// Appends JSON as it was sent. Line breaks, which can only be white space in it, become spaces, so
    /// that a row is one line.
    mutating func append(json: Span<UInt8>) {
        let first: Int = count
        append(json)
        var offset: Int = json.lineEnd(from: 0, end: json.count)
        while offset < json.count {
            if json[offset] == 0x0A || json[offset] == 0x0D {
                unsafe start.storeBytes(of: 0x20, toByteOffset: first + offset, as: UInt8.self)
            }
            offset = json.lineEnd(from: offset + 1, end: json.count)
        }
    }

    /// Turns the comma before the first member into a brace, so that any member can be the first.
    func openObject() {
        precondition(count > 0, "an object without members")
        unsafe start.storeBytes(of: UInt8(ascii: "{"), as: UInt8.self)
    }

    /// Room for the next `length` bytes, all of which the caller writes.
    @inline(__always)
    private mutating func take(_ length: Int) -> UnsafeMutableRawPointer {
        precondition(length <= capacity &- count, "a row is longer than its room")
        defer { count &+= length }
        return unsafe start + count
    }
}
