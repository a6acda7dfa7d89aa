/// A part of the state file. One function both writes and reads it, so the two cannot differ.
protocol StateValue {
    /// The value that decoding starts from.
    static var blank: Self { get }
    mutating func code(with coder: inout StateCoder)
}

/// Writes values to bytes, or reads them back. After a defect it reads blank values.
struct StateCoder {
    /// Beyond the milliseconds of the year 9999, and small enough for any sum of a few numbers, and
    /// for microseconds. A larger number is a defect.
    static let largestNumber: Int = 1 << 48
    static let newestVersion: Int = 3
    private static let largestOffset: Int = 24 * 3_600

    private(set) var bytes: [UInt8]
    let isDecoding: Bool
    /// The format version. Only the newest is written.
    let version: Int
    private var offset: Int = 0
    private var isDamaged: Bool = false

    init() { (bytes, isDecoding, version) = ([], false, Self.newestVersion) }

    init(decoding bytes: [UInt8], version: Int = newestVersion) {
        (self.bytes, isDecoding, self.version) = (bytes, true, version)
    }

    /// Whether decoding has used all bytes without a defect.
    var isComplete: Bool { !isDamaged && offset == bytes.count }

    mutating func code(_ value: inout some StateValue) { value.code(with: &self) }

    mutating func code(count: inout Int) { code(&count, in: 0...Self.largestNumber) }

    /// Seconds ahead of UTC.
    mutating func code(offset: inout Int) {
        code(&offset, in: -Self.largestOffset...Self.largestOffset)
    }

    mutating func code<Value: CaseIterable & Equatable>(case value: inout Value?) {
        let all: [Value?] = [nil] + Value.allCases.map { $0 }
        var index: Int = all.firstIndex(of: value) ?? 0
        code(&index, in: 0...(all.count - 1))
        value = all[index]
    }

    mutating func code<Value: CaseIterable & Equatable>(case value: inout Value) {
        var optional: Value? = value
        code(case: &optional)
        value = optional ?? value
    }

    /// Zigzag and LEB128, as in Protocol Buffers. `range` contains 0.
    fileprivate mutating func code(_ number: inout Int, in range: ClosedRange<Int>) {
        guard isDecoding else {
            var rest = UInt(bitPattern: (number << 1) ^ (number >> 63))
            while rest >= 0x80 {
                bytes.append(UInt8(rest & 0x7F) | 0x80)
                rest >>= 7
            }
            return bytes.append(UInt8(rest))
        }
        var (coded, shift): (Int, Int) = (0, 0)
        while !isDamaged, offset < bytes.count, shift < 56 {
            let byte: UInt8 = bytes[offset]
            offset += 1
            coded |= Int(byte & 0x7F) << shift
            shift += 7
            guard byte < 0x80 else { continue }
            number = (coded >> 1) ^ -(coded & 1)
            if range.contains(number) { return }
            break
        }
        (number, isDamaged) = (0, true)
    }

    /// A number of elements, each of which takes at least a byte.
    fileprivate mutating func code(length: inout Int) {
        code(&length, in: 0...max(bytes.count - offset - 1, 0))
    }

    fileprivate mutating func code(text: inout String) {
        var length: Int = text.utf8.count
        code(length: &length)
        guard isDecoding else { return bytes.append(contentsOf: text.utf8) }
        let end: Int = min(offset + length, bytes.count)
        text = String(decoding: bytes[offset..<end], as: UTF8.self)
        offset = end
    }

    fileprivate mutating func code<Element: StateValue>(elements: inout [Element]) {
        var count: Int = elements.count
        code(length: &count)
        for index in 0..<count where !isDamaged {
            if isDecoding { elements.append(.blank) }
            code(&elements[index])
        }
    }
}

extension Int: StateValue {
    static var blank: Int { 0 }

    mutating func code(with coder: inout StateCoder) {
        coder.code(&self, in: -StateCoder.largestNumber...StateCoder.largestNumber)
    }
}

extension Bool: StateValue {
    static var blank: Bool { false }

    mutating func code(with coder: inout StateCoder) {
        var number: Int = self ? 1 : 0
        coder.code(&number, in: 0...1)
        self = number == 1
    }
}

extension String: StateValue {
    static var blank: String { "" }

    mutating func code(with coder: inout StateCoder) { coder.code(text: &self) }
}

extension Optional: StateValue where Wrapped: StateValue {
    static var blank: Wrapped? { nil }

    mutating func code(with coder: inout StateCoder) {
        var isPresent: Bool = self != nil
        coder.code(&isPresent)
        guard isPresent else { return }
        var value: Wrapped = self ?? .blank
        coder.code(&value)
        self = value
    }
}

extension Array: StateValue where Element: StateValue {
    static var blank: [Element] { [] }

    mutating func code(with coder: inout StateCoder) { coder.code(elements: &self) }
}
