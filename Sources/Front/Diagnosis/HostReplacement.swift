import Bytes

/// The advice for a member that runs `daybook serve` and cannot go on with its disk.
package enum HostReplacement {
    package static func steps(_ directory: String) -> String {
        "To let the host join again, stop \(Installation.serve.nodeUnit) on it and move everything in \(directory) "
            + "elsewhere. Run the command on another member, and then `daybook host join` on the host."
    }

    /// `address`: the node's `host:port`, if it is known.
    package static func command(_ address: String?) -> String {
        let host = address.flatMap { text in text.lastIndex(of: ":").map { String(text[..<$0]) } }
        return "daybook host invite --replace \(ShellWord.quoted(host ?? "HOST"))"
    }
}
