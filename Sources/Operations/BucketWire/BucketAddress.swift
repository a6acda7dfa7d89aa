import Bytes
import HTTPWire

/// Why a bucket's URL or one of its variables cannot be used. The text quotes neither, because a
/// mistaken value may hold a secret.
package struct BucketSettingError: Error, Equatable, CustomStringConvertible {
    package let description: String
}

/// Where the objects of `s3://bucket/prefix` are.
package struct BucketAddress: Sendable {
    package static let scheme: String = "s3://"
    /// Stands at the start of an endpoint's host for a service that wants the bucket's name there.
    private static let placeholder: String = "{bucket}."

    package let name: String
    /// The start of every key: empty, or with a slash at its end.
    package let prefix: String
    package private(set) var region: String = "us-east-1"
    /// The service's URL; nil for Amazon's.
    private let endpoint: URLParts?

    /// `variable` gives the value of an environment variable, and nil for an empty one.
    package init(_ url: String, variable: (String) -> String?) throws(BucketSettingError) {
        let parts = url.dropFirst(Self.scheme.count).split(separator: "/").map(String.init)
        guard url.hasPrefix(Self.scheme), !url.hasPrefix(Self.scheme + "/"),
            let name = parts.first, Self.isName(name)
        else {
            throw BucketSettingError(
                description: "a bucket's URL is s3://BUCKET/PREFIX; the server belongs in "
                    + "AWS_ENDPOINT_URL, and the credentials in AWS_ACCESS_KEY_ID and "
                    + "AWS_SECRET_ACCESS_KEY")
        }
        guard !parts.contains("."), !parts.contains(".."),
            !url.utf8.contains(where: { $0 < 0x20 || $0 == UInt8(ascii: "?") })
        else {
            throw BucketSettingError(
                description: "the prefix of s3://\(name) cannot have a query, a control "
                    + "character, or a part that is . or ..")
        }
        self.name = name
        prefix = parts.dropFirst().map { $0 + "/" }.joined()
        endpoint = try Self.endpoint(
            variable("AWS_ENDPOINT_URL_S3") ?? variable("AWS_ENDPOINT_URL"))
        if let region = variable("AWS_REGION") ?? variable("AWS_DEFAULT_REGION") {
            guard Self.isName(region) else {
                throw BucketSettingError(description: "AWS_REGION is no name like eu-west-1")
            }
            self.region = region
        }
    }

    private static func endpoint(_ text: String?) throws(BucketSettingError) -> URLParts? {
        guard let text else { return nil }
        guard let url = URLParts(text), ["http", "https"].contains(url.scheme),
            ["", "/"].contains(url.target), !text.contains("@"), UInt16(url.port ?? "1") ?? 0 > 0,
            isName(String(url.host.trimmingPrefix(placeholder)))
                || IPAddressText.parse(Array(url.host.utf8)) != nil
        else {
            throw BucketSettingError(
                description: "AWS_ENDPOINT_URL must be https://HOST[:PORT] or http://HOST[:PORT], "
                    + "without a login or a path")
        }
        return url
    }

    private static func isName(_ text: String) -> Bool {
        (1...255).contains(text.utf8.count) && PercentEncoding.encode(text) == text
    }

    /// Takes the region that the service has named; false if it is not a new one.
    package mutating func move(to region: String) -> Bool {
        guard region != self.region, Self.isName(region), !region.contains(".") else {
            return false
        }
        self.region = region
        return true
    }

    /// The URL without a slash at its end.
    package var url: String { Self.scheme + "\(name)/\(prefix)".dropLast() }

    package var isSecure: Bool { endpoint?.scheme != "http" }

    package var port: UInt16 { endpoint?.port.flatMap { UInt16($0) } ?? standardPort }

    private var standardPort: UInt16 { isSecure ? 443 : 80 }

    /// Whether the host names the bucket; otherwise the path does. Amazon's certificates cover no
    /// name with a dot.
    private var isInHost: Bool {
        endpoint?.host.hasPrefix(Self.placeholder)
            ?? name.allSatisfy { $0.isLowercase || $0.isNumber || $0 == "-" }
    }

    /// A name or an address, without brackets.
    package var host: String {
        let amazon = "s3.\(region).amazonaws.com" + (region.hasPrefix("cn-") ? ".cn" : "")
        let service = (endpoint?.host ?? amazon).trimmingPrefix(Self.placeholder)
        return isInHost ? "\(name).\(service)" : String(service)
    }

    package var hostAndPort: String { host.contains(":") ? "[\(host)]:\(port)" : "\(host):\(port)" }

    /// The value of the header `Host`.
    package var authority: String {
        port == standardPort ? String(hostAndPort.dropLast(":\(port)".count)) : hostAndPort
    }

    /// The encoded path of the object `key` below the prefix, or of the bucket itself for nil.
    package func path(of key: String?) -> String {
        let object = key.map { PercentEncoding.encode(prefix + $0).replacing("%2F", with: "/") }
        return "/" + [isInHost ? nil : name, object].compactMap(\.self).joined(separator: "/")
    }
}
