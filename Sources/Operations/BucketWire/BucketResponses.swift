import Bytes
package import Records
import Times

/// One page of the response to ListObjectsV2.
package struct ListingPage: Equatable, Sendable {
    package struct Item: Equatable, Sendable {
        package let key: String
        package let byteCount: Int
        package let modifiedAt: Timestamp
    }

    package private(set) var items: [Item] = []
    /// The token that asks for the next page; nil on the last one.
    package let continuation: String?

    /// nil unless `root` is a listing that says whether it is complete, and all of whose items can
    /// be read.
    package init?(_ root: XMLElement) {
        guard root.name == "ListBucketResult" else { return nil }
        switch (root["IsTruncated"]?.text, root["NextContinuationToken"]?.text) {
        case ("false"?, _): continuation = nil
        case ("true"?, let token?) where !token.isEmpty: continuation = token
        default: return nil
        }
        for child in root.children where child.name == "Contents" {
            guard let key = child["Key"]?.text, !key.isEmpty,
                let byteCount = Int(child["Size"]?.text ?? ""), byteCount >= 0,
                let time = Self.time(child["LastModified"]?.text ?? "")
            else { return nil }
            items.append(Item(key: key, byteCount: byteCount, modifiedAt: time))
        }
    }

    private static func time(_ text: String) -> Timestamp? {
        let bytes = Array(text.utf8)
        guard let time = try? WrittenTime(bytes.span, 0..<bytes.count), !time.dependsOnConventions
        else { return nil }
        return try? TimeReading().moment(time)
    }
}

/// The error in the body of a response, which may have any status.
package struct BucketError: Equatable, Sendable {
    /// The codes below status 500 that a repeated request may not get. The last four mean that
    /// the request was damaged on its way.
    private static let passingCodes: Set<String> = [
        "InternalError", "ServiceUnavailable", "SlowDown", "RequestTimeout", "OperationAborted",
        "ConditionalRequestConflict", "BadDigest", "InvalidDigest", "IncompleteBody",
        "XAmzContentSHA256Mismatch",
    ]

    package let status: Int
    /// S3's name for the error, such as `NoSuchKey`; empty if the body has none.
    package let code: String
    package let message: String
    /// The bucket's region, if the request was signed for another.
    package let region: String?

    /// nil if the request succeeded. `body` must not be the content of an object.
    package init?(status: Int, body: [UInt8]) {
        let error = (try? XMLElement.root(of: body)).flatMap { $0.name == "Error" ? $0 : nil }
        guard error != nil || !(200..<300).contains(status) else { return nil }
        self.status = status
        code = error?["Code"]?.text ?? ""
        message = error?["Message"]?.text ?? ""
        region = error?["Region"]?.text
    }

    /// Whether the same request may succeed later.
    package var mayPass: Bool {
        status >= 500 && status != 501 || [408, 429].contains(status)
            || Self.passingCodes.contains(code)
    }
}

/// The rules of a bucket's lifecycle.
package enum BucketLifecycle {
    /// Whether a rule in `root` removes all old versions of all objects below `prefix`.
    package static func removesOldVersions(_ root: XMLElement, below prefix: String) -> Bool {
        root.children.contains { rule in
            guard rule["Status"]?.text == "Enabled",
                let expiration = rule["NoncurrentVersionExpiration"],
                expiration["NoncurrentDays"] != nil,
                expiration["NewerNoncurrentVersions"]?.text ?? "0" == "0"
            else { return false }
            let filter = rule["Filter"]?["And"] ?? rule["Filter"]
            let conditions = (filter?.children ?? []) + rule.children.filter { $0.name == "Prefix" }
            return conditions.allSatisfy {
                $0.name == "Prefix" && prefix.utf8.starts(with: $0.text.utf8)
            }
        }
    }
}
