package import HTTPWire

/// The name of a log, as in the header `Daybook-Log`: 32 hexadecimal digits.
package struct LogName: Equatable, Sendable, CustomStringConvertible {
    package let description: String

    package init?(_ text: String) {
        let text = text.lowercased()
        guard text.utf8.count == 32, text.utf8.allSatisfy("0123456789abcdef".utf8.contains) else {
            return nil
        }
        description = text
    }

    /// nil for the response of a proxy.
    package init?(_ head: HTTPResponseHead) {
        guard let value = head.value("daybook-log") else { return nil }
        self.init(value)
    }
}

extension ServiceRefusal {
    /// Whether the gateway serves another log than the request named.
    package var isOtherLog: Bool { code == 409 && slug == "other-log" }
}
