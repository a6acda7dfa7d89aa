import Bytes
import Crypto

/// The identity of a script. All three fields are compared byte for byte.
package struct ScriptKey: Hashable, Sendable {
    package let application: [UInt8]
    package let fileName: [UInt8]
    package let scriptName: [UInt8]

    package init(application: [UInt8], fileName: [UInt8], scriptName: [UInt8]) {
        self.application = application
        self.fileName = fileName
        self.scriptName = scriptName
    }

    package init(_ record: RecordView, in bytes: Span<UInt8>) {
        self.init(
            application: bytes.copy(record.application), fileName: bytes.copy(record.fileName),
            scriptName: bytes.copy(record.scriptName))
    }

    /// Stands for the script, or for its runs on one host, where an erasure could not reach the names:
    /// the first 8 bytes of their SHA-256. It is stored, so this function must not change.
    package func mark(host: [UInt8]? = nil) -> UInt64 {
        var bytes: [UInt8] = []
        for name in [application, fileName, scriptName] { bytes.append(counted: name) }
        if let host { bytes.append(counted: host) }
        let digest: [UInt8] = SHA256().hash(bytes)
        return digest.span.littleEndian(at: 0)
    }
}
