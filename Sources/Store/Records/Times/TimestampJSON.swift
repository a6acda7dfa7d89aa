import JSON

/// A timestamp in JSON is a string in the form of RFC 3339.
extension Timestamp: JSONValue {
    package func appendJSON(to output: inout [UInt8]) {
        RFC3339.text(self).appendJSON(to: &output)
    }
}
