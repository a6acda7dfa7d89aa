import BucketWire
import Bytes
import CommandLine
import Crypto
import Linux
package import Records

/// An object in a listing.
package struct BucketObject: Equatable, Sendable {
    /// The key below the prefix of the bucket's URL.
    package let key: String
    package let byteCount: Int
    /// When the object was written, on the store's clock.
    package let modifiedAt: Timestamp
}

/// The objects below `s3://bucket/prefix`, with the settings of the `AWS_` variables.
///
/// One thread at a time may use it. Calls block, repeat a request that may succeed later, and then
/// throw a `CommandFailure`, whose code is `.notReady` if time may cure it.
package final class Bucket {
    /// Bytes of an object, which is S3's limit for one request. A longer one is refused.
    package static let objectLimit: Int = 5 << 30
    /// Objects and pages of one listing; more are an error.
    private static let listingLimits: (objects: Int, pages: Int) = (5_000_000, 50_000)

    /// The URL without a slash at its end. It holds no secret.
    package let url: String
    private let connection: BucketConnection

    package static func isURL(_ text: String) -> Bool { text.hasPrefix(BucketAddress.scheme) }

    /// Checks the URL and the variables, and sends nothing.
    /// `variables` take precedence over those of the process.
    package init(_ url: String, variables: [String: String] = [:]) throws {
        connection = try BucketConnection(url, variables: variables)
        self.url = connection.address.url
    }

    /// Writes a new object, which the store has checked against its MD5 digest on return. Returns
    /// false if the key had an object, which stays as it is.
    package func put(_ key: String, _ bytes: [UInt8]) throws -> Bool {
        var request = BucketRequest("PUT", key: key)
        guard bytes.count <= Self.objectLimit else {
            throw connection.failure(.refused, request, "an object can have at most 5 GiB")
        }
        guard let digest = MD5.hash(bytes) else {
            throw connection.failure(.local, request, "OpenSSL refuses MD5, which uploads need")
        }
        request.body = bytes
        request.headers = ["content-md5": Base64.encode(digest), "if-none-match": "*"]
        let before = connection.sentCount
        guard let response = try connection.send(request, allowing: "PreconditionFailed") else {
            // The object may be that of an earlier attempt, whose response was lost.
            guard connection.sentCount > before + 1 else { return false }
            return try connection.send(BucketRequest("GET", key: key), limit: bytes.count)
                .map { $0.bodyEnd == .complete && $0.body == bytes } ?? false
        }
        guard response.headers.contains(where: { $0.name == "etag" }) else {
            throw connection.strangeResponse(to: request)
        }
        return true
    }

    /// The object's bytes; nil if the bucket has no such key. More than `limit` bytes are an error.
    package func get(_ key: String, limit: Int) throws -> [UInt8]? {
        let request = BucketRequest("GET", key: key)
        guard let response = try connection.send(request, limit: limit, allowing: "NoSuchKey")
        else { return nil }
        guard response.bodyEnd == .complete, response.body.count <= limit else {
            throw connection.failure(.refused, request, "it has more than \(limit) bytes")
        }
        return response.body
    }

    /// All objects whose keys begin with `prefix` and follow `after`, in the order of the keys'
    /// bytes. The empty objects that consoles make to show folders are left out.
    package func list(_ prefix: String, after: String? = nil) throws -> [BucketObject] {
        let root = connection.address.prefix
        var request = BucketRequest("GET", query: ["list-type": "2", "prefix": root + prefix])
        request.query["start-after"] = after.map { root + $0 }
        var objects: [String: BucketObject] = [:]
        var tokens: Set<String> = []
        while objects.count <= Self.listingLimits.objects, tokens.count < Self.listingLimits.pages {
            guard let page = try document(request).flatMap(ListingPage.init),
                page.items.allSatisfy({ $0.key.utf8.starts(with: (root + prefix).utf8) })
            else { throw connection.strangeResponse(to: request) }
            for item in page.items where !item.key.hasSuffix("/") || item.byteCount > 0 {
                let key = String(decoding: item.key.utf8.dropFirst(root.utf8.count), as: UTF8.self)
                objects[key] = BucketObject(
                    key: key, byteCount: item.byteCount, modifiedAt: item.modifiedAt)
            }
            guard let token = page.continuation else {
                // SeaweedFS lists folder by folder, which is another order.
                return objects.values.sorted { $0.key.utf8.lexicographicallyPrecedes($1.key.utf8) }
            }
            guard tokens.insert(token).inserted else {
                throw connection.strangeResponse(to: request)
            }
            request.query["continuation-token"] = token
        }
        throw connection.failure(.refused, request, "it has too many objects")
    }

    /// Deletes the object, if there is one. A versioned bucket only hides it.
    package func delete(_ key: String) throws {
        _ = try connection.send(BucketRequest("DELETE", key: key), allowing: "NoSuchKey")
    }

    /// Whether the bucket has versions, and no lifecycle rule that removes the old ones.
    package func keepsDeletedObjects() throws -> Bool {
        var request = BucketRequest("GET", query: ["versioning": ""])
        guard let versioning = try document(request, allowing: "NotImplemented") else {
            return false
        }
        guard versioning.name == "VersioningConfiguration" else {
            throw connection.strangeResponse(to: request)
        }
        // A bucket whose versioning is suspended still has the versions from before.
        guard ["Enabled", "Suspended"].contains(versioning["Status"]?.text ?? "") else {
            return false
        }
        request.query = ["lifecycle": ""]
        guard let rules = try document(request, allowing: "NoSuchLifecycleConfiguration") else {
            return true
        }
        return !BucketLifecycle.removesOldVersions(rules, below: connection.address.prefix)
    }

    /// The XML of the response; nil if it is the error `code`.
    private func document(
        _ request: BucketRequest, allowing code: String? = nil
    ) throws -> XMLElement? {
        guard let response = try connection.send(request, allowing: code) else { return nil }
        guard let root = try? XMLElement.root(of: response.body) else {
            throw connection.strangeResponse(to: request)
        }
        return root
    }
}
