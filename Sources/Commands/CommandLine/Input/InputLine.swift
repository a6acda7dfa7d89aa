import Linux

/// One line that is typed at a prompt, or passed on standard input.
package enum InputLine {
    private static let limit: Int = 16 * 1_024

    package static func ask(_ question: String) throws(UsageError) -> Bool {
        let answer = try read(prompt: question + " [y/n] ", isHidden: false).lowercased()
        guard ["y", "yes", "n", "no"].contains(answer) else {
            throw UsageError("answer yes or no. Nothing was changed")
        }
        return answer.hasPrefix("y")
    }

    /// Without white space or a byte order mark around it; empty if there is none.
    package static func read(prompt: String, isHidden: Bool) throws(UsageError) -> String {
        var line: String
        if isHidden, StandardStream.input.isTerminal {
            line = StandardStream.readHidden(prompt: prompt)
        } else {
            if StandardStream.input.isTerminal { StandardStream.error.write(prompt) }
            line = readLine() ?? ""
        }
        guard line.utf8.count <= limit else {
            throw UsageError("the line on standard input is longer than \(limit) bytes")
        }
        while line.last?.isWhitespace == true { line.removeLast() }
        return String(line.drop { $0.isWhitespace || $0 == "\u{FEFF}" })
    }
}
