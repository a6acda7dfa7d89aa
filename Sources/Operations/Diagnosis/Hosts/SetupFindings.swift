import Bytes

/// The findings that a host of `daybook serve` puts into `ClusterView.setupFindings`.
package enum SetupFindings {
    static let founding: Finding = .init(
        .leaderNotServing, subject: "founding",
        problem: "No events are accepted: \(ClusterView.foundingPhrase).",
        meaning: "That takes a few seconds. If it lasts, the logs of the other hosts say why.",
        command: "")

    /// `reason` is a sentence that states the problem, and any further ones with the remedy.
    package static func notJoined(_ host: String, reason: String) -> Finding {
        Finding(
            .hostNotJoined, subject: host,
            problem: "\(host) is on the list of hosts, but takes no part in the cluster.",
            meaning: reason, command: "")
    }

    package static func replaced(_ host: String, node: UInt32) -> Finding {
        Finding(
            .volumeReplaced, subject: host,
            problem:
                "\(host) started with an empty volume, and was replaced: node \(node) is removed.",
            meaning:
                "No event is lost, and the host copies the log from the others. If you did not "
                + "empty the volume, check its mount. For 24 hours, another empty volume waits for "
                + "`daybook member delete`. The old volume's token is revoked. The log of the leader's "
                + "host names the tokens that were made with it, which still work. "
                + "This is reported for an hour.",
            command: "")
    }

    /// `contents` is "events" or "backups", and `kind` a `MountEntry.temporaryKind`.
    package static func temporary(
        _ contents: String, in path: String, kind: String, on host: String
    )
        -> Finding
    {
        Finding(
            .volumeTemporary, subject: "\(contents) of \(host)",
            problem:
                "The \(contents) of \(host) are on \(kind), and can be lost with the container.",
            meaning: "Mount a lasting volume at exactly \(path). To keep the present files, copy "
                + "them into that volume before you remove the container.", command: "")
    }

    package static func plainHTTP(on host: String) -> Finding {
        Finding(
            .httpsIncomplete, subject: host,
            problem: "\(host) has HTTPS, but still takes plain HTTP from other machines.",
            meaning:
                "Tokens and events of those clients can be read on the network. Change them to "
                + "https://, then set DAYBOOK_INSECURE_PLAIN_HTTP=false and restart the host.",
            command: "")
    }

    /// For a container whose store was founded without HTTPS.
    package static func noHTTPS(on host: String) -> Finding {
        Finding(
            .httpsIncomplete, subject: host,
            problem: "This container takes plain HTTP, because its store began without HTTPS.",
            meaning:
                "Tokens and events can be read on the network. For HTTPS, restart it with "
                + "DAYBOOK_INSECURE_PLAIN_HTTP=false, and give clients https:// and the output of "
                + "`daybook tls show-ca`. If only a proxy or this machine reaches the port, set that "
                + "variable to true.",
            command: "")
    }

    /// `problem` is a sentence about the variable or flag `name`.
    package static func ignored(_ name: String, problem: String, on host: String) -> Finding {
        Finding(
            .settingDoubtful, subject: "\(name) on \(host)", problem: problem,
            meaning: "The server on \(host) runs without that setting. Correct or remove it, and "
                + "restart the server.", command: "")
    }

    /// `settings` names the place for the variable.
    package static func keysUnsaved(on host: String, settings: String) -> Finding {
        Finding(
            .settingDoubtful, subject: "DAYBOOK_BACKUP_SECRET on \(host)",
            problem: "\(host) backs up to a bucket, but does not upload its keys and settings.",
            meaning:
                "If the host is lost, clients need a new ca.pem, and stored secrets cannot be read. "
                + "Set DAYBOOK_BACKUP_SECRET in \(settings), keep a copy of it elsewhere, and "
                + "restart what makes the backups.", command: "")
    }

    package static func refusedNames(_ names: [String], on host: String, directory: String)
        -> Finding
    {
        Finding(
            .httpsIncomplete, subject: "names on \(host)",
            problem:
                "The certificate authority of \(host) does not permit \(names.joined(separator: ", ")).",
            meaning: "Certificates leave those names out, so clients cannot use them. After the "
                + "command, give all clients the output of `daybook tls show-ca`.",
            host: host,
            command: "daybook tls renew --dir \(ShellWord.quoted(directory)) --permit "
                + names.joined(separator: ","))
    }
}
