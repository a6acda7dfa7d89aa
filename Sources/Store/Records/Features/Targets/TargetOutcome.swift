package import Bytes

/// How a request to a target ended. From `LogRules.v5` on.
package struct TargetOutcome: Equatable, Sendable {
    package let name: String
    /// In Daybook's own words; nil if the receiver took the request.
    package let error: String?

    package init(name: String, error: String?) {
        self.name = name
        self.error = error?.cut(toBytes: MailReport.reasonBytes)
    }

    package init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        name = try cursor.targetName(bytes)
        let place = cursor.offset
        error = try cursor.flag(bytes) ? try cursor.text(bytes) : nil
        guard error?.utf8.count ?? 0 <= MailReport.reasonBytes else {
            throw ByteDefect(offset: place)
        }
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.append(counted: name)
        bytes.append(error == nil ? 0 : 1)
        if let error { bytes.append(counted: error) }
    }
}
