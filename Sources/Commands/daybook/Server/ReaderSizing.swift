import Columns
import CommandLine
import Linux
import Replica

extension ReplicaSettings {
    /// A higher `--readers` is refused.
    private static let readerLimit: Int = 64
    /// Each reader has buffers of its own, so by default there is one for this much query memory.
    private static let queryBytesPerReader: Int = 32 << 20

    /// Sets the readers and their columns from the flags, the cores and the control groups' limits.
    mutating func sizeReaders(_ arguments: Arguments) throws(UsageError) {
        let limits = ControlGroupLimits()
        var settings = ColumnSettings()
        if let mebibytes = try arguments.number("query-memory-mib", in: 1...65_536) {
            settings.memoryBytes = Int(mebibytes) << 20
        }
        settings.memoryBytes = min(settings.memoryBytes, (limits.memoryBytes ?? .max) / 4)
        switch arguments.value("columns") ?? "on" {
        case "on": columns = settings
        case "off": columns = nil
        case let other: throw UsageError("--columns takes on or off, not \"\(other)\"")
        }
        let cores = min(Process.coreCount, limits.cores ?? .max, Self.readerLimit)
        let fitting = max(min(cores, settings.memoryBytes / Self.queryBytesPerReader), 1)
        let chosen = try arguments.number("readers", in: 1...UInt64(Self.readerLimit))
        readerCount = chosen.map { Int($0) } ?? fitting
    }
}
