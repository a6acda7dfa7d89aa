import CommandLine
import JSON
import Linux
import Records
import SegmentLog

/// Why the last run into a backup's directory failed, for `doctor`. A good run removes the file.
struct LastFailure {
    /// Hidden, because earlier releases refuse a directory of dated backups with unknown files.
    private static let name = ".last-failure"
    /// Characters of the reason. The rest is cut off.
    private static let reasonLimit = 1_000

    /// RFC 3339.
    let time: String
    let reason: String

    /// nil if the last run succeeded.
    init?(in directory: String) {
        let path = "\(directory)/\(Self.name)"
        guard SmallFile.exists(path) else { return nil }
        let bytes = try? SmallFile.read(path, limit: 64 * Self.reasonLimit)
        guard let bytes, let json = try? JSONAnswer(bytes) else {
            time = "an unknown time"
            reason =
                bytes == []
                ? "the disk had no free space even for the reason" : "\(path) is not readable"
            return
        }
        time = json.text("time", json.document.root)
        reason = json.text("reason", json.document.root)
    }

    /// Does nothing in a directory without a backup, which may be somebody else's.
    static func record(_ reason: String, in directory: String) throws {
        guard BackupMarker(in: directory) != nil || !Generations.list(directory).isEmpty else {
            return
        }
        let failure: JSONObject = [
            "time": Timestamp.now, "reason": String(reason.prefix(reasonLimit)),
        ]
        let disk = try DirectoryDisk(path: directory)
        do throws(DiskError) {
            try disk.replace(name, with: failure.jsonLine)
        } catch {
            guard error.code == DiskError.noSpace else { throw error }
            // An empty file needs no block.
            try? disk.remove(name + FileName.newSuffix)
            try disk.replace(name, with: [])
        }
    }

    static func clear(in directory: String) throws(SystemError) {
        let path = "\(directory)/\(name)"
        if SmallFile.exists(path) { try SmallFile.removeDurably(path) }
    }
}
