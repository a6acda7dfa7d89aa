/// The line that follows the first stored target, mail password or client secret.
enum KeyReminder {
    static let text: String =
        "save the server's genesis.target-key now: it decrypts this secret, and only backups "
        + "in a bucket have it. See \"Save the keys and settings\" in docs/guides/backup.md\n"
}
