/// A value in Thrift's compact protocol, in which Parquet has its page headers and its footer.
enum Thrift {
    /// Only as a member of a structure.
    case yes
    case i32(Int)
    case i64(Int)
    case binary([UInt8])
    /// Values of one type, at least one.
    case list([Thrift])
    /// A list of structures that are encoded already.
    case structures(count: Int, [UInt8])
    /// Members by their ids, which rise in steps of at most 15. Those that are nil are left out.
    case structure(KeyValuePairs<UInt8, Thrift?>)

    static func text(_ text: String) -> Thrift { .binary(Array(text.utf8)) }

    private var type: UInt8 {
        switch self {
        case .yes: 1
        case .i32: 5
        case .i64: 6
        case .binary: 8
        case .list, .structures: 9
        case .structure: 12
        }
    }

    func append(to output: inout [UInt8]) {
        switch self {
        case .yes: break
        case .i32(let number), .i64(let number):
            output.append(varint: UInt(bitPattern: (number << 1) ^ (number >> 63)))
        case .binary(let bytes):
            output.append(varint: UInt(bytes.count))
            output += bytes
        case .list(let values):
            Self.appendListHead(values.count, values[0].type, to: &output)
            for value in values { value.append(to: &output) }
        case .structures(let count, let bytes):
            Self.appendListHead(count, Thrift.structure([:]).type, to: &output)
            output += bytes
        case .structure(let members):
            var previous: UInt8 = 0
            for case (let id, let value?) in members {
                output.append((id - previous) << 4 | value.type)
                value.append(to: &output)
                previous = id
            }
            output.append(0)
        }
    }

    private static func appendListHead(_ count: Int, _ type: UInt8, to output: inout [UInt8]) {
        output.append(UInt8(min(count, 15)) << 4 | type)
        if count >= 15 { output.append(varint: UInt(count)) }
    }
}

extension [UInt8] {
    /// Appends a number in ULEB128.
    mutating func append(varint number: UInt) {
        var rest: UInt = number
        while rest >= 0x80 {
            append(UInt8(truncatingIfNeeded: rest) | 0x80)
            rest >>= 7
        }
        append(UInt8(rest))
    }
}
