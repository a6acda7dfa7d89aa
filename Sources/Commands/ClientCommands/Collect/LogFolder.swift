import CommandLine
import FileMakerLogs
import Linux

/// The logs of a folder, opened at one moment. A rotation after that does not affect them.
struct LogFolder {
    /// Reads of a folder in which a file is overwritten each time. Then the read fails.
    private static let attemptLimit: Int = 5
    /// Logs that have not changed for this long are taken to be complete.
    private static let quietMicroseconds: Int64 = 60_000_000

    /// The file attributes that are compared to detect a change.
    struct Version: Equatable {
        let name: String
        let size: Int
        let modifiedMicroseconds: Int64
    }

    let path: String
    private(set) var files: [LogFile] = []
    private(set) var versions: [Version] = []
    /// About files that have a log's name, but are not read.
    private(set) var warnings: [String] = []

    /// Fails unless a log can be opened. Reading ends with `StopRequest.Stopped` after `stop`.
    init(_ path: String, stop: StopRequest? = nil) throws(CommandFailure) {
        self.path = path
        // The current files first: a rotation in between then shows one file twice, and hides none.
        for isOld in [false, true] {
            let names: [String] = try Self.names(in: path)
            for role in LogRole.all where role.isOld == isOld {
                let found: [String] = names.filter { LogRole.of($0) == role }
                guard let name = found.contains(role.fileName) ? role.fileName : found.first else {
                    continue
                }
                warnings += found.filter { $0 != name }.map { "\($0) is not read: \(name) is" }
                open(name, in: path, stop: stop)
            }
        }
        guard files.isEmpty else { return }
        let text: String =
            warnings.isEmpty
            ? "\(path) has no Event.log, Access.log or scriptEvent.log: name FileMaker Server's "
                + "Logs folder"
            : "\(path) has no readable log: \(warnings.joined(separator: "; "))"
        throw CommandFailure(.local, Printable.text(text))
    }

    /// Opens the folder for `body`, and again if a file is overwritten meanwhile.
    static func read(_ path: String, _ body: (LogFolder) throws -> Void) throws {
        for attempt in 1...attemptLimit {
            do {
                return try body(try LogFolder(path))
            } catch let error as LogOverwritten where attempt == attemptLimit {
                throw CommandFailure(
                    .local, "\(error.name) keeps being overwritten: try again after the copy")
            } catch is LogOverwritten {
                continue
            } catch let error as UndecodableLog {
                throw CommandFailure(.refused, error.message)
            }
        }
    }

    var isBeingWritten: Bool {
        let now: Int64 = Clock.wallMicroseconds()
        return versions.contains { abs(now - $0.modifiedMicroseconds) < Self.quietMicroseconds }
    }

    private static func names(in path: String) throws(CommandFailure) -> [String] {
        do throws(SystemError) {
            return try SmallFile.names(in: path)
        } catch {
            let hint: String = error.name == "ENOTDIR" ? "; name the folder that has the logs" : ""
            throw CommandFailure(.local, Printable.text("\(error)\(hint)"))
        }
    }

    private mutating func open(_ name: String, in path: String, stop: StopRequest?) {
        let file: RegularFile?
        do throws(SystemError) {
            file = try RegularFile.open("\(path)/\(name)")
        } catch {
            return warnings.append("\(name) is not read: \(error.text)")
        }
        guard let file else { return warnings.append("\(name) is not read: not a regular file") }
        let log: LogFile? = LogFile(name: name, size: file.size) { range in
            try stop?.check()
            return try file.read(range)
        }
        guard let log else { return }
        files.append(log)
        versions.append(
            Version(name: name, size: file.size, modifiedMicroseconds: file.modifiedMicroseconds))
    }
}
