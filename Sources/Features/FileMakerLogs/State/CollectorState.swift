import Bytes

/// The content of a state file: a line that names the format, the values, and their CRC-32C.
package struct CollectorState {
    private static func format(_ version: Int) -> [UInt8] {
        Array("daybook collect filemaker \(version)\n".utf8)
    }

    package var collector: LogCollector
    package var sent: SentRuns = .init()
    /// The name of the cluster's log that has the runs; nil if no gateway has named it.
    package var logName: String?

    package init(collector: LogCollector = LogCollector()) { self.collector = collector }

    /// nil if the bytes are damaged, or of another format. The state is read into `collector`, which is new.
    package init?(decoding bytes: [UInt8], into collector: LogCollector = LogCollector()) {
        let end: Int = bytes.count - 4
        let versions = 1...StateCoder.newestVersion
        guard let version = versions.first(where: { bytes.starts(with: Self.format($0)) }),
            case let start = Self.format(version).count, end >= start,
            CRC32C.checksum(bytes.span.extracting(0..<end))
                == bytes.span.littleEndian(UInt32.self, at: end)
        else { return nil }
        self.init(collector: collector)
        var coder = StateCoder(decoding: Array(bytes[start..<end]), version: version)
        code(with: &coder)
        guard coder.isComplete else { return nil }
    }

    package func encoded() -> [UInt8] {
        var (state, coder): (CollectorState, StateCoder) = (self, StateCoder())
        state.code(with: &coder)
        var bytes: [UInt8] = Self.format(coder.version) + coder.bytes
        let checksum: UInt32 = CRC32C.checksum(bytes.span)
        bytes.append(littleEndian: checksum)
        return bytes
    }

    private mutating func code(with coder: inout StateCoder) {
        coder.code(&collector)
        coder.code(&sent)
        coder.code(&logName)
    }
}
