import CommandLine
import FileMakerLogs
import Linux

/// Copies of the log folder, which outlast rotations while the collector waits for `--encoding`.
///
/// 1. A read that cannot decode a line copies the folder to `STATE.logs/N`, unless the newest copy has
///    the same rotated files. So each generation of a log is whole in a copy, or still in the folder.
/// 2. Each read takes the unread copies in their order, and then the folder. The collector thus sees
///    what it would have seen had it never stopped.
/// 3. A copy is deleted once a state that has read it is saved. It appears and goes by a rename.
struct KeptLogs {
    /// Copies of the logs that are kept while a line needs `--encoding`. Later rotations lose lines.
    private static let copyLimit: Int = 10
    /// Bytes at a file's start that tell its generations apart.
    private static let headBytes: Int = 1_024

    let directory: String
    /// The numbers of the copies, oldest first.
    private var numbers: [Int] = []
    /// How many of the copies the collector's state in memory has read.
    var readCount: Int = 0

    init(statePath: String) throws {
        directory = statePath + ".logs"
        guard SmallFile.exists(directory) else { return }
        numbers = try SmallFile.names(in: directory).compactMap { Int($0) }.sorted()
    }

    var nextUnread: String? { numbers.dropFirst(readCount).first.map(path) }

    func path(_ number: Int) -> String { "\(directory)/\(number)" }

    mutating func keep(_ folder: LogFolder) throws {
        if let last = numbers.last, try rotatedHeads(LogFolder(path(last))) == rotatedHeads(folder)
        {
            return
        }
        guard numbers.count < Self.copyLimit else {
            throw CommandFailure(.local, "\(directory) has \(Self.copyLimit) copies, the limit")
        }
        try removeScratch()
        try SmallFile.createDirectory(scratch)
        do {
            for file in folder.files {
                try Links.copy("\(folder.path)/\(file.name)", to: "\(scratch)/\(file.name)")
            }
            try SmallFile.syncDirectory(scratch)
        } catch {
            try removeScratch()
            throw error
        }
        let number = (numbers.last ?? 0) + 1
        try Links.rename(scratch, to: path(number))
        numbers.append(number)
    }

    /// Call it after the state is saved.
    mutating func removeRead() throws {
        while readCount > 0 {
            try removeScratch()
            try Links.rename(path(numbers[0]), to: scratch)
            numbers.removeFirst()
            readCount -= 1
            try Links.removeTree(numbers.isEmpty ? directory : scratch)
        }
    }

    /// Holds a copy while it is incomplete.
    private var scratch: String { directory + "/partial" }

    private func removeScratch() throws {
        if SmallFile.exists(scratch) { try Links.removeTree(scratch) }
    }

    private func rotatedHeads(_ folder: LogFolder) throws -> [[UInt8]] {
        try folder.files.filter { LogRole.of($0.name)?.isOld == true }.map {
            try RegularFile.open("\(folder.path)/\($0.name)")?.read(0..<Self.headBytes) ?? []
        }
    }
}
