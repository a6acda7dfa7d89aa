/// The wildcards of other tools, as the texts between them.
enum Wildcards {
    /// The value that has a `*` between these texts, and in which no habit is found.
    static func spell(_ parts: [String]) -> String {
        guard parts != [""] else { return "\"\"" }
        return parts.map { part in
            let isPlain =
                part.allSatisfy { $0.isLetter || $0.isNumber || "._-@".contains($0) }
                && part.first != "-" && part.last != "."
                && !zip(part, part.dropFirst()).contains { $0 == "." && $1 == "." }
                && !["and", "or", "not"].contains(part.lowercased())
            return isPlain ? part : EventQuery.quote(part)
        }.joined(separator: "*")
    }

    static func split(_ text: String, at wildcards: String) -> [String] {
        text.split(omittingEmptySubsequences: false) { wildcards.contains($0) }.map(String.init)
    }

    /// The literal parts of `time*out`, `err?r` or `%locked%`. nil for `50%` and `why?`.
    static func parts(ofWord word: String) -> [String]? {
        let isLike = (word.first == "%" || word.last == "%") && !word.contains(where: \.isNumber)
        let parts = split(word, at: isLike ? "%" : "*?")
        return parts.count > 1 && (isLike || parts.last != "") ? parts : nil
    }

    /// The literal parts of `/fm[12]/`. nil for a path such as `/var/log/`.
    static func parts(ofRegularExpression text: String) -> [String]? {
        let inner = String(text.dropFirst().dropLast())
        guard text.first == "/", text.last == "/",
            inner.contains(where: { "*?+[^$|\\".contains($0) })
        else { return nil }
        return parts(ofExpression: inner)
    }

    /// The literal texts of a regular expression, which may match anywhere.
    static func parts(ofExpression text: String) -> [String] {
        var parts: [String] = text.first == "^" ? [""] : ["", ""]
        var rest = text.trimmingPrefix("^")
        while let next = rest.popFirst() {
            if next == "$", rest.isEmpty { return parts }
            if next == "\\", let escaped = rest.first, !escaped.isLetter {
                parts[parts.count - 1].append(rest.removeFirst())
            } else if ".*+?[(|\\".contains(next) {
                if next == "\\" { rest = rest.dropFirst() }
                if next == "[" { rest = rest.drop { $0 != "]" }.dropFirst() }
                if next == "(" { rest = rest.drop { $0 != ")" }.dropFirst() }
                if parts.count == 1 || parts.last != "" { parts.append("") }
            } else {
                parts[parts.count - 1].append(next)
            }
        }
        return parts.last == "" ? parts : parts + [""]
    }

    /// The word without Lucene's `~`, `~2` or `^2`; nil if it has none.
    static func withoutModifier(_ word: String) -> String? {
        guard let mark = word.lastIndex(where: { $0 == "~" || $0 == "^" }),
            word[mark...].dropFirst().allSatisfy(\.isNumber), word[..<mark].last?.isLetter == true
        else { return nil }
        return String(word[..<mark])
    }
}
