/// Words of a command that can be pasted into a shell.
package enum ShellWord {
    /// `text` as one word: in single quotes where a shell would read it otherwise.
    package static func quoted(_ text: String) -> String {
        let isPlain =
            !text.isEmpty
            && text.utf8.allSatisfy { byte in
                switch byte {
                case UInt8(ascii: "a")...UInt8(ascii: "z"), UInt8(ascii: "A")...UInt8(ascii: "Z"),
                    UInt8(ascii: "0")...UInt8(ascii: "9"):
                    true
                default: "-._/:,=@+".utf8.contains(byte)
                }
            }
        guard !isPlain else { return text }
        return "'"
            + text.split(ascii: "'", omittingEmptySubsequences: false)
            .joined(separator: "'\\''") + "'"
    }
}
