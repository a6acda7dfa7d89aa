import Bytes

/// A path with at most one parameter, such as `/v1/sinks/{name}/pause`. Requests are matched byte for
/// byte, before percent-decoding.
struct RoutePath: Sendable {
    let template: String
    /// The bytes before and after the parameter. Without one, `prefix` is the whole path.
    let prefix: [UInt8]
    let suffix: [UInt8]
    let hasParameter: Bool
    private let takesSlashes: Bool

    init(_ template: String, takesSlashes: Bool) {
        self.template = template
        self.takesSlashes = takesSlashes
        prefix = Array(template.utf8.prefix { $0 != UInt8(ascii: "{") })
        suffix = Array(template.utf8.drop { $0 != UInt8(ascii: "}") }.dropFirst())
        hasParameter = prefix.count < template.utf8.count
    }

    /// The path with `*` for a parameter in its middle, and nothing for one at its end.
    var label: String {
        String(
            decoding: prefix + (suffix.isEmpty ? [] : [UInt8(ascii: "*")] + suffix), as: UTF8.self)
    }

    func matches(_ path: Range<Int>, in bytes: Span<UInt8>) -> Bool {
        guard hasParameter else { return bytes.equals(prefix.span, in: path) }
        guard path.count > prefix.count + suffix.count else { return false }
        let value: Range<Int> = parameter(in: path)
        return bytes.equals(prefix.span, in: path.lowerBound..<value.lowerBound)
            && bytes.equals(suffix.span, in: value.upperBound..<path.upperBound)
            && (takesSlashes || !value.contains { bytes[$0] == UInt8(ascii: "/") })
    }

    /// Where the parameter is in a path that matches.
    func parameter(in path: Range<Int>) -> Range<Int> {
        (path.lowerBound + prefix.count)..<(path.upperBound - suffix.count)
    }
}
