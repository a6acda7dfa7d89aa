import Bytes
import Linux

/// A small file of text as people save it: UTF-8, with or without a byte order mark, or UTF-16 with one.
package enum TextFile {
    /// Its text without the mark. Throws what the file is instead, by its name.
    package static func read(_ path: String, limit: Int) throws -> String {
        let bytes: [UInt8] = try contents(of: path, limit: limit)
        let text: [UInt8] = TextDecoder.decodeByMark(bytes) ?? bytes
        // Zeros are valid UTF-8, but mean UTF-16 without a mark.
        let end: Int = text.firstIndex(of: 0) ?? text.count
        let valid: Int = UTF8Validation.firstDefect(text.span, in: 0..<end) ?? end
        guard valid == text.count else {
            let line: Int = 1 + text[..<valid].count { $0 == 0x0A }
            throw CommandFailure(
                .local, "\(path) is not UTF-8 text in line \(line): save it as UTF-8")
        }
        return String(decoding: text, as: UTF8.self)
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
}
