import Monitoring
import PeerWire
import Records

/// Failed runs whose messages have the same `FailurePattern`.
struct FailureGroup {
    let newest: RunRecord
    private(set) var firstStart: Timestamp
    private(set) var count: Int
    /// Not all of them have the message of the newest.
    private(set) var varies: Bool = false

    /// The largest group first, and of equal ones that with the newer run. `records` have the newest first.
    static func groups(of records: [RunRecord]) -> [FailureGroup] {
        var indexes: [String: Int] = [:]
        var groups: [FailureGroup] = []
        for record in records {
            let pattern: String = FailurePattern.of(record.failureMessage ?? "")
            if let index = indexes[pattern] {
                groups[index].count += 1
                if record.failureMessage != groups[index].newest.failureMessage {
                    groups[index].varies = true
                }
                groups[index].firstStart = record.run.startedAt
            } else {
                indexes[pattern] = groups.count
                groups.append(
                    FailureGroup(newest: record, firstStart: record.run.startedAt, count: 1))
            }
        }
        return groups.sorted {
            $0.count == $1.count ? $1.newest.run.precedes($0.newest.run) : $0.count > $1.count
        }
    }
}

/// A failure's message without the numbers, ids and times that vary between runs.
///
/// Every word with a digit is folded, unless it is an error code: a short one after a word such as
/// "error" or "status", or up to four digits in parentheses, or before a colon at the start.
enum FailurePattern {
    private struct Word {
        /// The punctuation and spaces in front of it.
        let gap: String
        let text: String

        var hasDigit: Bool { text.utf8.contains(where: FailurePattern.isDigit) }
    }

    /// A word that ends with one of these introduces a code. Plurals introduce counts.
    private static let codeWords: [String] = [
        "error", "err", "errno", "code", "status", "http", "sqlstate", "exit", "fehler",
        "fehlernummer", "erreur", "errore", "erro", "fout", "fel", "felkod", "エラー", "コード", "错误",
        "錯誤", "码", "오류", "코드",
    ]
    /// May stand between such a word and its code.
    private static let fillers: [String] = ["no", "nr", "number", "is", "was"]
    private static let codeBytes: Int = 12

    static func of(_ message: String) -> String {
        let words: [Word] = words(of: message.lowercased())
        var parts: [String] = []
        var expectsCode: Bool = false
        for (index, word) in words.enumerated() where !word.text.isEmpty {
            let isAfterNumber: Bool = parts.last == "#"
            if word.hasDigit {
                let isCode: Bool =
                    expectsCode && looksLikeCode(word.text)
                    || standsAlone(word, isFirst: index == 0, before: words[index + 1].gap)
                if isCode || !isAfterNumber { parts.append(isCode ? word.text : "#") }
                expectsCode = false
            } else if !isAfterNumber || word.text != "am" && word.text != "pm" {
                parts.append(word.text)
                expectsCode =
                    codeWords.contains { word.text.hasSuffix($0) }
                    || expectsCode && fillers.contains(word.text)
            }
        }
        return parts.joined(separator: " ")
    }

    /// Not a time, a date, a decimal number or a long id.
    private static func looksLikeCode(_ text: String) -> Bool {
        text.utf8.count <= codeBytes && !text.contains { ":/.,".contains($0) }
            && text.count { $0 == "-" } <= 1
    }

    private static func standsAlone(_ word: Word, isFirst: Bool, before gap: String) -> Bool {
        guard word.text.utf8.count <= 4, word.text.utf8.allSatisfy(isDigit) else { return false }
        return word.gap.hasSuffix("(") && gap.hasPrefix(")") || isFirst && gap.hasPrefix(":")
    }

    /// Runs of ASCII letters and digits, and runs of other letters. The last word is empty.
    private static func words(of message: String) -> [Word] {
        let bytes: [UInt8] = Array(message.utf8)
        var words: [Word] = []
        var offset: Int = 0
        while true {
            let start: Int =
                bytes[offset...].firstIndex { $0 >= 0x80 || isAlphanumeric($0) } ?? bytes.count
            var end: Int = start
            while end < bytes.count,
                bytes[start] >= 0x80 ? bytes[end] >= 0x80 : continuesWord(bytes, at: end)
            {
                end += 1
            }
            words.append(
                Word(
                    gap: String(decoding: bytes[offset..<start], as: UTF8.self),
                    text: String(decoding: bytes[start..<end], as: UTF8.self)))
            guard start < bytes.count else { return words }
            offset = end
        }
    }

    /// A hyphen joins all letters and digits, as in UUIDs, and the signs of times and numbers join digits.
    private static func continuesWord(_ bytes: [UInt8], at offset: Int) -> Bool {
        guard !isAlphanumeric(bytes[offset]) else { return true }
        guard offset + 1 < bytes.count else { return false }
        if bytes[offset] == UInt8(ascii: "-") { return isAlphanumeric(bytes[offset + 1]) }
        return ":/.,".utf8.contains(bytes[offset]) && isDigit(bytes[offset - 1])
            && isDigit(bytes[offset + 1])
    }

    private static func isDigit(_ byte: UInt8) -> Bool { (0x30...0x39).contains(byte) }

    /// In a text in lower case.
    private static func isAlphanumeric(_ byte: UInt8) -> Bool {
        isDigit(byte) || (0x61...0x7A).contains(byte)
    }
}
