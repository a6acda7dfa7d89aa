import CommandLine
import FileMakerLogs
import Linux

/// The file of `--state`, locked against other collectors for as long as this lives.
final class CollectStateFile {
    /// Above what `CollectLimits` allows with names of a usual length. A larger file counts as damaged.
    private static let byteLimit: Int = 256 * 1_024 * 1_024

    let path: String
    private let lock: FileLock
    private var written: [UInt8] = []

    init(_ path: String) throws {
        let name: Substring = path.split(separator: "/").last ?? ""
        guard !path.isEmpty, LogRole.of(String(name)) == nil else {
            throw UsageError("--state needs a file of its own, which the collector overwrites")
        }
        self.path = path
        // The state file itself is replaced at each write, and would lose the lock.
        do throws(SystemError) {
            lock = try FileLock(path + ".lock")
        } catch {
            let text: String =
                error.isInUse ? "another collector is using \(path)" : "--state: \(error)"
            throw CommandFailure(.local, Printable.text(text))
        }
    }

    /// Bytes of the last write.
    var size: Int { written.count }

    /// A new state if there is no file yet, or after a warning if it is damaged.
    func read() throws -> CollectorState {
        guard SmallFile.exists(path) else { return CollectorState() }
        guard let file = try RegularFile.open(path) else {
            throw CommandFailure(.local, Printable.text("--state: \(path) is not a regular file"))
        }
        written = try file.size <= Self.byteLimit ? file.read(0..<file.size) : []
        if let state = CollectorState(decoding: written) { return state }
        Warnings.print(
            "warning: the state file \(path) is damaged, or of another release: reading all logs "
                + "from their start")
        return CollectorState()
    }

    /// Durable on return. A crash leaves the old state or the new.
    func write(_ state: CollectorState) throws(SystemError) {
        let bytes: [UInt8] = state.encoded()
        guard bytes != written else { return }
        try SmallFile.writeDurably(path, bytes)
        written = bytes
    }
}
