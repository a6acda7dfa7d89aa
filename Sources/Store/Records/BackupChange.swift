package import Bytes

/// The end of one run of `daybook backup`. Nothing checks what the command reports.
package struct BackupReport: Equatable, Sendable {
    /// Bytes of the host, the directory and the reason of a failure. A longer one is refused.
    package static let textBytes: Int = 600

    /// The way in which the run was started. The number is stored.
    package enum Trigger: UInt8, CaseIterable, Sendable {
        /// A person, who saw the result.
        case terminal = 0
        /// Cron or another program.
        case script = 1
        /// The package's `daybook-backup.service`.
        case service = 2
    }

    package struct Success: Equatable, Sendable {
        package var lastSequence: UInt64 = 0
        package var isVerified: Bool = false
        package var isUploaded: Bool = false
        package var isOnServerDisk: Bool = false
        /// The number of `--keep`; 0 for a single backup.
        package var keep: UInt16 = 0
        package var keepsDays: Bool = false

        package init() {}

        package init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
            lastSequence = try cursor.integer(bytes)
            keep = try cursor.integer(bytes)
            keepsDays = try cursor.flag(bytes)
            isVerified = try cursor.flag(bytes)
            isUploaded = try cursor.flag(bytes)
            isOnServerDisk = try cursor.flag(bytes)
        }

        package func append(to bytes: inout [UInt8]) {
            bytes.append(littleEndian: lastSequence)
            bytes.append(littleEndian: keep)
            for flag in [keepsDays, isVerified, isUploaded, isOnServerDisk] {
                bytes.append(flag ? 1 : 0)
            }
        }
    }

    package enum Result: Equatable, Sendable {
        case succeeded(Success)
        case failed(reason: String)
    }

    package let host: String
    package let directory: String
    package let trigger: Trigger
    /// The gateway's time. The log's own would stay ahead after a wrong clock was corrected.
    package var time: Timestamp
    package let result: Result

    package init(host: String, directory: String, trigger: Trigger, time: Timestamp, result: Result)
    {
        self.host = host
        self.directory = directory
        self.trigger = trigger
        self.time = time
        self.result = result
    }

    package var destination: String { "\(host):\(directory)" }

    package var success: Success? {
        if case .succeeded(let success) = result { success } else { nil }
    }

    package var failure: String? {
        if case .failed(let reason) = result { reason } else { nil }
    }

    package init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        let start = cursor.offset
        host = try cursor.text(bytes)
        directory = try cursor.text(bytes)
        guard let trigger = Trigger(rawValue: try cursor.integer(bytes)),
            let time = try cursor.optionalTime(bytes)
        else { throw ByteDefect(offset: start) }
        (self.trigger, self.time) = (trigger, time)
        result =
            try cursor.flag(bytes)
            ? .succeeded(Success(&cursor, bytes)) : .failed(reason: cursor.text(bytes))
        guard [host, directory, failure ?? ""].allSatisfy({ $0.utf8.count <= Self.textBytes })
        else { throw ByteDefect(offset: start) }
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.append(counted: host)
        bytes.append(counted: directory)
        bytes.append(trigger.rawValue)
        bytes.append(optional: time)
        bytes.append(success == nil ? 0 : 1)
        switch result {
        case .succeeded(let success): success.append(to: &bytes)
        case .failed(let reason): bytes.append(counted: reason)
        }
    }
}

/// A change of the cluster's record of its backups. From `LogRules.v6` on.
package enum BackupChange: Equatable, Sendable {
    case report(BackupReport)
    case retire(destination: String)
    /// Whether missing, failed and late backups are findings.
    case watch(Bool)
    /// Bookkeeping, without an administrative event. From `LogRules.v9` on.
    case copy(CopyReport)

    init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        switch try cursor.integer(bytes, as: UInt8.self) {
        case 0: self = .report(try BackupReport(&cursor, bytes))
        case 1: self = .retire(destination: try cursor.text(bytes))
        case 2: self = .watch(try cursor.flag(bytes))
        case 3: self = .copy(try CopyReport(&cursor, bytes))
        default: throw ByteDefect(offset: cursor.offset - 1)
        }
    }

    func append(to bytes: inout [UInt8]) {
        switch self {
        case .report(let report):
            bytes.append(0)
            report.append(to: &bytes)
        case .retire(let destination):
            bytes.append(1)
            bytes.append(counted: destination)
        case .watch(let isOn): bytes += [2, isOn ? 1 : 0]
        case .copy(let report):
            bytes.append(3)
            report.append(to: &bytes)
        }
    }
}
