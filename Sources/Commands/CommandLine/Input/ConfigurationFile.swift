import Linux
import Records

/// A file of settings: a line `name = value` for each flag of a server, by the flag's name or its
/// variable's.
///
/// Empty lines and lines that begin with `#` mean nothing. A name may come again where the flag may; of
/// others the last line counts. After a value, white space and `#` begin a comment, except in quotes.
package struct ConfigurationFile: Equatable {
    package struct Setting: Equatable {
        /// The flag's name.
        package let name: String
        package let value: String
        package let line: Int
    }

    /// Bytes of a file; a longer one is refused.
    static let limit: Int = 1_024 * 1_024
    /// The flag that names the file, which no file can set.
    package static let flagName = "config"
    static let systemdHint =
        "systemd takes a comment after a value as part of the value, so put it on a line of its own"

    package private(set) var settings: [Setting] = []
    /// Errors in the file, each with its line number.
    package private(set) var problems: [String] = []
    package private(set) var warnings: [String] = []

    /// Reads the file at `path`.
    init(_ path: String, flags: [Flag]) throws(UsageError) {
        let text: String
        do {
            text = try TextFile.read(path, limit: Self.limit)
        } catch {
            throw UsageError("--config: \(error)")
        }
        self.init(text: text, of: path, flags: flags)
    }

    init(text: String, of path: String, flags: [Flag]) {
        let lines = text.split(omittingEmptySubsequences: false, whereSeparator: \.isNewline)
        for (place, line) in lines.enumerated() {
            let line = Self.trimmed(line)
            guard let first = line.first, first != "#" else { continue }
            do throws(UsageError) {
                settings.append(try setting(line, place + 1, of: path, flags))
            } catch {
                problems.append("\(path):\(place + 1): \(error)")
            }
        }
    }

    private mutating func setting(
        _ line: Substring, _ number: Int, of path: String, _ flags: [Flag]
    ) throws(UsageError) -> Setting {
        guard let sign = line.firstIndex(of: "=") else {
            throw UsageError("expected name = value")
        }
        let name = Self.trimmed(line[..<sign])
        guard name != Self.flagName else {
            throw UsageError("config cannot be set in a configuration file")
        }
        guard let flag = flags.first(where: { $0.name == name || $0.variable == name }) else {
            let isVariable = name.hasPrefix("DAYBOOK_")
            let names = flags.map { isVariable ? $0.variable : $0.name }
            let near = Spelling.nearest(to: String(name), among: names)
            throw UsageError(
                "there is no setting \(name)" + (near.map { "; did you mean \($0)?" } ?? ""))
        }
        let text = Self.trimmed(line[line.index(after: sign)...])
        var (value, hasComment) = Self.value(in: line[line.index(after: sign)...])
        if hasComment, SmallFile.exists(String(text)) {
            // Earlier releases took the comment into the name. Without it a server would start empty.
            value = text
            warnings.append(
                "\(path):\(number): \"\(text)\" exists, so # is read as part of the name, not as a "
                    + "comment: quote the name, or rename it")
        } else if hasComment, name == flag.variable {
            warnings.append("\(path):\(number): \(Self.systemdHint)")
        }
        return Setting(name: flag.name, value: String(value), line: number)
    }

    /// The value in what follows the equals sign, without quotes and comment.
    private static func value(in rest: Substring) -> (value: Substring, hasComment: Bool) {
        let text = trimmed(rest)
        if let quote = text.first, quote == "\"" || quote == "'" {
            let inner = text.dropFirst()
            if let end = inner.firstIndex(of: quote),
                trimmed(inner[end...].dropFirst()).first == "#"
            {
                return (inner[..<end], true)
            }
            if inner.last == quote { return (inner.dropLast(), false) }
        }
        // `name = #x` has a value, and `name = # x` has none.
        let isAllComment = text == "#" || text.hasPrefix("# ")
        guard let start = isAllComment ? text.startIndex : commentStart(in: text) else {
            return (text, false)
        }
        return (trimmed(text[..<start]), true)
    }

    /// The first `#` after white space.
    static func commentStart(in text: Substring) -> Substring.Index? {
        zip(text, text.indices.dropFirst()).first { $0.isWhitespace && text[$1] == "#" }?.1
    }

    private static func trimmed(_ text: Substring) -> Substring {
        var text = text
        while text.first?.isWhitespace ?? false { text.removeFirst() }
        while text.last?.isWhitespace ?? false { text.removeLast() }
        return text
    }

    /// The values of a flag, in order.
    package func values(of flag: Flag) -> [Setting] {
        let all = settings.filter { $0.name == flag.name && !$0.value.isEmpty }
        if case .repeated = flag.form { return all }
        return all.suffix(1)
    }
}
