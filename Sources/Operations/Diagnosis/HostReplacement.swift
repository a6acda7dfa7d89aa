import Bytes

// The advice for a member that runs `daybook serve` and cannot go on with its disk.

extension Installation {
    package func replacementSteps(_ directory: String) -> String {
        guard joinsByList else {
            return
                "To let the host join again, stop \(Self.serve.nodeUnit) on it and move everything in \(directory) "
                + "elsewhere. Run the command on another member, and then `daybook host join` on the host."
        }
        let action =
            isContainer ? "give it an empty volume" : "move everything in \(directory) elsewhere"
        return
            "To let the host join again, stop it, \(action), and start it. "
            + (hasHostList
                ? "It then joins by itself."
                : "All hosts need DAYBOOK_CLUSTER_HOSTS and DAYBOOK_CLUSTER_SECRET for that.")
    }

    /// `address`: the node's `host:port`, if it is known. Empty if the host needs no command.
    package func replacementCommand(_ address: String?) -> String {
        guard !joinsByList else { return "" }
        let host = address.flatMap { text in text.lastIndex(of: ":").map { String(text[..<$0]) } }
        return "daybook host invite --replace \(ShellWord.quoted(host ?? "HOST"))"
    }
}
