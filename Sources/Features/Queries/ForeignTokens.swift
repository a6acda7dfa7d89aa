/// The tokens that only the translation of habits reads.
extension QueryScanner {
    private static let otherQuotes: [Unicode.Scalar: String] = [
        "'": "'", "`": "`", "“": "”“\"", "”": "”", "„": "“”", "‘": "’", "‚": "‘’", "«": "»",
        "»": "«",
    ]

    /// Takes a keyword in any case. A single quote may follow it.
    mutating func take(anyCase keyword: String) -> Bool {
        var ahead = self
        guard ahead.name().lowercased() == keyword.lowercased(),
            ahead.isAtBoundary || ahead.peek() == "(" || ahead.peek() == "\""
        else { return false }
        self = ahead
        return true
    }

    /// Whether the next word has a comma.
    var isList: Bool {
        var ahead = self
        return ahead.word().contains(",")
    }

    /// The text between single, typographic or angle quotes. nil if that is not next, or is empty.
    mutating func otherQuoted() -> String? {
        guard let closing = peek().flatMap({ Self.otherQuotes[$0] })?.unicodeScalars else {
            return nil
        }
        var ahead = self
        ahead.offset += 1
        var content = ""
        while let next = ahead.peek() {
            ahead.offset += 1
            // SQL doubles a quote, and an apostrophe inside a word closes nothing.
            if closing.contains(next), !ahead.take(next),
                ahead.isAtBoundary || ",;]}|&.".unicodeScalars.contains(ahead.peek() ?? " ")
            {
                guard !content.isEmpty else { return nil }
                self = ahead
                return content
            }
            content.unicodeScalars.append(next)
        }
        return nil
    }

    /// The text of `"say \"hi\""`. nil unless a phrase with such an escape is next.
    mutating func quotedWithEscapes() -> String? {
        var (ahead, literal) = (self, self)
        // A phrase that ends with a backslash, such as a Windows path, has no escape.
        guard (try? literal.quoted()) == nil || literal.peek()?.properties.isAlphabetic == true,
            ahead.take("\"")
        else { return nil }
        var (content, hasEscape) = ("", false)
        while !ahead.take("\"") {
            if ahead.peek() == "\\", ahead.peek(1) == "\"" {
                (ahead.offset, hasEscape) = (ahead.offset + 1, true)
            }
            guard let next = ahead.peek() else { return nil }
            content.unicodeScalars.append(next)
            ahead.offset += 1
        }
        guard hasEscape else { return nil }
        self = ahead
        return content
    }

    /// The text of `Nightly\ Import` or `fm\-1`. nil unless a word with such an escape is next.
    mutating func wordWithEscapes() -> String? {
        var (ahead, content, hasEscape) = (self, "", false)
        while !ahead.isAtBoundary, ahead.peek() != "\"" {
            if ahead.peek() == "\\", " -:/()+".unicodeScalars.contains(ahead.peek(1) ?? "a") {
                (ahead.offset, hasEscape) = (ahead.offset + 1, true)
            }
            content.unicodeScalars.append(ahead.peek() ?? " ")
            ahead.offset += 1
        }
        guard hasEscape else { return nil }
        self = ahead
        return content
    }

    /// Scans a candidate for the name of a condition, with its path. nil if there is none.
    mutating func conditionName() -> String? {
        let start = offset
        var ahead = self
        if ahead.name().lowercased() == "notes", ahead.peek() == ".", (try? ahead.path()) != nil {
            // A path may have any character. One with a sign is taken for `notes.a=12:30` instead.
            ahead.offset -= 1
            let path = ahead.text(from: start)
            if path.contains("\"") || !path.contains(where: { "=<>".contains($0) }) {
                self = ahead
                return path
            }
        }
        guard let first = peek(), first.properties.isAlphabetic || first == "_" || first == "@"
        else {
            return nil
        }
        while !isAtBoundary, let next = peek(), !":=!<>(,|&".unicodeScalars.contains(next) {
            let isAfterDot = next == "\"" && peek(-1) == "."
            if !isAfterDot || (try? quoted()) == nil, !isAtEnd { offset += 1 }
        }
        return text(from: start)
    }
}
