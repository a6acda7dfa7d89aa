import Bytes
import Linux

/// A small file of text as people save it: UTF-8, with or without a byte order mark, or UTF-16 with one.
package enum TextFile {
    /// Its text without the mark. Throws what the file is instead, by its name.
    package static func read(_ path: String, limit: Int) throws -> String {
        let bytes: [UInt8] = try contents(of: path, limit: limit)
        let mark = ByteOrderMark(bytes.span, in: 0..<bytes.count)
        let rest = bytes.dropFirst(mark?.byteCount ?? 0)
        let text: String?
        switch mark {
        case nil, .utf8: text = String(validating: rest, as: UTF8.self)
        case .utf16LittleEndian: text = String(validating: units(rest, low: 0), as: UTF16.self)
        case .utf16BigEndian: text = String(validating: units(rest, low: 1), as: UTF16.self)
        }
        // Zeros are UTF-16 without a mark.
        guard let text, !text.utf8.contains(0) else {
            throw CommandFailure(.local, "\(path) is not UTF-8 text: save it as UTF-8")
        }
        return text
    }

    /// Its bytes as they are. The error for a longer file than `limit` gives that number.
    static func contents(of path: String, limit: Int) throws -> [UInt8] {
        do throws(SystemError) {
            return try SmallFile.read(path, limit: limit)
        } catch {
            guard error.isTooLarge else { throw error }
            throw CommandFailure(
                .local, "\(path) is larger than \(limit) bytes, the limit for this kind of file")
        }
    }

    /// Two bytes each, the lower one at `low`.
    private static func units(_ bytes: ArraySlice<UInt8>, low: Int) -> [UInt16] {
        stride(from: bytes.startIndex, to: bytes.endIndex - 1, by: 2).map {
            UInt16(bytes[$0 + low]) | UInt16(bytes[$0 + 1 - low]) << 8
        }
    }
}
