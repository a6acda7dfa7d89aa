import Linux
import Records

/// A file of settings: a line `name = value` for each flag of a server, by the flag's name or its
/// variable's.
///
/// Empty lines and lines that begin with `#` mean nothing. A name may come again where the flag may; of
/// others the last line counts.
struct ConfigurationFile: Equatable {
    struct Setting: Equatable {
        /// Of the flag.
        let name: String
        let value: String
        let line: Int
    }

    /// Bytes of a file; a longer one is refused.
    static let limit = 64 * 1_024
    /// The flag that names the file, which no file can set.
    static let flagName = "config"

    private(set) var settings: [Setting] = []
    /// What cannot be, each with its line.
    private(set) var problems: [String] = []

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
                settings.append(try Self.setting(line, place + 1, flags))
            } catch {
                problems.append("\(path):\(place + 1): \(error)")
            }
        }
    }

    private static func setting(
        _ line: Substring, _ number: Int, _ flags: [Flag]
    ) throws(UsageError) -> Setting {
        guard let sign = line.firstIndex(of: "=") else {
            throw UsageError("write name = value")
        }
        let name = trimmed(line[..<sign])
        var value = trimmed(line[line.index(after: sign)...])
        // As in files that set variables.
        for quote in ["\"", "'"]
        where value.count > 1 && value.hasPrefix(quote) && value.hasSuffix(quote) {
            value = value.dropFirst().dropLast()
        }
        guard name != flagName else { throw UsageError("a file cannot name another one") }
        guard let flag = flags.first(where: { $0.name == name || $0.variable == name }) else {
            let isVariable = name.hasPrefix("DAYBOOK_")
            let names = flags.map { isVariable ? $0.variable : $0.name }
            let near = Spelling.nearest(to: String(name), among: names)
            throw UsageError(
                "there is no setting \(name)" + (near.map { "; did you mean \($0)?" } ?? ""))
        }
        return Setting(name: flag.name, value: String(value), line: number)
    }

    private static func trimmed(_ text: Substring) -> Substring {
        var text = text
        while text.first?.isWhitespace ?? false { text.removeFirst() }
        while text.last?.isWhitespace ?? false { text.removeLast() }
        return text
    }

    /// The values of a flag, in order.
    func values(of flag: Flag) -> [Setting] {
        let all = settings.filter { $0.name == flag.name && !$0.value.isEmpty }
        if case .repeated = flag.form { return all }
        return all.suffix(1)
    }
}
