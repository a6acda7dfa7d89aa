import Bytes

/// One of the three logs that tell of runs.
package enum LogKind: Int, CaseIterable, Sendable {
    case event
    case access
    case script

    /// The file's name without `-old` and `.log`.
    package var stem: String {
        switch self {
        case .event: "Event"
        case .access: "Access"
        case .script: "scriptEvent"
        }
    }
}

/// Which log a file belongs to, and which of its two generations it is.
package struct LogRole: Equatable, Sendable {
    package let kind: LogKind
    package let isOld: Bool

    package static let all: [LogRole] = LogKind.allCases.flatMap {
        [LogRole(kind: $0, isOld: true), LogRole(kind: $0, isOld: false)]
    }

    package var fileName: String { kind.stem + (isOld ? "-old.log" : ".log") }

    /// The role of a file name in any case; nil for other files.
    package static func of(_ name: String) -> LogRole? {
        all.first { $0.fileName.lowercased() == name.lowercased() }
    }
}

/// A log file with the size that it had when it was opened.
package struct LogFile {
    package let name: String
    let role: LogRole
    let size: Int
    /// Returns the bytes in a range, or fewer if the file has been truncated.
    let read: (Range<Int>) throws -> [UInt8]
    /// The `CollectOptions.encoding` of the read.
    var statedEncoding: TextEncoding?

    /// nil if `name` is not that of a log.
    package init?(name: String, size: Int, read: @escaping (Range<Int>) throws -> [UInt8]) {
        guard let role = LogRole.of(name) else { return nil }
        self.name = name
        self.role = role
        self.size = size
        self.read = read
    }

    package init?(name: String, bytes: [UInt8]) {
        self.init(name: name, size: bytes.count) { Array(bytes[$0.clamped(to: bytes.indices)]) }
    }
}

/// A file was overwritten while it was read. The read can be repeated.
package struct LogOverwritten: Error, Equatable, Sendable {
    package let name: String
}
