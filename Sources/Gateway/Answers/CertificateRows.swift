import JSON
import Records

/// A certificate that a gateway presents or was shown, for its status and metrics.
package struct CertificateRow: Equatable, Sendable {
    /// The common name in it, such as `daybook node 2`.
    package let holder: String
    /// Where this gateway read it; empty for the certificate of a node.
    package let file: String
    /// When it runs out, in seconds since 1970.
    package let end: Int64

    package init(holder: String, file: String, end: Int64) {
        self.holder = holder
        self.file = file
        self.end = end
    }
}

extension [CertificateRow] {
    /// Appends them as an array; paths are for readers who may know where things are.
    func append(showsFiles: Bool, at time: Timestamp, to output: inout [UInt8]) {
        var array = JSONArrayWriter(to: &output)
        for row in self {
            array.element(to: &output)
            var object = JSONObjectWriter(to: &output)
            object.member("holder", row.holder, to: &output)
            if showsFiles, !row.file.isEmpty { object.member("file", row.file, to: &output) }
            object.member(
                "expires_at", RFC3339.text(Timestamp(microseconds: row.end * 1_000_000)),
                to: &output)
            let days = (row.end - time.microseconds / 1_000_000) / 86_400
            object.member("days_left", days, to: &output)
            object.close(to: &output)
        }
        array.close(to: &output)
    }

    /// Appends the metric that alerts are made of.
    package func appendMetric(to output: inout [UInt8]) {
        guard !isEmpty else { return }
        var text = Exposition()
        text.metric(
            "daybook_certificate_expiry_timestamp_seconds", "gauge",
            "When the certificate runs out, in seconds since 1970.")
        for row in self {
            let file = row.file.isEmpty ? "" : ",file=\"\(Self.escaped(row.file))\""
            text.sample("{holder=\"\(Self.escaped(row.holder))\"\(file)}", row.end)
        }
        output.append(contentsOf: text.text.utf8)
    }

    private static func escaped(_ value: String) -> String {
        value.reduce(into: "") { text, character in
            switch character {
            case "\\": text += "\\\\"
            case "\"": text += "\\\""
            case "\n": text += "\\n"
            default: text.append(character)
            }
        }
    }
}
