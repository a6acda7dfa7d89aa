import Linux

/// Backup metrics: a file in the text format of Prometheus, as node exporters read it.
struct BackupMetrics {
    let file: String
    /// The backup's.
    let directory: String
    /// False if the directory hangs or its disk is missing. The backups in it are then not counted.
    var readsDirectory: Bool = true

    /// `result`: nil after a run that failed, which leaves the time of the last good backup.
    func write(_ result: BackupRun.Result?, nanoseconds: UInt64) throws(SystemError) {
        // Other users' programs read it.
        try SmallFile.writeDurably(
            file, Array(text(result, nanoseconds: nanoseconds).utf8), mode: 0o644)
    }

    func text(_ result: BackupRun.Result?, nanoseconds: UInt64) -> String {
        let readsDirectory = readsDirectory && !Bucket.isURL(directory)
        let generations = readsDirectory ? Generations.list(directory) : []
        let last =
            result?.marker ?? generations.last?.marker
            ?? (readsDirectory ? BackupMarker(in: directory) : nil)
        let count = generations.isEmpty ? (last == nil ? 0 : 1) : generations.count
        let rows: [(name: String, help: String, value: String?)] = [
            (
                "last_success_timestamp_seconds", "When the last good backup was made.",
                (last?.createdSeconds ?? previousSuccess).map { "\($0)" }
            ),
            (
                "last_run_succeeded", "Whether the last run made a backup.",
                result == nil ? "0" : "1"
            ),
            (
                "last_run_seconds", "How long the last run took.",
                "\(nanoseconds / 1_000_000_000).\(nanoseconds / 100_000_000 % 10)"
            ),
            ("events", "Events in the last good backup.", last.map { "\($0.nextSequence)" }),
            (
                "count", "Backups that are kept.",
                readsDirectory ? "\(count)" : result.map { "\($0.generations)" }
            ),
        ]
        return rows.map { name, help, value in
            guard let value else { return "" }
            let name = "daybook_backup_\(name)"
            return "# HELP \(name) \(help)\n# TYPE \(name) gauge\n"
                + "\(name){directory=\"\(label)\"} \(value)\n"
        }.joined()
    }

    /// The time of the last good backup in this directory, as the file says it. It outlasts a
    /// directory that is gone, for example with its disk.
    var previousSuccess: Int? {
        let start = Array(
            "daybook_backup_last_success_timestamp_seconds{directory=\"\(label)\"} ".utf8)
        let lines = ((try? SmallFile.read(file, limit: 1 << 20)) ?? []).split(separator: 0x0A)
        return lines.first { $0.starts(with: start) }
            .flatMap { Int(String(decoding: $0.dropFirst(start.count), as: UTF8.self)) }
    }

    private var label: String {
        let isURL = BackupLocation.scheme(of: directory) != nil
        return (isURL ? BackupRecorder.destination(directory) : directory).reduce(into: "") {
            text, character in
            switch character {
            case "\\": text += "\\\\"
            case "\"": text += "\\\""
            case "\n": text += "\\n"
            default: text.append(character)
            }
        }
    }
}
