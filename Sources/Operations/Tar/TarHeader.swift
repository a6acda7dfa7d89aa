/// A parsed header block. Each reader decides which kinds of members it accepts.
package struct TarHeader: Sendable {
    package enum Kind: Sendable { case file, directory, paxHeader, other }

    /// Without the field `prefix`, in which some programs put the start of a long path.
    package let name: String
    /// With that prefix: where `tar` unpacks the member.
    package let path: String
    package let byteCount: Int
    package let kind: Kind
    /// Whether every `tar` program sees a regular file of this name and size: no link, extension or
    /// prefix, no space or control character in the name, and nothing after the name or a number.
    package let isPlainFile: Bool

    /// nil unless `block` is a whole ustar or GNU header with a size and the right checksum.
    package init?(_ block: [UInt8]) {
        guard block.count == TarBlock.byteCount, block[TarBlock.magic].starts(with: "ustar".utf8),
            let size = Int(Self.digits(block[TarBlock.size]), radix: 8), size >= 0,
            UInt64(Self.digits(block[TarBlock.checksum]), radix: 8) == TarBlock.sum(of: block)
        else { return nil }
        name = String(decoding: block[TarBlock.name].prefix { $0 != 0 }, as: UTF8.self)
        // GNU headers have other fields there.
        let isPOSIX: Bool = block[TarBlock.magic].starts(with: "ustar\u{0}".utf8)
        let start: ArraySlice<UInt8> = isPOSIX ? block[TarBlock.prefix].prefix { $0 != 0 } : []
        path = start.isEmpty ? name : "\(String(decoding: start, as: UTF8.self))/\(name)"
        byteCount = size
        kind =
            switch block[TarBlock.type] {
            case 0, UInt8(ascii: "0"): .file
            case UInt8(ascii: "5"): .directory
            case UInt8(ascii: "x"): .paxHeader
            default: .other
            }
        isPlainFile = kind == .file && Self.isUnambiguous(block)
    }

    private static func digits(_ field: ArraySlice<UInt8>) -> String {
        String(decoding: field.prefix { $0 != 0 && $0 != 0x20 }, as: UTF8.self)
    }

    private static func isUnambiguous(_ block: [UInt8]) -> Bool {
        let numbers: [Range<Int>] = [
            TarBlock.mode, TarBlock.userID, TarBlock.groupID, TarBlock.size, TarBlock.modified,
            TarBlock.checksum, TarBlock.deviceMajor, TarBlock.deviceMinor,
        ]
        let unused: [ArraySlice<UInt8>] = [
            block[TarBlock.name].drop { $0 > 0x20 }, block[TarBlock.linkName],
            block[TarBlock.prefix],
        ]
        return [TarBlock.posixMagic, TarBlock.gnuMagic].contains(Array(block[TarBlock.magic]))
            && unused.joined().allSatisfy { $0 == 0 } && numbers.allSatisfy { isNumber(block[$0]) }
    }

    private static func isNumber(_ field: ArraySlice<UInt8>) -> Bool {
        field.drop { (0x30...0x37).contains($0) }.allSatisfy { $0 == 0 || $0 == 0x20 }
    }
}
